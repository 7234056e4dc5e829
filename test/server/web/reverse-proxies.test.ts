/** What the web console believes of a request that may have come through a proxy. */
import type { IncomingMessage } from 'node:http';
import { expect, test } from 'vitest';
import type { ServerContext } from '../../../src/server/context.ts';
import { ReverseProxies } from '../../../src/server/web/reverse-proxies.ts';
import { WebServer } from '../../../src/server/web/web-server.ts';

const web = { address: 'https://example.org/broker/', port: 8380, proxies: ['10.0.0.5', 'fd00::/64'] };
const proxies = new ReverseProxies(web);

const from = (remoteAddress: string, headers: IncomingMessage['headers'] = {}): IncomingMessage =>
  ({ headers, socket: { remoteAddress, localAddress: '10.0.0.1' } }) as IncomingMessage; // No other part is used.

test.each([
  ['/broker', '/'],
  ['/broker/', '/'],
  ['/broker/watch', '/watch'],
  ['/watch', '/watch'],
  ['//watch', '/watch'],
  ['/brokers/watch', '/brokers/watch'],
])('the path %s stands for %s', (path, wanted) => {
  expect(proxies.resolvePath(path, (one) => one === '/watch')).toBe(wanted);
});

test('a console below the name of an endpoint still has that endpoint', () => {
  const below = new ReverseProxies({ ...web, address: 'example.org/pair' });
  const paths = ['/pair', '/pair/pair', '/pair/'];
  expect(paths.map((path) => below.resolvePath(path, (one) => one === '/pair'))).toEqual([
    '/pair',
    '/pair',
    '/',
  ]);
});

test.each<readonly [string, IncomingMessage['headers'], boolean]>([
  ['a program', {}, true],
  ['the own page', { origin: 'http://a:8380', host: 'a:8380' }, true],
  ['TLS that a proxy has ended', { origin: 'https://a', host: 'a' }, true],
  ['web.address with another Host', { origin: 'https://example.org', host: 'upstream' }, true],
  [
    "the browser's word with another Host",
    { origin: 'https://a', host: 'b', 'sec-fetch-site': 'same-origin' },
    true,
  ],
  ['another site', { origin: 'https://other.example', host: 'a' }, false],
  ['another port', { origin: 'https://a:8443', host: 'a' }, false],
  ['a sandboxed page', { origin: 'null', host: 'a' }, false],
  ['a neighbouring site', { origin: 'https://a', host: 'a', 'sec-fetch-site': 'same-site' }, false],
  [
    'a page without TLS beside the proxy',
    { origin: 'http://a', host: 'a', 'x-forwarded-proto': 'https' },
    false,
  ],
  ['a claimed host', { origin: 'https://b', host: 'a', 'x-forwarded-host': 'b' }, false],
])('%s', (_, headers, isOwn) => {
  expect(proxies.isFromOwnPage(from('10.0.0.5', headers))).toBe(isOwn);
});

test('plain HTTP is accepted only from this machine and from listed proxies', () => {
  const senders = ['10.0.0.1', '10.0.0.5', '::ffff:10.0.0.5', 'fd00::7', '10.0.0.6', 'fd01::7'];
  expect(senders.filter((one) => proxies.allowsPlain(from(one)))).toEqual(senders.slice(0, 4));
});

test('a proxy that is not listed is told what to do, and is not redirected to itself', () => {
  const server = { profile: { web, peer: { webPort: 0 } } } as unknown as ServerContext; // No other part is used.
  const front = new WebServer(server, { initialHtml: () => '', policy: '', serve: () => false });
  expect(() => front.handle('/', from('10.0.0.6', { 'x-forwarded-proto': 'https' }), null as never)).toThrow(
    /10\.0\.0\.6 .* web\.proxies/,
  );
});

test("only a listed proxy can name the browser's address", () => {
  const headers = { 'x-forwarded-for': '192.0.2.1, 192.0.2.2, fd00::7' };
  expect(proxies.browserAddress(from('10.0.0.5', headers))).toBe('192.0.2.2');
  expect(proxies.browserAddress(from('10.0.0.6', headers))).toBe('10.0.0.6');
  expect(proxies.browserAddress(from('10.0.0.5'))).toBe('10.0.0.5');
});
