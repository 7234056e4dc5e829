/**
 * The admin port with TLS: one port for TLS and plain HTTP, how clients recognise the server, and what always
 * requires TLS.
 */
import { once } from 'node:events';
import { createServer, type IncomingHttpHeaders } from 'node:http';
import { request } from 'node:https';
import { connect, createServer as createRelay, type AddressInfo, type Socket } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { AdminClient, openAdmin, type AdminOptions } from '../../src/admin/index.ts';
import { LAST_RELEASE } from '../../src/base/index.ts';
import { keyedServer, TlsPort } from '../../src/io/tls-port/index.ts';
import type { Endpoints } from '../../src/server/api/endpoints.ts';
import { freePort } from '../support/free-ports.ts';
import { adminOptions, authority, SECRET, type Acts } from '../support/admin-options.ts';
import { passive } from '../support/samples/server-status.ts';

const askers: string[] = [];
const acts: Acts = {
  'GET /status': (_, { principal }) => {
    askers.push(principal.name);
    return passive;
  },
  'POST /reload': (_, { principal }) => {
    askers.push(principal.name);
    return { kind: 'done' };
  },
  'POST /stop': () => ({ pid: process.pid }),
};

const ann = { name: 'ann', role: 'run' } as const;
const operatorAuthenticator: AdminOptions['operatorAuthenticator'] = {
  byPassword: async ({ name, password }) =>
    name === 'bob' ? 'wait' : name === 'ann' && password === 'pass:word' ? ann : null,
  byToken: (token) => (token === 'lst_right' ? { name: 'grafana', role: 'look' } : null),
};

async function open(tls: 'offered' | 'required' = 'offered'): Promise<number> {
  const admin = await openAdmin(adminOptions(acts, { tls, operatorAuthenticator }));
  onTestFinished(() => admin.close());
  return admin.port;
}

type Answer = Readonly<{ status: number; body: string; headers: IncomingHttpHeaders }>;

/** Like a browser or curl, which only know the authority. */
const askHttps = (
  port: number,
  path: string,
  authorization: string,
  method = 'GET',
  body = '',
  more: Readonly<Record<string, string>> = {},
): Promise<Answer> =>
  new Promise((resolve, reject) => {
    const headers = { authorization, 'content-length': Buffer.byteLength(body), ...more };
    const asked = request(
      { host: '127.0.0.1', port, path, method, headers, ca: authority.certificate, agent: false },
      (response) => {
        response.setEncoding('utf8');
        let text = '';
        response.on('data', (piece: string) => (text += piece));
        response.on('end', () =>
          resolve({ status: response.statusCode ?? 0, body: text, headers: response.headers }),
        );
      },
    );
    asked.on('error', reject);
    asked.end(body);
  });

const basic = (name: string, password: string): string =>
  `Basic ${Buffer.from(`${name}:${password}`).toString('base64')}`;

test('people come with a password and programs with a token, each with a role, and the order knows who gave it', async () => {
  const port = await open();
  const reload = (authorization: string) =>
    askHttps(port, '/reload', authorization, 'POST', '{"why":"new ones"}');
  expect(await reload(basic('ann', 'pass:word'))).toMatchObject({ status: 200, body: '{"kind":"done"}\n' });
  expect(askers.at(-1)).toBe('ann');
  expect((await askHttps(port, '/status', 'Bearer lst_right')).status).toBe(200);
  expect(askers.at(-1)).toBe('grafana');
  expect(await reload('Bearer lst_right')).toMatchObject({
    status: 403,
    body: expect.stringContaining('grafana has the role look, but this requires run') as string,
  });
  expect((await askHttps(port, '/stop', basic('ann', 'pass:word'), 'POST', '{"why":"x"}')).status).toBe(403);
  for (const wrong of [
    basic('ann', 'password'),
    basic('eve', 'pass:word'),
    'Bearer lst_wrong',
    'Basic =',
    '',
  ])
    expect((await reload(wrong)).status).toBe(401);
  expect((await reload(basic('bob', 'x'))).status).toBe(429);
});

