/**
 * Proxies the requests of the web console. The page talks to one server, which forwards requests for the other one.
 * `on` in the URL names the server. Requests that only the active server accepts are sent to it automatically.
 */
import {
  AdminError,
  adminErrors,
  PERMISSIONS_PARAMETER,
  type RequestContext,
  type ApiRoute,
  type ApiRoutes,
} from '../../admin/index.ts';
import { otherServer } from '../../base/index.ts';
import { serves } from '../../core/pair/index.ts';
import { permissionsOf } from '../operators/operator-accounts.ts';
import { peerAdminClient } from '../peer-client.ts';
import type { ServerContext } from '../context.ts';

/** These can interrupt service or replace data. The page shows the command for them instead. */
const BLOCKED_ROUTES = [
  'POST /stop',
  'POST /force-active',
  'POST /quarantine-end',
  'POST /replace',
  'POST /ca-key',
  'POST /backup',
  'POST /archive',
  'GET /journal',
  'POST /retire',
  'POST /unretire',
  'POST /salvage',
  'POST /salvage-decision',
  'POST /store-cut',
  'POST /store-give-up',
  'POST /store-remove-outdated',
  'POST /drill',
  'POST /registry',
  // This could change a value in only one profile although it must match in both.
  'POST /profile-part',
  // A removed operator could stay signed in by creating one link after another.
  'POST /web-link',
  'POST /web-session',
];

export function proxyRoutes(routes: ApiRoutes, server: ServerContext): ApiRoutes {
  // Open pages ask every few seconds, so their requests share a connection.
  const reader = peerAdminClient(server.running);
  return Object.fromEntries(
    Object.entries(routes)
      .filter(([name]) => !BLOCKED_ROUTES.includes(name))
      .map(([name, route]) => [name, proxyRoute(name, route, server, reader)]),
  );
}

type Client = ReturnType<typeof peerAdminClient>;

function proxyRoute(name: string, route: ApiRoute, server: ServerContext, reader: Client): ApiRoute {
  const [method = '', path = ''] = name.split(' ');
  // This stream never ends, and covers both servers anyway. Only this server knows who has signed in.
  if (path === '/watch' || path === '/whoami') return route;
  const sendToOther = async (body: unknown, { principal, query }: RequestContext): Promise<unknown> => {
    const params = Object.fromEntries([...query].filter(([key]) => key !== 'on'));
    if (principal.role !== 'decide') params[PERMISSIONS_PARAMETER] = JSON.stringify(permissionsOf(principal));
    const isText = typeof route.responseSchema === 'string';
    const client = method === 'GET' ? reader : peerAdminClient(server.running, principal.name);
    return client.proxy({ method, path, query: params, isText }, body);
  };
  return {
    ...route,
    handle: async (body, context) => {
      const found = isForOther(context.query.get('on'), server) ? null : await route.handle(body, context);
      return found === null || isElsewhere(found) ? sendToOther(body, context) : found;
    },
  };
}

function isForOther(on: string | null, { profile, pair }: ServerContext): boolean {
  if (on === null) return false;
  if (on === 'active') return !serves(pair.state) && pair.peerState !== 'DEAD' && serves(pair.peerState);
  if (on === 'primary' || on === 'secondary') return on === otherServer(profile.server);
  throw new AdminError('LS_ADMIN_BODY', adminErrors.LS_ADMIN_BODY('on=primary, on=secondary or on=active'));
}

const isElsewhere = (found: unknown): boolean =>
  typeof found === 'object' && found !== null && Reflect.get(found, 'code') === 'LS_ACCESS_ELSEWHERE';
