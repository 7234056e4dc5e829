/**
 * Provides the HTTP API between operators and a running server, its client, and what both need to know. The routes come
 * from the server's table of endpoints.
 */
export { fault, listOf, named, place, refusal, report, serverName, time, type Refusal } from './answers.ts';
export { type Batch } from './batch.ts';
export { BODY_BYTES_MAX, bodyOf, CLIENT_BYTES_MAX } from './body.ts';
export { AdminClient, LIST_MS_MAX, QUICK_MS_MAX } from './client.ts';
export { askConfiguration, type ConfigurationFiles, type ConfigurationSource } from './configuration.ts';
export { AdminFault, adminFaults } from './faults.ts';
export { HEALTH } from './health.ts';
export { METRICS, metricsText, type Measured } from './metrics.ts';
export { openApi } from './openapi.ts';
export {
  base64,
  isToken,
  newToken,
  operatorChange,
  tokenHash,
  typedPassword,
  type Doorkeeper,
  type OperatorChange,
} from './operators.ts';
export {
  type Answer,
  type Body,
  type From,
  type OrderShape,
  type OrderShapes,
  type Route,
  type Routes,
  type Streamed,
} from './order.ts';
export { removedText, type Removed } from './removed.ts';
export { repositoryBrief } from './repositories.ts';
export { ROLE_MEANINGS, ROLES, type Role, type Who } from './roles.ts';
export { openOrderPort, reply, takesGzip, type OrderPort } from './order-port.ts';
export { openAdmin, type AdminOptions } from './server.ts';
export { isServing, type ServerStatus } from './status.ts';
export { lookToken } from './token.ts';
export type { AdminAddress } from './transport.ts';
