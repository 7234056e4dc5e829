/**
 * The admin API: who may use it, what it refuses, and that the answer to a stop is sent before the server
 * stops.
 */
import { once } from 'node:events';
import { get as httpGet } from 'node:http';
import { connect, createServer, type AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { gunzipSync } from 'node:zlib';
import { expect, onTestFinished, test } from 'vitest';
import { adminErrors } from '../../src/admin/errors.ts';
import { AdminClient, openAdmin, type ApiPort } from '../../src/admin/index.ts';
import type { LogLine } from '../../src/base/index.ts';
import type { AccessChange } from '../../src/cli/access/active-server.ts';
import type { Endpoints, ServerClient } from '../../src/server/api/endpoints.ts';
import { adminOptions, SECRET, type Acts } from '../support/admin-options.ts';

type Rig = Readonly<{
  admin: ApiPort;
  client: ServerClient;
  asked: string[];
  changes: AccessChange[];
  lines: LogLine[];
  token: string;
}>;

async function rig(more: Acts = {}): Promise<Rig> {
  const asked: string[] = [];
  const changes: AccessChange[] = [];
  const lines: LogLine[] = [];
  const acts: Acts = {
    'GET /status': () => {
      throw new Error('no status in this test');
    },
    'POST /switchover': ({ why }) => {
      asked.push(`switchover ${why}`);
      return { kind: 'done', clientsWaitedMs: 12, nowServing: 'secondary' };
    },
    'POST /stop': ({ why }, { afterResponse }) => {
      afterResponse(async () => void asked.push(`stop ${why}`));
      return { pid: process.pid };
    },
    'POST /reload': ({ why }) => {
      asked.push(`reload ${why}`);
      return { kind: 'done' };
    },
    'POST /force-active': ({ why }, { principal }) => {
      asked.push(`force ${principal.name} ${why}`);
      return { kind: 'refused', code: 'LS_TEST', why: 'the other server serves' };
    },
    'GET /access': () => ({ isServing: true, users: [], rules: [] }),
    'POST /access': (change) => {
      changes.push(change);
      return { kind: 'done', rules: 0 };
    },
    ...more,
  };
  const log = { write: (line: LogLine) => void lines.push(line) };
  const admin = await openAdmin(adminOptions(acts, { log }));
  onTestFinished(() => admin.close());
  const { adminToken } = await import('../../src/admin/token.ts');
  const client = new AdminClient<Endpoints>({
    host: '127.0.0.1',
    port: admin.port,
    secret: SECRET,
    by: 'ann',
  });
  return { admin, client, asked, changes, lines, token: adminToken(SECRET) };
}

const ask = (
  { admin, token }: Rig,
  path: string,
  init: RequestInit = {},
  bearer = `Bearer ${token}`,
): Promise<Response> =>
  fetch(`http://127.0.0.1:${admin.port}${path}`, { ...init, headers: { authorization: bearer } });

test('orders reach the server, and its report comes back', async () => {
  const { client, asked } = await rig();
  expect(await client.post('/switchover', { why: 'moving house' })).toEqual({
    kind: 'done',
    clientsWaitedMs: 12,
    nowServing: 'secondary',
  });
  // The server ignores a name in the body.
  const asEve = { by: 'eve', why: 'fire' };
  expect(await client.post('/force-active', asEve)).toMatchObject({
    kind: 'refused',
    code: 'LS_TEST',
  });
  expect(await client.post('/reload', { why: 'a new certificate' })).toEqual({ kind: 'done' });
  expect(asked).toEqual(['switchover moving house', 'force ann fire', 'reload a new certificate']);
});

test('a request without the secret is refused and has no effect', async () => {
  const made = await rig();
  const stranger = new AdminClient<Endpoints>({
    host: '127.0.0.1',
    port: made.admin.port,
    secret: 'another',
  });
  await expect(stranger.post('/switchover', { why: 'mischief' })).rejects.toMatchObject({
    code: 'LS_ADMIN_TOKEN',
  });
  await expect(stranger.status()).rejects.toMatchObject({ code: 'LS_ADMIN_TOKEN' });
  for (const authorization of ['', 'Bearer', `Bearer ${made.token}x`, made.token])
    expect((await ask(made, '/stop', { method: 'POST' }, authorization)).status).toBe(401);
  expect(made.asked).toEqual([]);
});

test('the answer to a stop is out before the stop begins', async () => {
  let admin: ApiPort | null = null;
  const stopped = new Promise<void>((settle) => {
    void rig({
      'POST /stop': (_, { afterResponse }) => {
        afterResponse(async () => {
          await admin?.close();
          settle();
        });
        return { pid: process.pid };
      },
    }).then(async (made) => {
      admin = made.admin;
      expect(await made.client.post('/stop', { why: 'the day is over' })).toEqual({ pid: process.pid });
    });
  });
  await stopped;
});

test('wrong paths, methods and bodies are refused with a code, and nothing is done', async () => {
  const made = await rig();
  const refusal = async (path: string, init: RequestInit): Promise<[number, unknown]> => {
    const response = await ask(made, path, init);
    const body: unknown = await response.json();
    return [response.status, typeof body === 'object' && body !== null ? Reflect.get(body, 'code') : null];
  };
  expect(await refusal('/nothing', {})).toEqual([404, 'LS_ADMIN_PATH']);
  expect(await refusal('/switchover', {})).toEqual([405, 'LS_ADMIN_METHOD']);
  expect(await refusal('/status', { method: 'POST' })).toEqual([405, 'LS_ADMIN_METHOD']);
  for (const body of ['', '{', '[]', 'null', '{"why":""}', '{"why":5}', `{"why":"${'x'.repeat(20_000)}"}`])
    expect(await refusal('/switchover', { method: 'POST', body })).toEqual([400, 'LS_ADMIN_BODY']);
  expect(made.asked).toEqual([]);
});

test('an error in the server is in the answer and on the console', async () => {
  const { client, lines } = await rig();
  await expect(client.status()).rejects.toMatchObject({ code: 'LS_ADMIN_FAULT' });
  expect(lines).toMatchObject([{ level: 'error', code: 'LS_ADMIN_FAULT' }]);
});

test('a server that is not there has no status', async () => {
  const { admin, client } = await rig();
  await admin.close();
  expect(await client.status()).toBeNull();
  await expect(client.post('/stop', { why: '' })).rejects.toMatchObject({ code: 'LS_ADMIN_SILENT' });
});

/** Opens this many silent connections, and returns how many are still open. */
async function silentOnes({ admin }: Rig, count: number): Promise<() => number> {
  const sockets = Array.from({ length: count }, () => connect(admin.port, '127.0.0.1'));
  onTestFinished(() => sockets.forEach((socket) => socket.destroy()));
  for (const socket of sockets) socket.on('error', () => undefined);
  await Promise.all(sockets.map((socket) => once(socket, 'connect')));
  return () => sockets.filter(({ readyState }) => readyState === 'open').length;
}

test('an operator gets a place, however many connections are held open, and keeps it until the answer is out', async () => {
  let goOn: () => void = () => undefined;
  const made = await rig({
    'POST /switchover': async () => {
      await new Promise<void>((resolve) => (goOn = resolve));
      return { kind: 'done', clientsWaitedMs: 1, nowServing: 'primary' };
    },
  });
  await silentOnes(made, 100);
  const order = made.client.post('/switchover', { why: 'in a crowd' });
  const open = await silentOnes(made, 200);
  expect(await made.client.post('/reload', { why: 'too' })).toEqual({ kind: 'done' });
  expect(open()).toBeGreaterThan(0);
  goOn();
  expect(await order).toMatchObject({ kind: 'done' });
});

test('those who come at once are all heard, however many have asked before and keep their connections', async () => {
  const { admin } = await rig();
  const asking = (count: number) =>
    Promise.all(
      Array.from({ length: count }, () =>
        new AdminClient<Endpoints>({ host: '127.0.0.1', port: admin.port, secret: SECRET }).get('/access'),
      ),
    );
  for (let n = 0; n < 10; n += 1) await asking(10);
  expect(await asking(30)).toHaveLength(30);
});

test('a connection that is closed without an answer ends in a sentence that says what to do', async () => {
  const server = createServer((socket) => socket.destroy());
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => void server.close());
  const { port } = server.address() as AddressInfo; // It listens on a port.
  const client = new AdminClient<Endpoints>({ host: '127.0.0.1', port, secret: SECRET });
  await expect(client.post('/reload', { why: 'x' })).rejects.toMatchObject({
    code: 'LS_ADMIN_SILENT',
    message: expect.stringMatching(/127.0.0.1:\d+ is not responding \(.+\): .+try again/) as string,
  });
});

