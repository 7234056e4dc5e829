/**
 * Opens the admin API: JSON over HTTPS or HTTP, for `lockstep`, monitoring and other programs. The endpoints come from
 * the server's table. The port also has health endpoints for load balancers (health.ts), `/openapi.json`, and the
 * configurations of peer servers (configuration.ts).
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { SecureContextOptions } from 'node:tls';
import { errorText, type Log } from '../base/index.ts';
import { keyedServer } from '../io/tls-port/index.ts';
import { configurationAnswer, type ConfigurationSource } from './configuration.ts';
import { entrance, MONITOR, type Entrance } from './entrance.ts';
import { AdminFault, adminFaults } from './faults.ts';
import { HEALTH } from './health.ts';
import { openApi } from './openapi.ts';
import type { Routes } from './order.ts';
import { fault, openOrderPort, reply, type OrderPort } from './order-port.ts';
import type { ServerStatus } from './status.ts';
import { ADMIN_KEY, ENTERPRISE_KEY } from './token.ts';

export type AdminOptions = Entrance &
  Readonly<{
    host: string;
    port: number;
    /**
     * Certificate for clients that do not know the pair's secret. For all others, the keys are derived from that
     * secret.
     */
    certificate: () => SecureContextOptions;
    routes: Routes;
    status: () => ServerStatus;
    /** Null if this is not an enterprise server. */
    configurations: ConfigurationSource | null;
    version: string;
    log: Log;
  }>;

/** Fulfils when the port is open. Rejects with `AdminFault` LS_ADMIN_PORT. */
export async function openAdmin(options: AdminOptions): Promise<OrderPort> {
  const { configurations, host, port, secret } = options;
  const whoAsks = entrance(options);
  // Created only once, because anyone can request it without a token.
  let described: Promise<unknown> | null = null;
  const description = (): Promise<unknown> => (described ??= openApi(options.routes, options.version));
  try {
    return await openOrderPort({
      ...options,
      tls: keyedServer([
        { ...ADMIN_KEY, secret },
        ...(configurations === null ? [] : [{ ...ENTERPRISE_KEY, secret: configurations.secret }]),
      ]),
      whoAsks: (request) => {
        const who = whoAsks(request);
        // The read-only token is not valid for commands.
        return who !== null && 'name' in who && who.name === MONITOR && request.method !== 'GET' ? null : who;
      },
      front: (path, request, response) => {
        const health = HEALTH[path];
        if (health !== undefined) {
          tellHealth(request, response, health.of(options.status()));
          return true;
        }
        const other =
          path === '/openapi.json' && request.method === 'GET'
            ? description()
            : configurations !== null && path.startsWith('/peers/')
              ? configuration(configurations, path, request)
              : null;
        if (other === null) return false;
        return other.then((found) => {
          reply(response, 200, found);
          return true;
        });
      },
      takesPasswords: true,
    });
  } catch (error) {
    throw fault('LS_ADMIN_PORT', adminFaults.LS_ADMIN_PORT(`${host}:${port}`, errorText(error)));
  }
}

async function configuration(
  source: ConfigurationSource,
  path: string,
  { headers }: IncomingMessage,
): Promise<unknown> {
  const found = await configurationAnswer(source, path, headers.authorization);
  if (found === null) throw new AdminFault('LS_ADMIN_PATH', adminFaults.LS_ADMIN_PATH(path));
  return found;
}

/** Answers a health check. Some load balancers use HEAD or OPTIONS. */
function tellHealth(request: IncomingMessage, response: ServerResponse, isSo: boolean): void {
  response.writeHead(isSo ? 200 : 503, { 'content-type': 'text/plain', 'cache-control': 'no-store' });
  response.end(request.method === 'HEAD' ? undefined : isSo ? 'yes\n' : 'no\n');
}
