/**
 * Opens the admin API: JSON over HTTPS or HTTP, for `lockstep`, monitoring and other programs. The endpoints come from
 * the server's table. The port also has health endpoints for load balancers (health-endpoints.ts), `/openapi.json`, and the
 * configurations of peer servers (peer-configuration.ts).
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { SecureContextOptions } from 'node:tls';
import { errorText, type Clock, type Log } from '../base/index.ts';
import { keyedServer, secretsOf } from '../io/tls-port/index.ts';
import type { ReportedStatus } from '../reports/index.ts';
import { serveConfiguration, type ConfigurationSource } from './peer-configuration.ts';
import {
  createRequestAuthenticator,
  MONITOR_NAME,
  type AuthenticatorOptions,
  byDerivedToken,
} from './request-authenticator.ts';
import { AdminError, adminErrors } from './errors.ts';
import { HEALTH_ENDPOINTS } from './health-endpoints.ts';
import { openApi } from './openapi.ts';
import type { ApiRoutes } from './endpoint-schema.ts';
import { createAdminError, openApiPort, sendJson, type ApiPort, type ApiPortOptions } from './api-port.ts';
import { ADMIN_KEY, archiveKeyName, ENTERPRISE_KEY } from './token.ts';

/** A stream ends this soon after its secret was replaced. */
const SECRET_CHECK_MS = 250;

export type AdminOptions = AuthenticatorOptions &
  Pick<ApiPortOptions, 'whenRevoked'> &
  Readonly<{
    host: string;
    port: number;
    /**
     * Certificate for clients that do not know the pair's secret. For all others, the keys are derived from that
     * secret.
     */
    certificate: () => SecureContextOptions;
    routes: ApiRoutes;
    /** For health checks, so its cost must not depend on the queues or clients. */
    status: () => ReportedStatus;
    /** The same holds here. Absent on a member. */
    hasProblems?: () => boolean;
    /** Null if this is not an enterprise server. */
    configurations: ConfigurationSource | null;
    version: string;
    clock: Clock;
    log: Log;
  }>;

/** Fulfils when the port is open. Rejects with `AdminError` LS_ADMIN_PORT. */
export async function openAdmin(options: AdminOptions): Promise<ApiPort> {
  const { configurations, host, port, secret } = options;
  const authenticate = createRequestAuthenticator(options);
  // Created only once, because anyone can request it without a token.
  let described: Promise<unknown> | null = null;
  const description = (): Promise<unknown> => (described ??= openApi(options.routes, options.version));
  try {
    return await openApiPort({
      ...options,
      tls: keyedServer(() => [
        { ...ADMIN_KEY, ...secretsOf(secret) },
        ...Array.from(options.archiveKeys?.() ?? [], ([name, key]) => ({
          ...archiveKeyName(name),
          secret: key,
        })),
        ...(configurations === null ? [] : [{ ...ENTERPRISE_KEY, secret: configurations.secret }]),
      ]),
      whenRevoked: (principal, end, request) => {
        if (
          principal.hasSecret !== true &&
          principal.name !== MONITOR_NAME &&
          principal.archive === undefined
        )
          return options.whenRevoked?.(principal, end, request) ?? (() => undefined);
        const timer = setInterval(() => byDerivedToken(options, request) ?? end(), SECRET_CHECK_MS);
        return () => clearInterval(timer);
      },
      authenticate: (request) => {
        const principal = authenticate(request);
        // The read-only token is not valid for commands.
        return principal !== null &&
          'name' in principal &&
          principal.name === MONITOR_NAME &&
          request.method !== 'GET'
          ? null
          : principal;
      },
      intercept: (path, request, response) => {
        const health = HEALTH_ENDPOINTS[path];
        if (health !== undefined) {
          sendHealth(request, response, health.isHealthy(options.status(), options.hasProblems));
          return true;
        }
        const other =
          path === '/openapi.json' && request.method === 'GET'
            ? description()
            : configurations !== null && path.startsWith('/peers/')
              ? configurationFor(configurations, path, request)
              : null;
        if (other === null) return false;
        return other.then((found) => {
          sendJson(response, 200, found);
          return true;
        });
      },
      acceptsPasswords: true,
    });
  } catch (error) {
    throw createAdminError('LS_ADMIN_PORT', adminErrors.LS_ADMIN_PORT(`${host}:${port}`, errorText(error)));
  }
}

async function configurationFor(
  source: ConfigurationSource,
  path: string,
  { headers }: IncomingMessage,
): Promise<unknown> {
  const found = await serveConfiguration(source, path, headers.authorization);
  if (found === null) throw new AdminError('LS_ADMIN_PATH', adminErrors.LS_ADMIN_PATH(path));
  return found;
}

/** Answers a health check. Some load balancers use HEAD or OPTIONS. */
function sendHealth(request: IncomingMessage, response: ServerResponse, isHealthy: boolean): void {
  response.writeHead(isHealthy ? 200 : 503, { 'content-type': 'text/plain', 'cache-control': 'no-store' });
  response.end(request.method === 'HEAD' ? undefined : isHealthy ? 'yes\n' : 'no\n');
}