test('a port in use is refused with a sentence', async () => {
  const { admin } = await rig();
  await expect(openAdmin(adminOptions({}, { port: admin.port }))).rejects.toMatchObject({
    code: 'LS_ADMIN_PORT',
    message: expect.stringContaining('If this server is already running') as string,
  });
});

test('an address that the machine does not have is not blamed on the port', () => {
  expect(adminErrors.LS_ADMIN_PORT('srv-b:8381', 'listen EADDRNOTAVAIL: address not available')).toMatch(
    /change admin\.host$/,
  );
});

test('changes of users and rules arrive as they were sent, records to the byte', async () => {
  const { client, changes } = await rig();
  const some = (length: number): Buffer => Buffer.from(Array.from({ length }, (_, n) => 255 - n));
  const credential = {
    password: { cost: { logN: 15, r: 8, p: 1 }, salt: some(16), hash: some(32) },
    scram: { iterations: 4096, salt: some(17), storedKey: some(31), serverKey: some(30) },
  };
  const rule = { effect: 'deny', who: '*', action: 'both', filter: 'a/%u/#', clientId: null } as const;
  const sent: AccessChange[] = [
    { type: 'addUser', name: 'ann', credential },
    { type: 'setPassword', name: 'ann', credential: { password: null, scram: null } },
    { type: 'removeUser', name: 'ann' },
    { type: 'addRule', rule },
    { type: 'removeRule', rule: { ...rule, clientId: 'c-*' } },
  ];
  for (const change of sent) expect(await client.post('/access', change)).toEqual({ kind: 'done', rules: 0 });
  expect(changes).toEqual(sent);
  expect(await client.get('/access')).toEqual({ isServing: true, users: [], rules: [] });
});

