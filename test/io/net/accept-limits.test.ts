/** The limits for connections, which are the same for every transport. */
import { describe, expect, test, vi } from 'vitest';
import { AcceptLimits } from '../../../src/io/net/index.ts';
import { FILES_RESERVED } from '../../../src/io/net/accept-limits.ts';
import { SimClock } from '../../../src/verify/simulator/time/sim-clock.ts';
import { closed, KINDS, kindText, openPort, portOf, until, type PortUnderTest } from './listener-fixture.ts';

const ALL = KINDS.map((kind) => [kindText(kind), kind] as const);
const PLAIN = { name: 'mqtt', transport: 'tcp', isProxied: false } as const;

/** Returns a client whose connection is reset at some point. */
const turnedAway = (port: PortUnderTest): Promise<unknown> =>
  port.client().then(
    (client) => client.closed,
    () => null,
  );

const codes = ({ lines }: PortUnderTest): (string | undefined)[] =>
  lines.filter(({ level }) => level === 'warn').map(({ code }) => code);

const limitsOf = (
  connectionsMax: number,
  ratePerAddressMax: number,
  clock = new SimClock(),
  rushMs = 0,
): AcceptLimits => new AcceptLimits({ connectionsMax, ratePerAddressMax, rushMs, clock });

describe.each(ALL)('%s', (_, kind) => {
  test('a connection above mqtt.connectionsMax is reset before TLS and HTTP, and there is room again when another has gone', async () => {
    const limits = limitsOf(2, 0);
    const port = await openPort(kind, { limits });
    const first = await port.met();
    await port.met();
    await turnedAway(port);
    expect(port.heard.length).toBe(2);
    expect(codes(port)).toEqual(['LS_CONNECTIONS_MAX']);
    first.client.reset();
    await until(() => first.one.closed === 1);
    await port.met();
    expect(port.heard.length).toBe(3);
  });

  test('an address that opens more than mqtt.connectionRateMax connections a second waits for its turn', async () => {
    const clock = new SimClock();
    const limits = limitsOf(100, 3, clock);
    const port = await openPort(kind, { limits });
    for (let n = 0; n < 3; n += 1) await port.met();
    const admit = vi.spyOn(limits, 'admit');
    const late = port.met();
    await until(() => admit.mock.calls.length === 1);
    expect(port.heard.length).toBe(3);
    await clock.run(400);
    await late;
    expect([port.heard.length, codes(port)]).toEqual([4, []]);
  });
});

test('all ports share one limit of connections, and a connection that has said nothing yet counts', async () => {
  const limits = limitsOf(1, 0);
  const [one, other] = [await openPort(PLAIN, { limits }), await openPort(PLAIN, { limits })];
  const silent = await one.raw();
  await until(() => one.heard.length === 1);
  await turnedAway(other);
  expect(other.heard.length).toBe(0);
  silent.destroy();
  await until(() => one.heard[0]?.closed === 1);
  await other.met();
});

test('behind a load balancer the rate is that of each client, not of the balancer', async () => {
  const port = await openPort({ ...PLAIN, isProxied: true }, { limits: limitsOf(100, 2) });
  const admit = vi.spyOn(AcceptLimits.prototype, 'admit');
  const from = async (address: string): Promise<void> => {
    const accepted = port.next();
    const socket = await port.raw();
    socket.write(`PROXY TCP4 ${address} 127.0.0.1 40123 1883\r\n`);
    await Promise.race([accepted, closed(socket)]);
  };
  for (const address of ['192.0.2.1', '192.0.2.2', '192.0.2.1', '192.0.2.2', '192.0.2.3'])
    await from(address);
  expect(port.heard.length).toBe(5);
  expect(admit.mock.calls.at(-1)?.[0]).toBe('192.0.2.3');
  admit.mockRestore();
});

/** Returns how many of these connections have started, and how many were refused. */
function burst(limits: AcceptLimits, count: number): { started: number; refused: number } {
  const result = { started: 0, refused: 0 };
  for (let n = 0; n < count; n += 1)
    if (!limits.admit('192.0.2.1', () => (result.started += 1))) result.refused += 1;
  return result;
}

test('a connection is refused only if it would wait for more than five seconds', async () => {
  const clock = new SimClock();
  const result = burst(limitsOf(100, 10, clock), 70);
  expect(result).toEqual({ started: 10, refused: 10 });
  await clock.run(5_001);
  expect(result.started).toBe(60);
});

test('the rate does not hold for a while after a server has begun to serve: after a failover all come back at once', async () => {
  const clock = new SimClock();
  const limits = limitsOf(100, 2, clock, 5_000);
  limits.opened();
  expect(burst(limits, 5).started).toBe(5);
  await clock.run(5_000);
  expect(burst(limits, 5).started).toBe(2);
});

test('while memory is short, connections start slowly', async () => {
  const clock = new SimClock();
  const limits = limitsOf(1_000, 0, clock);
  limits.isMemoryShort = () => true;
  const result = burst(limits, 100);
  await clock.run(1_010);
  expect(result).toEqual({ started: 20, refused: 0 });
  limits.isMemoryShort = () => false;
  await clock.run(50);
  expect(result.started).toBe(100);
});

test('a port that closes gives back what its connections held', async () => {
  const limits = limitsOf(1, 0);
  const port = await portOf(PLAIN, { limits });
  for (let n = 0; n < 3; n += 1) {
    await port.open();
    const { one } = await port.met();
    await port.listener.close();
    await until(() => one.closed === 1);
  }
  expect(port.heard.length).toBe(3);
});

test('clients leave the server the files that it needs, whatever mqtt.connectionsMax allows', async () => {
  const limits = limitsOf(1_000, 0);
  const port = await openPort(PLAIN, { limits });
  const { client } = await port.met();
  // 19 connections of this process, and one client.
  limits.updateOpenFiles({ open: 20, max: 19 + FILES_RESERVED + 2 });
  await port.met();
  await turnedAway(port);
  expect(port.heard.length).toBe(2);
  expect(codes(port)).toEqual(['LS_OPEN_FILES']);
  client.reset();
  await until(() => port.heard[0]?.closed === 1);
  await port.met();
});

test('clients that wait for a server to become active leave it the files that it needs, too', async () => {
  const limits = limitsOf(1_000, 0);
  limits.updateOpenFiles({ open: 20, max: 20 + FILES_RESERVED + 2 });
  const port = await portOf(PLAIN, { limits });
  await port.listener.bind();
  const waiting = [await port.raw(), await port.raw()];
  // The reset may arrive before the connection is reported.
  await port.raw().then(closed, () => null);
  expect(waiting.map(({ destroyed }) => destroyed)).toEqual([false, false]);
  await port.open();
  await until(() => port.heard.length === 2);
});
