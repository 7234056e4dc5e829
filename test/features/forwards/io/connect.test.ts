/**
 * Connections to MQTT brokers: TLS in both directions, and the message for each failure. Source:
 * features/forwards/ports.ts.
 */
import { spawn } from 'node:child_process';
import { copyFileSync } from 'node:fs';
import { createServer, type AddressInfo, type Server, Socket } from 'node:net';
import { createServer as createTlsServer, type TlsOptions, type TLSSocket } from 'node:tls';
import { expect, onTestFinished, test, vi } from 'vitest';
import { checkReachable, openForwarding } from '../../../../src/features/forwards/io/index.ts';
import { firstConnected } from '../../../../src/features/forwards/io/tcp.ts';
import type { ByteStream, StreamEvents } from '../../../../src/ports/index.ts';
import { targetAt } from '../../../support/samples/forward-options.ts';
import { freePort } from '../../../support/free-ports.ts';
import { TestAuthority } from '../../../support/test-authority.ts';

type Settings = Parameters<typeof targetAt>[1];

const forwarding = openForwarding({ pairId: () => 'pair' });
const containing = (text: string): string => expect.stringContaining(text) as string;

async function dialled(address: string, more: Settings = {}) {
  const heard: string[] = [];
  const events: StreamEvents = {
    data: (bytes) => void heard.push(bytes.toString()),
    drained: () => undefined,
    ended: () => void heard.push('ended'),
    closed: () => void heard.push('closed'),
  };
  const result = await forwarding.dial(targetAt(address, more), events);
  if (!('kind' in result)) onTestFinished(() => result.destroy());
  return { result, heard };
}

const listening = async (server: Server): Promise<number> => {
  await new Promise<void>((settle) => server.listen(0, '127.0.0.1', settle));
  onTestFinished(() => void server.close());
  return (server.address() as AddressInfo).port;
};

/** Sends back what it gets. */
const echo = async (options: TlsOptions): Promise<Readonly<{ port: number; sockets: TLSSocket[] }>> => {
  const sockets: TLSSocket[] = [];
  const server = createTlsServer(options, (socket) => {
    sockets.push(socket);
    socket.on('error', () => undefined);
    socket.pipe(socket);
  });
  return { port: await listening(server), sockets };
};

test('bytes pass in both directions, without TLS and with it; the broker learns name and protocol', async () => {
  const plain = await listening(createServer((socket) => void socket.pipe(socket)));
  const authority = TestAuthority.create();
  const { cert, key } = authority.issueLocal();
  const own = authority.issue('pair');
  const { port, sockets } = await echo({
    ...{ cert, key, ca: authority.certificate, requestCert: true, rejectUnauthorized: true },
    ALPNProtocols: ['x-amzn-mqtt-ca'],
  });
  const { certificateFile, keyFile } = own;
  const settings = { caFile: authority.certificateFile, certificateFile, keyFile };
  for (const [address, more] of [
    [`mqtt://127.0.0.1:${plain}`, {}],
    [`mqtts://localhost:${port}`, { ...settings, mqtt: { alpn: 'x-amzn-mqtt-ca' } }],
  ] as const) {
    const { result, heard } = await dialled(address, more);
    (result as ByteStream).write(Buffer.from('hello'));
    await expect.poll(() => heard).toEqual(['hello']);
    (result as ByteStream).end();
    await expect.poll(() => heard.at(-1)).toBe('closed');
  }
  expect(sockets[0]).toMatchObject({ servername: 'localhost', alpnProtocol: 'x-amzn-mqtt-ca' });
});