test('who is refused learns in the way of HTTP what to do: log in, wait, or use another method', async () => {
  const port = await open();
  const told = async (authorization: string, method = 'GET'): Promise<unknown> => {
    const { body, headers } = await askHttps(port, '/status', authorization, method);
    return [
      (JSON.parse(body) as { code: string }).code,
      headers['www-authenticate'] ?? headers['retry-after'] ?? headers.allow,
    ];
  };
  const login = 'Basic realm="Lockstep", charset="UTF-8", Bearer';
  expect(await told('')).toEqual(['LS_ADMIN_TOKEN', login]);
  expect(await told('Bearer lst_ended')).toEqual(['LS_ADMIN_LOGIN', login]);
  expect(await told(basic('ann', 'wrong'))).toEqual(['LS_ADMIN_LOGIN', login]);
  expect(await told(basic('bob', 'x'))).toEqual(['LS_ADMIN_WAIT', '60']);
  expect(await told(basic('ann', 'pass:word'), 'DELETE')).toEqual(['LS_ADMIN_METHOD', 'GET']);
  // Plain HTTP never asks for a password.
  const plain = await fetch(`http://127.0.0.1:${port}/status`);
  expect(plain.headers.get('www-authenticate')).toBe('Bearer');
});

test('a page of another site can not order anything with the password that a browser remembers', async () => {
  const port = await open();
  const reload = (site: string) =>
    askHttps(port, '/reload', basic('ann', 'pass:word'), 'POST', '{"why":"x"}', { 'sec-fetch-site': site });
  expect(await reload('cross-site')).toMatchObject({
    status: 403,
    body: expect.stringContaining('LS_ADMIN_SITE') as string,
  });
  expect((await reload('same-origin')).status).toBe(200);
});

test('a browser that only names the origin of a page is refused for every page but those of this server', async () => {
  const port = await open();
  const asks = async (origin: string, method = 'POST'): Promise<number> => {
    const [path, body] = method === 'POST' ? ['/reload', '{"why":"x"}'] : ['/status', ''];
    return (await askHttps(port, path, basic('ann', 'pass:word'), method, body, { origin })).status;
  };
  const own = `https://127.0.0.1:${port}`;
  for (const origin of [
    'https://evil.example',
    'null',
    `http://127.0.0.1:${port}`,
    `${own}0`,
    'https://127.0.0.1',
  ])
    expect([origin, await asks(origin), await asks(origin, 'GET')]).toEqual([origin, 403, 403]);
  expect([await asks(own), await asks(own, 'GET')]).toEqual([200, 200]);
});

