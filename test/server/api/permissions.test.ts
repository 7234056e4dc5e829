/**
 * Every route against every role and grant, at a real port whose handlers do nothing. Source: docs/clients/access.md.
 *
 * @module-tag slow
 */
import { beforeAll, expect, test } from 'vitest';
import { z } from 'zod';
import { openApiPort, ROLES, type Permissions } from '../../../src/admin/index.ts';
import { SystemClock } from '../../../src/io/system/index.ts';
import { endpoints } from '../../../src/server/api/endpoints.ts';

const OPERATORS: Record<string, Permissions> = {
  ...Object.fromEntries(ROLES.map((role) => [role, { role }])),
  reader: { role: 'none', grants: { read: ['A.*'] } },
  manager: { role: 'none', grants: { manage: ['A.*'] } },
  copier: { role: 'none', grants: { read: ['A.*'], manage: ['B'] } },
  letters: { role: 'none', grants: { manage: ['DLQ.*'] } },
};
const [LOOK, READ, MANAGE] = ['look member run decide', 'decide reader manager copier', 'decide manager'];

type Row = readonly [route: string, allowed: string, body: object];
const each = (method: string, allowed: string, paths: string): Row[] =>
  paths.split(/\s+/).map((path) => [`${method} ${path}`, allowed, {}]);
const types = (path: string, allowed: string, list: string, body: object = {}): Row[] =>
  list.split(' ').map((type) => [`POST ${path}`, allowed, { type, name: 'A.1', ...body }]);

const TABLE: Row[] = [
  ...each('GET', Object.keys(OPERATORS).join(' '), '/whoami'),
  ...each('GET', `${LOOK} reader manager copier letters`, '/declared-queues /queue-history'),
  ...each(
    'GET',
    LOOK,
    `/status /pair /problems /watch /metrics /events /history /trends /pair-history
    /clients /user-traffic /client-waits /queues /access /services /forwards /triggers
    /repositories /store /salvage /operators /profile /certificate /transactions /quarantine
    /exchanges /bindings`,
  ),
  ...each('POST', LOOK, '/route'),
  ...each('GET', 'decide', '/topics /store-cut /journal'),
  ...each('POST', 'member run decide', '/registry'),
  ...each(
    'POST',
    'run decide',
    `/switchover /reload /restart /trigger-test /triggers /doctor /drill
    /forwards /store-check`,
  ),
  ...each(
    'POST',
    'decide',
    `/directory-test /stop /force-active /replace /ca-key /access /access-rules /access-preview /clients
    /retained /retained-deletion /watches /publish /services /forward-queue /repositories
    /store-cut /store-give-up /store-confirm-loss /store-remove-outdated /store-upgrade /quarantine-end /salvage /salvage-decision /backup
    /operators /profile /apply /profile-part /web-link /web-session /subscriptions /transactions /archive
    /retire /unretire /exchanges`,
  ),
  ...['POST /browse', 'POST /payload'].flatMap((route): Row[] => [
    [route, READ, { source: 'queue', name: 'A.1' }],
    [route, `${READ} letters`, { source: 'deadLetters', name: 'A.1' }],
    ...['a.1', 'AB', 'X.A.1', 'DLQ.forward/a'].map((name): Row => [
      route,
      'decide',
      { source: 'queue', name },
    ]),
    ...['session', 'forward', 'forwardDeadLetters'].map((source): Row => [
      route,
      'decide',
      { source, name: 'A.1' },
    ]),
  ]),
  ...types('/declared-queues', 'decide', 'create set pause resume delete end'),
  ...types('/declared-queues', MANAGE, 'purge return'),
  ...types('/declared-queues', `${MANAGE} letters`, 'purge discard', { deadLetters: true }),
  ...types('/declared-queues', 'decide', 'purge return', { name: 'C' }),
  ...types('/queue-messages', READ, 'find count export'),
  ...types('/queue-messages', MANAGE, 'delete import'),
  ...types('/queue-messages', MANAGE, 'move copy', { to: 'A.2' }),
  ...types('/queue-messages', 'decide', 'move', { to: 'B' }),
  ...types('/queue-messages', 'decide copier', 'copy', { to: 'B' }),
  ...types('/queue-messages', 'decide', 'move copy', { name: 'C', to: 'A.1' }),
  ...types('/queue-messages', 'decide', 'find count export delete import', { name: 'C' }),
];

let port = 0;
beforeAll(async () => {
  const open = await openApiPort({
    ...{ host: '127.0.0.1', port: 0, tls: {}, acceptsPasswords: false },
    routes: Object.fromEntries(
      Object.entries(endpoints).map(([name, one]) => [
        name,
        { ...one, requestSchema: one.requestSchema && z.unknown(), bodyBytesMax: 1_000, handle: () => '' },
      ]),
    ),
    certificate: () => ({}),
    authenticate: ({ headers }) => ({ name: 'ann', role: 'none', ...OPERATORS[headers.authorization ?? ''] }),
    intercept: () => false,
    clock: new SystemClock(),
    log: { write: () => undefined },
  });
  ({ port } = open);
  return () => open.close();
});

test('the table has every route', () => {
  expect(new Set(TABLE.map(([route]) => route))).toEqual(new Set(Object.keys(endpoints)));
});

test.for(TABLE)('%s is for %s: %j', async ([route, allowed, body]) => {
  const [method = '', path] = route.split(' ');
  const accepted: string[] = [];
  for (const authorization of Object.keys(OPERATORS)) {
    // Only the other server may set this parameter.
    const response = await fetch(`http://127.0.0.1:${port}${path}?permissions={"role":"decide"}`, {
      method,
      headers: { authorization },
      ...(method === 'POST' && { body: JSON.stringify(body) }),
    });
    await response.text();
    if (response.status !== 403) accepted.push(response.ok ? authorization : String(response.status));
  }
  expect(accepted.join(' ')).toBe(allowed);
});
