/**
 * Provides the HTTP API between operators and a running server, its client, and what both need to know. The routes come
 * from the server's table of endpoints.
 */
export { errorSchema, listOf, ignoredOperatorName, opIdSchema, refusalSchema, resultSchema, serverNameSchema, timestamp, type ApiRefusal } from './answers.ts';
export { type ChangeBatch } from './batch.ts';
export { BODY_BYTES_MAX, readJsonBody, CLIENT_BYTES_MAX } from './body.ts';
export { AdminClient, LIST_MS_MAX, QUICK_MS_MAX } from './client.ts';
export { fetchConfiguration, type ConfigurationFiles, type ConfigurationSource } from './configuration.ts';
export { AdminError, adminErrors } from './faults.ts';
export { HEALTH_ENDPOINTS } from './health.ts';
export { METRICS, metricsText, type MetricsSnapshot } from './metrics.ts';
export { openApi } from './openapi.ts';
export {
  base64,
  isToken,
  newToken,
  operatorChange,
  tokenHash,
  plainPassword,
  type OperatorAuthenticator,
  type OperatorChange,
} from './operators.ts';
export {
  type ApiResponseBody,
  type ApiRequestBody,
  type RequestContext,
  type EndpointSchema,
  type EndpointSchemas,
  type ApiRoute,
  type ApiRoutes,
  type StreamedResponse,
} from './order.ts';
export { userRemovalText, type UserRemovalResult } from './removed.ts';
export { repositorySummary } from './repositories.ts';
export { ROLE_MEANINGS, ROLES, type OperatorRole, type Principal } from './roles.ts';
export { openApiPort, sendJson, acceptsGzip, type ApiPort } from './order-port.ts';
export { openAdmin, type AdminOptions } from './server.ts';
export { isServing, type ServerStatus } from './status.ts';
export { readOnlyToken } from './token.ts';
export type { AdminAddress } from './transport.ts';
