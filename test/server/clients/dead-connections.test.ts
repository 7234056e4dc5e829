/**
 * Which connections the standby resets after a takeover, and when. Source:
 * docs/clients/listeners.md.
 */
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import type { LogLine } from '../../../src/base/index.ts';
import { OpenConnections } from '../../../src/io/net/index.ts';
import type { Bytes } from '../../../src/ports/index.ts';
import { DeadConnections } from '../../../src/server/clients/dead-connections.ts';
import { SimClock } from '../../../src/verify/simulator/time/sim-clock.ts';

/** A standby that has read these lines, and then takes over. */
async function afterTakeover(lines: string, whyNot: string | null = null) {
  const clock = new SimClock();
  const fixture = { clock, isHeld: false, sent: [] as string[][], lines: [] as LogLine[] };
  async function* cutOff(): Bytes {
    for (const piece of lines.match(/.{1,7}/gs) ?? []) yield Buffer.from(piece);
    throw new Error('the other server has not responded');
  }
  const dead = new DeadConnections({
    ...{ addresses: ['10.0.0.10'], ports: [1883], isHeld: () => fixture.isHeld, clock },
    own: new OpenConnections([]),
    rpc: { handle: () => undefined, fetch: async () => ({ kind: 'answered', value: cutOff() }) },
    send: async (address, connections) => (fixture.sent.push([address, ...connections]), whyNot),
    log: { write: (line) => void fixture.lines.push(line) },
  });
  dead.update('standby');
  await clock.run(500);
  dead.update('neither');
  dead.update('active');
  return Object.assign(fixture, { dead });
}

const ONE = '+10.0.0.10 1883 10.0.0.7 40001\n';

test('only open connections to a floating address and a listener are reset, once the address is here', async () => {
  const others = [
    '+10.0.0.10 1883 10.0.0.8 40002',
    '+10.0.0.10 22 10.0.0.7 40003',
    '+10.0.0.2 1883 10.0.0.7 40004',
    '+10.0.0.10 1883 ::1 40005',
    '+10.0.0.10 1883 example.org 40006',
    '=',
    '-10.0.0.10 1883 10.0.0.8 40002',
  ];
  const fixture = await afterTakeover(`${ONE}${others.join('\n')}\n`);
  await fixture.clock.run(1_000);
  expect(fixture.sent).toEqual([]);
  fixture.isHeld = true;
  await fixture.clock.run(10_000);
  expect(fixture.sent).toEqual(Array(5).fill(['10.0.0.10', '1883 10.0.0.7 40001']));
});

test('the resets follow each later announcement, even if the address was away for one', async () => {
  const fixture = await afterTakeover(`${ONE}=\n`);
  const start = fixture.clock.now();
  fixture.isHeld = true;
  for (const second of [30, 60, 120, 180, 3_600]) {
    await fixture.clock.run(start + (second + 1) * 1_000 - fixture.clock.now());
    fixture.sent.length = 0;
    fixture.isHeld = second !== 120;
    await fixture.clock.run(2_000);
    expect(fixture.sent).toHaveLength(fixture.isHeld ? 1 : 0);
  }
});

test('a server that is no longer active sends nothing more', async () => {
  const fixture = await afterTakeover(`${ONE}=\n`);
  fixture.isHeld = true;
  await fixture.clock.run(100);
  fixture.dead.update('neither');
  await fixture.clock.run(60_000);
  expect(fixture.sent).toHaveLength(1);
});

test('a server that may not send says so once', async () => {
  const fixture = await afterTakeover(`${ONE}=\n`, 'Perl is missing');
  fixture.isHeld = true;
  await fixture.clock.run(60_000);
  expect(fixture.lines).toMatchObject([{ code: 'LS_CONNECTION_RESET' }]);
});

test('the active server lists its connections, and then their changes', async () => {
  const own = new OpenConnections(['127.0.0.1']);
  const server = createServer((socket) => {
    own.opened(socket);
    socket.on('close', () => own.closed(socket)).resume();
  }).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const client = async (): Promise<readonly [Socket, string]> => {
    const socket = connect(port, '127.0.0.1');
    onTestFinished(() => void socket.destroy());
    await Promise.all([once(server, 'connection'), once(socket, 'connect')]);
    return [socket, `127.0.0.1 ${port} 127.0.0.1 ${socket.localPort}\n`];
  };
  const next = async (changes: AsyncGenerator<Uint8Array>): Promise<string> => {
    const text = String((await changes.next()).value);
    return text === '\n' ? next(changes) : text;
  };
  const [first, firstText] = await client();
  const changes = own.changes(() => true);
  expect(await next(changes)).toBe(`+${firstText}=\n`);
  const [, secondText] = await client();
  expect(await next(changes)).toBe(`+${secondText}`);
  first.end();
  expect(await next(changes)).toBe(`-${firstText}`);
  const again = own.changes(() => true);
  expect([await next(again), await next(again)]).toEqual([`+${secondText}`, '=\n']);
});