test('a handshake that is never finished is cut off', async () => {
  const server = createServer();
  const port = new TlsPort(server, {
    options: { ...keyedServer(() => [{ use: 'admin', name: '', secret: SECRET }]), handshakeTimeout: 50 },
    certificate: () => null,
    failed: () => undefined,
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => {
    port.clear();
    server.close();
  });
  const socket = connect((server.address() as AddressInfo).port, '127.0.0.1'); // It listens on a port.
  // Starts a record of 512 bytes and never completes it.
  socket.write(Buffer.from([22, 3, 1, 2, 0, 1, 0]));
  socket.resume();
  await once(socket, 'close');
});

test('over plain HTTP passwords and operators\u2019 tokens are refused with a sentence, and what scripts have always sent is taken', async () => {
  const port = await open();
  const ask = (authorization: string) =>
    fetch(`http://127.0.0.1:${port}/status`, { headers: { authorization } });
  for (const said of [basic('ann', 'pass:word'), 'Bearer lst_right']) {
    const response = await ask(said);
    expect(response.status).toBe(403);
    expect(await response.json()).toMatchObject({
      code: 'LS_ADMIN_TLS',
      why: expect.stringContaining('https://') as string,
    });
  }
  const { adminToken } = await import('../../src/admin/token.ts');
  expect((await ask(`Bearer ${adminToken(SECRET)}`)).status).toBe(200);
});

test('where TLS is required, plain HTTP gets health and nothing else', async () => {
  const port = await open('required');
  const { adminToken } = await import('../../src/admin/token.ts');
  const headers = { authorization: `Bearer ${adminToken(SECRET)}` };
  const status = async (path: string): Promise<number> =>
    (await fetch(`http://127.0.0.1:${port}${path}`, { headers })).status;
  expect([await status('/health/live'), await status('/status')]).toEqual([200, 403]);
  const client = new AdminClient({
    host: '127.0.0.1',
    port,
    secret: SECRET,
    by: 'ann@srv-ä',
  });
  expect(await client.status()).toMatchObject({ state: 'PASSIVE' });
  expect(askers.at(-1)).toBe('ann@srv-ä');
});

test('a backup comes piece by piece over TLS, and is given to nobody who only looks', async () => {
  const port = await open('required');
  const client = new AdminClient({ host: '127.0.0.1', port, secret: SECRET });
  const pieces: Buffer[] = [];
  for await (const piece of await client.backup()) pieces.push(piece as Buffer);
  expect(Buffer.concat(pieces).toString()).toBe('one two three');
  for (const said of ['Bearer lst_right', basic('ann', 'pass:word')])
    expect((await askHttps(port, '/backup', said, 'POST')).status).toBe(403);
});

test('messages to be published again may be as long as clients\u2019 messages, and other bodies may not', async () => {
  const port = await open();
  const client = new AdminClient<Endpoints>({ host: '127.0.0.1', port, secret: SECRET });
  const message = {
    place: { seq: 7, index: 0 },
    topic: 'a',
    payload: Buffer.alloc(100_000, 1),
    qos: 1,
    isRetained: false,
    properties: Buffer.alloc(0),
    expiresAt: null,
  } as const;
  expect(await client.post('/salvage', { claimId: 'c', messages: [message], endedBy: null })).toEqual({
    kind: 'done',
    published: 1,
    refused: 0,
  });
  await expect(client.post('/reload', { why: 'x'.repeat(100_000) })).rejects.toThrow(/at most 16384 bytes/);
});

test('a program that answers without TLS gets no request, and so no token', async () => {
  const seen: string[] = [];
  const other = createServer((request, response) => {
    seen.push(request.url ?? '');
    response.end(JSON.stringify(passive));
  });
  await new Promise<void>((resolve) => other.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => void other.close());
  const { port } = other.address() as AddressInfo; // It listens on a port.
  const client = new AdminClient<Endpoints>({ host: '127.0.0.1', port, secret: SECRET });
  for (const request of [
    () => client.status(),
    () => client.events(),
    () => client.get('/access'),
    () => client.post('/reload', { why: 'new ones' }),
    () => client.proxy({ method: 'GET', path: '/metrics', query: {}, isText: true }, null),
    () => client.backup(),
  ])
    await expect(request()).rejects.toMatchObject({ code: 'LS_ADMIN_NO_TLS' });
  expect(seen).toEqual([]);
});

test('a request that the server does not have, or refuses for its format, says to finish the upgrade', async () => {
  const refusal = { kind: 'refused', code: 'LS_QUEUE_FORMAT', why: 'send it again with raiseFormat: true' };
  const all = adminOptions({ 'POST /reload': () => refusal });
  const { port, close } = await openAdmin({ ...all, routes: { 'POST /reload': all.routes['POST /reload'] } });
  onTestFinished(close);
  const client = new AdminClient<Endpoints>({ host: '127.0.0.1', port, secret: SECRET });
  const [code, advice] = ['LS_ADMIN_OLD', expect.stringContaining('Finish the upgrade')];
  await expect(client.get('/services')).rejects.toMatchObject({ code, message: advice });
  expect(await client.post('/reload', { why: 'a test' })).toEqual({ kind: 'refused', code, why: advice });
});

test('the status of a server before the last release is refused with both ways on', async () => {
  const clientOf = async (version: string) => {
    const { port, close } = await openAdmin(adminOptions({ 'GET /status': () => ({ ...passive, version }) }));
    onTestFinished(close);
    return new AdminClient({ host: '127.0.0.1', port, secret: SECRET });
  };
  const old = await clientOf('0.7.0');
  await expect(old.status()).rejects.toThrow(/release 0\.7\.0.* upgrade to that first.* stop both servers/);
  expect(await old.statusOrTooOld()).toMatchObject({ code: 'LS_ADMIN_TOO_OLD', server: passive.server });
  for (const version of [LAST_RELEASE, '10.0.0'])
    expect(await (await clientOf(version)).status()).toMatchObject({ version });
});

test('questions go by one connection, which may end between two of them; an order has one of its own', async () => {
  const admin = await openAdmin(adminOptions(acts));
  const port = await freePort();
  const through = new Set<Socket>();
  let connections = 0;
  const relay = createRelay((socket) => {
    connections += 1;
    const there = connect(admin.port, '127.0.0.1');
    through.add(socket);
    socket
      .on('error', () => undefined)
      .pipe(there.on('error', () => undefined))
      .pipe(socket);
  }).listen(port, '127.0.0.1');
  onTestFinished(async () => {
    relay.close();
    await admin.close();
  });
  const client = new AdminClient<Endpoints>({ host: '127.0.0.1', port, secret: SECRET });
  for (let n = 0; n < 3; n += 1) expect(await client.status()).toEqual(passive);
  expect(connections).toBe(1);
  await client.post('/reload', { why: 'new ones' });
  expect(connections).toBe(2);
  // Requests at this moment may see either state.
  const asked = client.status();
  for (const socket of through) socket.resetAndDestroy();
  expect(await asked).toEqual(passive);
});
