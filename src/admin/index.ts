/**
 * Provides the HTTP API between operators and a running server, its client, and what both need to know. The routes come
 * from the server's table of endpoints.
 */
export { listOf, serverNameSchema, timestamp } from '../reports/index.ts';
export {
  deprecated,
  raiseFormatSchema,
  opIdSchema,
  refusalSchema,
  resultSchema,
  type ApiRefusal,
} from './schemas.ts';
export { type ChangeBatch } from './batch-header.ts';
export { BODY_BYTES_MAX, readJsonBody, CLIENT_BYTES_MAX, PREVIEW_BYTES_MAX } from './request-body.ts';
export { AdminClient, LIST_MS_MAX, QUICK_MS_MAX } from './client.ts';
export {
  fetchConfiguration,
  type ConfigurationFiles,
  type ConfigurationSource,
} from './peer-configuration.ts';
export { AdminError, InterruptedRequestError, TooOldError, adminErrors } from './errors.ts';
export { HEALTH_ENDPOINTS } from './health-endpoints.ts';
export { METRICS, type MetricsSnapshot } from './metrics.ts';
export { metricsText } from './metrics-text.ts';
export {
  base64,
  isToken,
  newToken,
  operatorChange,
  tokenHash,
  plainPassword,
  type OperatorAuthenticator,
  type OperatorChange,
  type OperatorLogin,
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
} from './endpoint-schema.ts';
export { userRemovalText, type UserRemovalResult } from './user-removal-result.ts';
export { PERMISSIONS_PARAMETER, permissionsShape, requireUses } from './authorisation.ts';
export {
  hasRole,
  mayUse,
  ROLE_MEANINGS,
  ROLES,
  type OperatorRole,
  type Permissions,
  type Principal,
  type QueueUse,
} from './roles.ts';
export { openApiPort, sendJson, acceptsGzip, type ApiPort } from './api-port.ts';
export { openAdmin, type AdminOptions } from './server.ts';
export { acceptsClients, damageOf, isServing } from './status.ts';
export { archiveKey, readOnlyToken } from './token.ts';
export { jsonLine, type EncodedLists } from './json-line.ts';
export { AddedAccess } from './added-access.ts';
