/** No password or token crosses a network without TLS, whichever part of the server sends it. */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { createServer, type AddressInfo, type Socket } from 'node:net';
import { join } from 'node:path';
import { SMTPServer } from 'smtp-server';
import { expect, onTestFinished, test } from 'vitest';
import { readOnlyToken } from '../../src/admin/index.ts';
import { createRequestAuthenticator } from '../../src/admin/request-authenticator.ts';
import { isLoopbackHost } from '../../src/base/index.ts';
import { SystemNotifier } from '../../src/features/alerts/io/index.ts';
import { openForwarding } from '../../src/features/forwards/io/index.ts';
import { mariadb } from '../../src/features/services/io/registry/mariadb.ts';
import { postgres } from '../../src/features/services/io/registry/postgres.ts';
import { adminOptions } from '../../src/profile/server-options.ts';
import { targetAt } from '../support/samples/forward-options.ts';
import { scratchDirectory } from '../support/scratch-directory.ts';

/** Reaches this test's servers on loopback, but counts as another machine. */
const FAR = '0.0.0.0';
const forwarding = openForwarding({ pairId: () => 'pair' });
const remedy = (text: string) => ({ kind: 'setUp', todo: expect.stringContaining(text) as string });

async function fileWith(text: string): Promise<string> {
  const file = join(await scratchDirectory('plain'), 'file');
  writeFileSync(file, text);
  return file;
}

