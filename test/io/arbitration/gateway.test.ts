/** What counts as an answer of the gateway, and what does not. Source: PROTOCOL.md §4.1; REASONS.md B10. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { connect, createServer, type Server } from 'node:net';
import { createInterface } from 'node:readline';
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { TcpGateway, type TcpGatewaySettings } from '../../../src/io/arbitration/index.ts';

const host = '127.0.0.1';

// Time passes only when a test says so.
beforeEach(() => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  return () => vi.useRealTimers();
});

async function answerAfter(asked: TcpGateway, ms: number): Promise<boolean> {
  const answer = asked.isReachable();
  await vi.advanceTimersByTimeAsync(ms);
  return answer;
}

const gateway = (settings: Partial<TcpGatewaySettings> & Pick<TcpGatewaySettings, 'port'>): TcpGateway =>
  new TcpGateway({
    host,
    probes: 3,
    timeoutMs: 1_000,
    addressesOf: () => Promise.reject(new Error('an address needs no name service')),
    ...settings,
  });

async function listening(server: Server): Promise<number> {
  server.listen(0, host);
  await once(server, 'listening');
  const address = server.address();
  if (address === null || typeof address === 'string') throw new Error('no port');
  return address.port;
}

/** A frozen process with a full connection queue, so that the kernel drops new connections. */
async function silentHost(): Promise<{ port: number }> {
  const program = `const s = require('node:net').createServer((c) => c.destroy());
    s.listen({ port: 0, host: '${host}', backlog: 1 }, () => console.log(s.address().port));`;
  const child = spawn(process.execPath, ['-e', program], { stdio: ['ignore', 'pipe', 'inherit'] });
  onTestFinished(() => void child.kill('SIGKILL'));
  const [line] = (await once(createInterface({ input: child.stdout }), 'line')) as [string];
  child.kill('SIGSTOP');
  const port = Number(line);
  for (let filler = 0; filler < 8; filler += 1) {
    const socket = connect({ host, port }).on('error', () => undefined);
    onTestFinished(() => void socket.destroy());
  }
  return { port };
}

test('a gateway that accepts answers (§4.1)', async () => {
  const server = createServer((socket) => socket.destroy());
  onTestFinished(() => void server.close());
  const port = await listening(server);

  expect(await gateway({ port, timeoutMs: 2_000 }).isReachable()).toBe(true);
});

test('a refused connection is an answer: the host is there (§4.1)', async () => {
  const server = createServer();
  const port = await listening(server);
  server.close();
  await once(server, 'close');

  expect(await gateway({ port, probes: 1, timeoutMs: 2_000 }).isReachable()).toBe(true);
});

test('no answer to any probe within gatewayTimeout is silence, and takes no longer (§4.1)', async () => {
  const { port } = await silentHost();

  const answered = vi.fn();
  void gateway({ port, timeoutMs: 400 }).isReachable().then(answered);
  await vi.advanceTimersByTimeAsync(399);
  expect(answered).not.toHaveBeenCalled();
  await vi.advanceTimersByTimeAsync(1);
  expect(answered).toHaveBeenCalledWith(false);
});

test('an error that no host causes is silence, told when the last probe has failed (§4.1)', async () => {
  // The kernel itself refuses to connect a socket to a broadcast address.
  const broadcast = gateway({ host: '255.255.255.255', port: 9, timeoutMs: 1_500 });

  expect(await answerAfter(broadcast, 1_000)).toBe(false);
});

test('one answer of several probes is enough, also a late one (REASONS B10)', async () => {
  const { port } = await silentHost();
  // The first two probes get no answer. The last one reaches another address, which has no such queue.
  const server = createServer((socket) => socket.destroy()).listen(port, '127.0.0.2');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const addressesOf = vi
    .fn()
    .mockResolvedValueOnce([host])
    .mockResolvedValueOnce([host])
    .mockResolvedValue(['127.0.0.2']);

  expect(await answerAfter(gateway({ host: 'nas.example', port, addressesOf }), 999)).toBe(true);
  expect(addressesOf).toHaveBeenCalledTimes(3);
});

/** A gateway with a name, and the name service with its answer and the number of requests. */
function named(port: number) {
  const service = { addresses: [host] as readonly string[] | 'down' | 'hangs', questions: 0 };
  const asked = gateway({
    host: 'nas.example',
    port,
    timeoutMs: 300,
    addressesOf: (name) => {
      expect(name).toBe('nas.example');
      service.questions += 1;
      if (service.addresses === 'hangs') return new Promise(() => undefined);
      return service.addresses === 'down'
        ? Promise.reject(new Error('EAI_AGAIN'))
        : Promise.resolve(service.addresses);
    },
  });
  return { service, asked };
}

test.each(['down', 'hangs'] as const)(
  'a name service that is %s does not silence a gateway that has answered once (§4.1)',
  async (state) => {
    const server = createServer((socket) => socket.destroy());
    onTestFinished(() => void server.close());
    const { service, asked } = named(await listening(server));
    expect(await asked.isReachable()).toBe(true);

    service.addresses = state;
    expect(await asked.isReachable()).toBe(true);
    expect(service.questions).toBe(1);
  },
);

test('a name that nobody can resolve is silence, and one look-up at a time is under way', async () => {
  const { service, asked } = named(9);
  service.addresses = 'down';
  expect(await answerAfter(asked, 300)).toBe(false);

  service.addresses = 'hangs';
  service.questions = 0;
  expect(await answerAfter(asked, 300)).toBe(false);
  expect(await answerAfter(asked, 300)).toBe(false);
  expect(service.questions).toBe(1);
});

test('a gateway that has moved is found at its new address', async () => {
  const server = createServer((socket) => socket.destroy());
  onTestFinished(() => void server.close());
  const { service, asked } = named(await listening(server));
  // The kernel itself refuses to connect a socket to a broadcast address.
  service.addresses = ['255.255.255.255'];
  expect(await answerAfter(asked, 300)).toBe(false);

  service.addresses = ['255.255.255.255', host];
  expect(await asked.isReachable()).toBe(true);
});
