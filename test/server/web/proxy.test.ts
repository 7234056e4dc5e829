/** Which commands the web console accepts, and how it passes them to the other server. */
import { connect, createServer, type AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { openAdmin, type RequestContext, type ApiRoutes } from '../../../src/admin/index.ts';
import { routesOf } from '../../../src/server/api/endpoints.ts';
import type { ServerContext } from '../../../src/server/context.ts';
import { proxyRoutes } from '../../../src/server/web/proxy.ts';
import { adminOptions, SECRET } from '../../support/admin-options.ts';

/** The routes of the primary's web console. `adminPort`: of the secondary. */
function routesWith(adminPort: number): ApiRoutes {
  const profile = {
    server: 'primary',
    admin: { tls: 'offered' },
    pair: { secret: SECRET, otherSecret: '' },
    peer: { host: '127.0.0.1', adminPort },
    services: {},
    mqtt: { packetSizeMax: 1_000 },
    amqp: { messageSizeMax: 1_000 },
  };
  const server = { profile, running: { current: profile } } as unknown as ServerContext; // The test needs no other part.
  return proxyRoutes(routesOf(server), server);
}

test('somebody who has signed in with a link gets no further links', () => {
  const names = Object.keys(routesWith(1));
  expect(names).toContain('POST /operators');
  expect(names).not.toContain('POST /web-link');
});

test('questions for the other server use the same connection', async () => {
  const admin = await openAdmin(adminOptions({ 'GET /trends': () => ({ everyMs: 10_000, trends: [] }) }));
  onTestFinished(() => admin.close());
  let connections = 0;
  const between = createServer((socket) => {
    connections += 1;
    const there = connect(admin.port, '127.0.0.1').on('error', () => undefined);
    socket.on('error', () => undefined).pipe(there);
    there.pipe(socket);
  }).listen(0, '127.0.0.1');
  onTestFinished(() => void between.close());
  await new Promise((opened) => between.once('listening', opened));

  const { port } = between.address() as AddressInfo; // It listens on a port, not on a path.
  const route = routesWith(port)['GET /trends'];
  const from = {
    principal: { name: 'ann', role: 'look' },
    query: new URLSearchParams('on=secondary'),
  } as RequestContext;
  for (let times = 0; times < 3; times += 1)
    expect(await route?.handle(null, from)).toEqual({ everyMs: 10_000, trends: [] });
  expect(connections).toBe(1);
});
