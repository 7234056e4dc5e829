/**
 * Who may use the port of the web console, and for how long.
 *
 * @module-tag slow
 */
import { once } from 'node:events';
import { get, type IncomingMessage } from 'node:http';
import { expect, onTestFinished, test, vi } from 'vitest';
import { openApiPort, type Principal } from '../../../src/admin/index.ts';
import { SystemClock } from '../../../src/io/system/index.ts';
import type { ServerContext } from '../../../src/server/context.ts';
import { WebServer } from '../../../src/server/web/web-server.ts';
import { adminOptions } from '../../support/admin-options.ts';

test('a page no longer watches the pair once its operator is removed', async () => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  onTestFinished(() => void vi.useRealTimers());
  let who: Principal | null = { name: 'ann', role: 'look' };
  const profile = { peer: { webPort: 0 }, web: { address: '', proxies: [] } };
  const server = { profile, webSessions: { isReady: true, verify: () => who } } as unknown as ServerContext; // No other part is used.
  const front = new WebServer(server, { initialHtml: () => '', policy: '', serve: () => false });
  async function* lines() {
    yield Buffer.from('{}\n');
    await new Promise(() => undefined);
  }
  const options = adminOptions({ 'GET /watch': () => ({ bytes: lines(), close: () => undefined }) });
  const port = await openApiPort({
    clock: new SystemClock(),
    ...options,
    tls: {},
    acceptsPasswords: false,
    authenticate: (request) => front.authenticate(request),
    intercept: (path, request, response) => front.handle(path, request, response),
  });
  onTestFinished(() => port.close());

  const asked = get({
    host: '127.0.0.1',
    port: port.port,
    path: '/watch',
    headers: { authorization: 'Bearer x' },
  });
  const [response] = (await once(asked, 'response')) as [IncomingMessage];
  response.on('error', () => undefined).resume();
  const closed = new Promise((done) => response.once('close', done));
  await vi.advanceTimersByTimeAsync(60_000);
  expect(response.destroyed).toBe(false);
  who = null;
  await vi.advanceTimersByTimeAsync(5_000);
  await closed;
});

test('a server without the data of the pair signs nobody out', () => {
  const webSessions = { isReady: false, verify: () => null };
  const server = {
    profile: { peer: { webPort: 0 }, web: { address: '', proxies: [] } },
    webSessions,
  } as unknown as ServerContext; // No other part is used.
  const front = new WebServer(server, { initialHtml: () => '', policy: '', serve: () => false });
  const from = (authorization: string): Principal | null =>
    front.authenticate({ headers: { authorization } } as IncomingMessage);
  expect(() => from('Bearer lsp_x.y')).toThrow(expect.objectContaining({ code: 'LS_ADMIN_EARLY' }));
  expect(from('')).toBe(null);
});