test('a certificate that has expired, is for another name or from an unknown authority, or no TLS at all', async () => {
  const authority = TestAuthority.create();
  const caFile = authority.certificateFile;
  const whyNot = async (options: TlsOptions, more: Settings = { caFile }): Promise<unknown> =>
    (await dialled(`mqtts://localhost:${(await echo(options)).port}`, more)).result;
  const { cert, key } = authority.issueLocal();
  expect(await whyNot(authority.issueLocal('old', { days: -1 }))).toMatchObject({
    kind: 'setUp',
    why: containing('has expired'),
  });
  expect(await whyNot(authority.issue('b', { names: ['DNS:b.example.com'] }))).toMatchObject({
    kind: 'setUp',
    why: containing('b.example.com'),
  });
  expect(await whyNot({ cert, key }, {})).toMatchObject({ kind: 'setUp', todo: containing('`caFile`') });
  const plain = await listening(createServer((socket) => void socket.end('220 mail\r\n')));
  expect((await dialled(`mqtts://localhost:${plain}`, { caFile })).result).toMatchObject({ kind: 'setUp' });
});

test(
  "a broker refuses this server's certificate, and accepts it as soon as the file is replaced",
  { tags: ['integration'] },
  async () => {
    const authority = TestAuthority.create();
    const server = authority.issueLocal();
    const port = await freePort();
    // Node's own server does not say why it closes a connection.
    const broker = spawn('openssl', [
      ...['s_server', '-accept', `127.0.0.1:${port}`, '-quiet', '-Verify', '1', '-verify_return_error'],
      ...['-cert', server.certificateFile, '-key', server.keyFile, '-CAfile', authority.certificateFile],
    ]);
    onTestFinished(() => void broker.kill());
    await expect.poll(() => checkReachable(targetAt(`mqtt://127.0.0.1:${port}`))).toBe(null);
    const { certificateFile, keyFile } = TestAuthority.create('unknown').issue('pair');
    const dial = async (): Promise<unknown> =>
      (
        await dialled(`mqtts://localhost:${port}`, {
          caFile: authority.certificateFile,
          certificateFile,
          keyFile,
        })
      ).result;
    const refused = { kind: 'setUp', why: containing('refuses the certificate of this server') };
    expect(await dial()).toMatchObject(refused);
    const good = authority.issue('pair');
    copyFileSync(good.certificateFile, certificateFile);
    expect(await dial()).toMatchObject({ kind: 'setUp', why: containing("can't be used together") });
    copyFileSync(good.keyFile, keyFile);
    expect(await dial()).toMatchObject({ transport: 'tls' });
  },
);

test('an address that is slow keeps its chance while the next ones are tried', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const [silent, slow, unreachable] = [new Socket(), new Socket(), new Socket()];
  const started: Socket[] = [];
  const attempts = [silent, slow, unreachable].map((socket) => () => (started.push(socket), socket));
  const first = firstConnected(attempts, new AbortController().signal);
  expect(started).toHaveLength(1);
  await vi.runAllTimersAsync();
  expect(started).toHaveLength(3);
  unreachable.emit('error', new Error('no route'));
  slow.emit('connect');
  expect(await first).toBe(slow);
  expect([silent.destroyed, slow.destroyed]).toEqual([true, false]);
});

test('a file is missing, nothing listens, or nobody answers', async () => {
  const port = await freePort();
  expect((await dialled(`mqtts://127.0.0.1:${port}`, { caFile: '/none' })).result).toMatchObject({
    kind: 'setUp',
    why: containing("/none can't be read"),
  });
  const address = `mqtt://127.0.0.1:${port}`;
  expect((await dialled(address)).result).toEqual({
    kind: 'later',
    isPortClosed: true,
    why: `127.0.0.1:${port} refuses connections`,
    todo: 'Check that the service is running there',
  });
  expect(await checkReachable(targetAt(address))).toMatchObject({
    why: `127.0.0.1:${port} refuses connections`,
    isPortClosed: true,
  });
  // It accepts connections, but never starts TLS.
  const silent = await listening(createServer(() => undefined));
  expect((await dialled(`mqtts://127.0.0.1:${silent}`, { ackTimeout: 1_000 })).result).toMatchObject({
    kind: 'later',
    why: `127.0.0.1:${silent} accepts connections, but does not finish the TLS handshake`,
  });
});
