/**
 * Proxies the requests of the web console. The page talks to one server, which forwards requests for the other one.
 * `on` in the URL names the server. Requests that only the active server accepts are sent to it automatically.
 */
import { AdminFault, adminFaults, type From, type Route, type Routes } from '../../admin/index.ts';
import { otherServer, serves } from '../../core/pair/index.ts';
import { otherServerClient } from '../other-server.ts';
import type { ServerParts } from '../parts.ts';

/** These can interrupt service or replace data. The page shows the command for them instead. */
const NOT_HERE = [
  'POST /stop',
  'POST /force-active',
  'POST /backup',
  'POST /salvage',
  'POST /drill',
  'POST /registry',
  // This could change a value in only one profile although it must match in both.
  'POST /profile-part',
  // A removed operator could stay signed in by creating one link after another.
  'POST /web-link',
];

export function passedOn(routes: Routes, server: ServerParts): Routes {
  // Open pages ask every few seconds, so their requests share a connection.
  const reader = otherServerClient(server.profile);
  return Object.fromEntries(
    Object.entries(routes)
      .filter(([name]) => !NOT_HERE.includes(name))
      .map(([name, route]) => [name, passing(name, route, server, reader)]),
  );
}

type Client = ReturnType<typeof otherServerClient>;

function passing(name: string, route: Route, server: ServerParts, reader: Client): Route {
  const [method = '', path = ''] = name.split(' ');
  // This stream never ends, and covers both servers anyway.
  if (path === '/watch') return route;
  const there = async (body: unknown, { who, query }: From): Promise<unknown> => {
    const asked = Object.fromEntries([...query].filter(([key]) => key !== 'on'));
    const isText = typeof route.answers === 'string';
    const client = method === 'GET' ? reader : otherServerClient(server.profile, who.name);
    return client.pass({ method, path, query: asked, isText }, body);
  };
  return {
    ...route,
    act: async (body, from) => {
      const found = isForOther(from.query.get('on'), server) ? null : await route.act(body, from);
      return found === null || isElsewhere(found) ? there(body, from) : found;
    },
  };
}

function isForOther(on: string | null, { profile, pair }: ServerParts): boolean {
  if (on === null) return false;
  if (on === 'active') return !serves(pair.state) && pair.peerState !== 'DEAD' && serves(pair.peerState);
  if (on === 'primary' || on === 'secondary') return on === otherServer(profile.server);
  throw new AdminFault('LS_ADMIN_BODY', adminFaults.LS_ADMIN_BODY('on=primary, on=secondary or on=active'));
}

const isElsewhere = (found: unknown): boolean =>
  typeof found === 'object' && found !== null && Reflect.get(found, 'code') === 'LS_ACCESS_ELSEWHERE';