async function serverWith(onData: (bytes: Buffer, socket: Socket) => void, greeting = Buffer.alloc(0)) {
  const received: string[] = [];
  const server = createServer((socket) => {
    socket.on('error', () => undefined).write(greeting);
    socket.on('data', (bytes: Buffer) => {
      received.push(bytes.toString('latin1'));
      onData(bytes, socket);
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return { port: (server.address() as AddressInfo).port, received };
}

const httpServer = () => serverWith((_, socket) => socket.end('HTTP/1.1 204 No Content\r\n\r\n'));

test('a name that only looks like a loopback address is none', () => {
  expect(['localhost', '127.0.0.2', '[::1]', '::ffff:127.0.0.1'].every(isLoopbackHost)).toBe(true);
  expect(['127.0.0.1.example.org', 'localhost.example.org', '10.0.0.1'].some(isLoopbackHost)).toBe(false);
});

test("by default, the admin port takes the pair's tokens without TLS only from loopback", () => {
  const secret = 'the-secret-of-this-test';
  const ask = (remoteAddress: string, tls = adminOptions.tls.default) =>
    createRequestAuthenticator({ tls, secret, operatorAuthenticator: null as never })({
      headers: { authorization: `Bearer ${readOnlyToken(secret)}` },
      socket: { remoteAddress },
    } as IncomingMessage);
  expect(ask('::ffff:127.0.0.1')).toMatchObject({ role: 'look' });
  expect(() => ask('10.0.0.9')).toThrow('admin.tls: offered');
  expect(ask('10.0.0.9', 'offered')).toMatchObject({ role: 'look' });
  expect(() => ask('127.0.0.1', 'required')).toThrow('requires TLS');
});

test.each(['mqtt', 'amqp'])('a forward to %s:// gets no password for another machine', async (scheme) => {
  const login = { user: 'plant', passwordFile: await fileWith('sesame') };
  const given = { password: Buffer.from('sesame') };
  const at = (address: string, more = {}) => forwarding.credentials(targetAt(address, { ...login, ...more }));
  expect(await at(`${scheme}://office`)).toMatchObject(
    remedy(`${scheme}s://, or write \`passwordWithoutTls`),
  );
  expect(await at(`${scheme}://office`, { passwordWithoutTls: true })).toMatchObject(given);
  expect(await at(`${scheme}://office`, { passwordFile: '' })).toMatchObject({ password: null });
  expect(await at(`${scheme}s://office`)).toMatchObject(given);
  expect(await at(`${scheme}://localhost`)).toMatchObject(given);
});

test('an HTTP forward sends no credential to another machine, wherever it is written', async () => {
  const { port, received } = await httpServer();
  const tried = (path: string, more: object) =>
    forwarding.batchDestination(targetAt(`http://${FAR}:${port}${path}`, more)).test();
  const logins = [
    ['/in', { passwordFile: await fileWith('sesame') }],
    ['/in', { http: { headersFile: await fileWith('X-Plant: sesame') } }],
    ['/in?api_key=sesame', {}],
  ] as const;
  for (const [path, more] of logins) {
    expect(await tried(path, more)).toMatchObject(remedy('passwordWithoutTls'));
    expect(received).toEqual([]);
    expect(await tried(path, { ...more, passwordWithoutTls: true })).toMatchObject({ kind: 'works' });
    expect(received.splice(0).join('')).toContain('sesame');
  }
  const headersFile = await fileWith('Content-Type: text/plain');
  expect(await tried('/in?db=plant', { http: { headersFile } })).toMatchObject({ kind: 'works' });
});

test('PostgreSQL on another machine gets nothing without TLS, from a forward or the registry', async () => {
  // Refuses TLS, and otherwise asks for the password in clear text.
  const { port, received } = await serverWith((bytes, socket) => {
    if (bytes.length === 8) socket.write('N');
    else if (bytes[0] === 0) socket.write(Buffer.from('520000000800000003', 'hex'));
    else socket.destroy();
  });
  const passwordFile = await fileWith('sesame');
  const url = (host: string, query = '') => `postgres://plant@${host}:${port}/site${query}`;
  const open = (address: string) => forwarding.batchDestination(targetAt(address, { passwordFile })).open();
  for (const address of [url(FAR), url('localhost', `?host=${FAR}`)])
    expect(await open(address)).toMatchObject(remedy('sslmode=disable'));
  await expect(
    postgres.connect({ url: url(FAR), passwordFile, caFile: '', heartbeatMs: 5_000, name: 'a' }),
  ).rejects.toThrow('add ?sslmode=disable to registry.url');
  expect(received.join('')).not.toContain('plant');
  for (const address of [url(FAR, '?sslmode=disable'), url('127.0.0.1')]) {
    await open(address);
    expect(received.splice(0).join('')).toContain('sesame');
  }
});

test('MariaDB on another machine gets no login without TLS', async () => {
  const hello = Buffer.concat([
    Buffer.from('\x0a10.0\0\x01\0\0\0saltsalt\0\xff\xf7\x21\x02\0\x08\0\x15', 'latin1'),
    Buffer.alloc(10),
    Buffer.from('saltsaltsalt\0mysql_native_password\0'),
  ]);
  const greeting = Buffer.concat([Buffer.from([hello.length, 0, 0, 0]), hello]);
  const { port, received } = await serverWith((_, socket) => socket.destroy(), greeting);
  const settings = { passwordFile: await fileWith('sesame'), caFile: '', heartbeatMs: 5_000, name: 'a' };
  const url = `mariadb://plant@${FAR}:${port}/site`;
  await expect(mariadb.connect({ ...settings, url })).rejects.toThrow('add ?ssl-mode=DISABLED');
  expect(received).toEqual([]);
  await expect(mariadb.connect({ ...settings, url: `${url}?ssl-mode=DISABLED` })).rejects.toThrow();
  expect(received.join('')).toContain('plant');
});

test('an alert waits instead of sending a login to another machine without TLS', async () => {
  const logins: unknown[] = [];
  const relay = new SMTPServer({
    disabledCommands: ['STARTTLS'],
    onAuth: ({ password }, _, answer) => answer(null, { user: logins.push(password) }),
    onData: (stream, _, answer) => void stream.on('end', () => answer()).resume(),
  });
  await once(relay.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => relay.close());
  const mail = {
    ...{ host: FAR, port: (relay.server.address() as AddressInfo).port, from: 'lockstep@example.org' },
    ...{ user: 'ann', passwordFile: await fileWith('sesame'), caFile: '', perHourMax: 30 },
  };
  const email = { way: 'email', id: '1', to: ['ops@example.org'], subject: 'a', text: 'b' } as const;
  const failed = (text: string) => ({ kind: 'failed', why: expect.stringContaining(text) as string });
  const notifier = new SystemNotifier({ ...mail, tls: 'offered' });
  expect(await notifier.send(email)).toEqual(failed('mail.tls: none'));
  expect(logins).toEqual([]);
  expect(await new SystemNotifier({ ...mail, tls: 'none' }).send(email)).toEqual({ kind: 'sent' });

  const { port, received } = await httpServer();
  const call = (url: string, passwordWithoutTls = false) =>
    notifier.send({ way: 'webhook', id: '1', url, caFile: '', passwordWithoutTls, body: '{}' });
  for (const url of [`http://ann:sesame@${FAR}:${port}/`, `http://${FAR}:${port}/?token=sesame`])
    expect(await call(url)).toEqual(failed('webhook.passwordWithoutTls'));
  expect(received).toEqual([]);
  expect(await call(`http://ann:sesame@${FAR}:${port}/`, true)).toEqual({ kind: 'sent' });
  expect(await call(`http://${FAR}:${port}/alerts`)).toEqual({ kind: 'sent' });
});