test('a change that is none is refused without a word of what was in it', async () => {
  const made = await rig();
  for (const body of [
    '{"type":"addUser","name":"ann","password":"secret"}',
    '{"type":"addUser","name":"ann","credential":{"password":"secret","scram":null}}',
    '{"type":"addRule","rule":{"effect":"maybe","who":"*","action":"both","filter":"secret","clientId":null}}',
    '{"type":"becomeRoot"}',
    'secret',
  ]) {
    const response = await ask(made, '/access', { method: 'POST', body });
    expect(response.status).toBe(400);
    expect(await response.text()).not.toContain('secret');
  }
  expect(await (await ask(made, '/access', { method: 'DELETE' })).json()).toMatchObject({
    code: 'LS_ADMIN_METHOD',
  });
  expect([made.changes, made.lines]).toEqual([[], []]);
});

test('an order that breaks off is nothing for the log, and a path may stand behind the name of the server', async () => {
  const { admin, lines, asked, token } = await rig();
  const socket = connect(admin.port, '127.0.0.1');
  const head = `host: a\r\nauthorization: Bearer ${token}\r\n`;
  socket.end(`POST /stop HTTP/1.1\r\n${head}content-length: 100\r\n\r\n{"why":`);
  socket.resume();
  await once(socket, 'close');
  expect([lines, asked]).toEqual([[], []]);

  const named = connect(admin.port, '127.0.0.1');
  named.write(`GET http://a/access HTTP/1.1\r\n${head}connection: close\r\n\r\n`);
  const [answer] = (await once(named, 'data')) as [Buffer];
  expect(String(answer)).toMatch(/^HTTP\/1\.1 200/);
});

test('a session is shown and ended, however long its client identifier is, and whatever characters it has', async () => {
  const seen: unknown[] = [];
  const { client } = await rig({
    'GET /clients': (_, { query }) => {
      seen.push(query.get('clientId'));
      return { isServing: true, clients: [], next: null };
    },
    'POST /clients': (order) => {
      seen.push(order.type === 'end' ? order.clientId : null);
      return { kind: 'done', sessions: 1, messages: 0 };
    },
  });
  // MQTT allows up to 65,535 bytes.
  for (const clientId of [
    'x'.repeat(65_535),
    '\u0001'.repeat(65_535),
    'ü'.repeat(32_767),
    '🙂'.repeat(16_383),
  ]) {
    await client.get('/clients', { after: null, unusedForMs: 0, clientId });
    await client.post('/clients', { type: 'end', clientId });
    expect(seen.splice(0).map((found) => found === clientId)).toEqual([true, true]);
  }
});

test('long answers are compressed for a client that accepts it', async () => {
  const text = 'lockstep_queue_messages{queue="orders"} 1\n'.repeat(20_000);
  const { admin, token } = await rig({ 'GET /metrics': () => text });
  const get = async (encoding: string) => {
    const headers = { authorization: `Bearer ${token}`, 'accept-encoding': encoding };
    const [response] = await once(
      httpGet({ host: '127.0.0.1', port: admin.port, path: '/metrics', headers }),
      'response',
    );
    return { encoding: response.headers['content-encoding'], bytes: await buffer(response) };
  };
  const { encoding, bytes } = await get('gzip');
  expect([encoding, gunzipSync(bytes).toString() === text]).toEqual(['gzip', true]);
  expect(bytes.length).toBeLessThan(text.length / 10);
  const plain = await get('gzip;q=0, identity');
  expect([plain.encoding, plain.bytes.length]).toEqual([undefined, text.length]);
  expect([(await get('GZIP')).encoding, (await get('gzip;Q=0')).encoding]).toEqual(['gzip', undefined]);
});

test('pipelined requests are answered one at a time and in order, and a connection with too many is closed', async () => {
  let [running, most] = [0, 0];
  const { admin, token } = await rig({
    'GET /access': async () => {
      most = Math.max(most, (running += 1));
      await new Promise(setImmediate);
      running -= 1;
      return { isServing: true, users: [], rules: [] };
    },
  });
  const get = (path: string, more = ''): string =>
    `GET ${path} HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer ${token}\r\n${more}\r\n`;
  const statusesAfter = async (count: number): Promise<string[]> => {
    const socket = connect(admin.port, '127.0.0.1').on('error', () => undefined);
    let answers = '';
    socket.on('data', (bytes) => (answers += String(bytes)));
    socket.write(get('/access').repeat(count) + get('/none', 'Connection: close\r\n'));
    await new Promise((resolve) => socket.on('close', resolve));
    return answers.match(/(?<=HTTP\/1\.1 )\d+/g) ?? [];
  };
  expect(await statusesAfter(100)).toEqual([...Array<string>(100).fill('200'), '404']);
  expect(most).toBe(1);
  expect((await statusesAfter(300)).length).toBeLessThan(100);
});
