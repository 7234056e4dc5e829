/**
 * QoS 2 from publisher to subscriber while servers take over from each other at any moment. Clients follow
 * MQTT 3.1.1, packets arrive late or never, and some entries are committed without an answer. Source:
 * MQTT-4.3.3-1, MQTT-4.3.3-2, MQTT-4.4.0-1; PROTOCOL.md §2 Ack.
 */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { Broker } from '../../../src/core/broker/index.ts';
import {
  connect,
  publish,
  pubcomp,
  pubrec,
  pubrel,
  ServerPacketDecoder,
  subscribe,
  type SimServerPacket,
} from '../../../src/verify/simulator/clients/mqtt-bytes.ts';
import { forms } from '../../support/forms.ts';
import {
  connectPacket,
  qos2Packet,
  MemoryClient,
  pubackPacket,
  pubcompPacket,
  publishPacket,
  pubrecPacket,
  pubrelPacket,
  ConnectionHarness,
  subscribePacket,
} from '../../support/memory/connection-harness.ts';
import { MemoryStore } from '../../support/memory/broker-harness.ts';

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

async function serving(broker = new Broker(), options = {}): Promise<ConnectionHarness> {
  const server = new ConnectionHarness(options, broker);
  await server.connections.open();
  return server;
}

/**
 * The next active server: with every committed entry applied, or with the first ones loaded from a
 * checkpoint.
 */
async function takenOver(
  former: ConnectionHarness,
  bodies: readonly Buffer[],
  checkpointAfter = 0,
): Promise<ConnectionHarness> {
  await former.connections.close('killed');
  const early = new Broker();
  bodies.slice(0, checkpointAfter).forEach((body, n) => early.apply(body, n + 1));
  const store = new MemoryStore();
  store.take(early.changes());
  const broker = new Broker();
  broker.load(store);
  bodies.slice(checkpointAfter).forEach((body, n) => broker.apply(body, checkpointAfter + n + 1));
  const server = await serving(broker, { inFlightMax: 3 });
  server.proposals.bodies.push(...bodies);
  return server;
}

/** One end of a connection. Packets wait in both directions until the test delivers them. */
abstract class Client {
  readonly #clientId: string;
  #stream: MemoryClient | null = null;
  #toServer: Buffer[] = [];
  #fromServer: SimServerPacket[] = [];
  #parser = new ServerPacketDecoder();

  constructor(clientId: string) {
    this.#clientId = clientId;
  }

  /** Connects to this server. Packets on the old connection are lost. */
  async dial(server: ConnectionHarness): Promise<void> {
    this.#stream?.dropConnection();
    // Informs the server.
    await turn();
    this.#stream = server.client();
    this.#parser = new ServerPacketDecoder();
    this.#fromServer = [];
    this.#toServer = [connect(this.#clientId, false, 0)];
  }

  /** Delivers one packet to the server. */
  letOut(): boolean {
    const next = this.#toServer.shift();
    if (next !== undefined) this.#stream?.send(next);
    return next !== undefined;
  }

  /** Delivers one packet to the client. */
  letIn(): boolean {
    this.#fromServer.push(...this.#parser.push(Buffer.from(this.#stream?.received() ?? '', 'hex')));
    const next = this.#fromServer.shift();
    if (next !== undefined) this.take(next);
    return next !== undefined;
  }

  protected send(packet: Buffer): void {
    this.#toServer.push(packet);
  }

  protected abstract take(packet: SimServerPacket): void;
}

class Publisher extends Client {
  readonly #unsent: string[] = [];
  readonly #published = new Map<number, string>();
  readonly #releasing = new Set<number>();
  #isConnected = false;

  override dial(server: ConnectionHarness): Promise<void> {
    this.#isConnected = false;
    return super.dial(server);
  }

  publish(text: string): void {
    this.#unsent.push(text);
    this.#flush();
  }

  get isDone(): boolean {
    return this.#unsent.length + this.#published.size + this.#releasing.size === 0;
  }

  protected take(packet: SimServerPacket): void {
    switch (packet.type) {
      case 'connack':
        this.#isConnected = true;
        for (const packetId of this.#releasing) this.send(pubrel(packetId));
        for (const [packetId, text] of this.#published) this.#send(packetId, text, true);
        return this.#flush();
      case 'pubrec':
        this.#published.delete(packet.packetId);
        this.#releasing.add(packet.packetId);
        return this.send(pubrel(packet.packetId));
      case 'pubcomp':
        this.#releasing.delete(packet.packetId);
        return this.#flush();
      default:
        throw new Error(`a ${packet.type} for a publisher`);
    }
  }

  /** With two packet identifiers, which are used again as soon as possible. */
  #flush(): void {
    while (this.#isConnected && this.#unsent.length > 0) {
      const packetId = [1, 2].find((id) => !this.#published.has(id) && !this.#releasing.has(id));
      if (packetId === undefined) return;
      const text = this.#unsent.shift() ?? '';
      this.#published.set(packetId, text);
      this.#send(packetId, text, false);
    }
  }

  #send(packetId: number, payload: string, isDup: boolean): void {
    this.send(publish({ topic: 't', payload, qos: 2, packetId, isRetained: false, isDup }));
  }
}

class Reader extends Client {
  readonly got: string[] = [];
  readonly #unreleased = new Map<number, string>();
  isSubscribed = false;

  /**
   * All packet identifiers are released. Otherwise the next message with the same one would count as a
   * repeat.
   */
  get isDone(): boolean {
    return this.#unreleased.size === 0;
  }

  protected take(packet: SimServerPacket): void {
    switch (packet.type) {
      case 'connack':
        if (!this.isSubscribed) this.send(subscribe(1, '#', 2));
        return;
      case 'suback':
        this.isSubscribed = true;
        return;
      case 'publish': {
        const { packetId, payload, isDup } = packet;
        const former = this.#unreleased.get(packetId);
        if (former === undefined) this.got.push(payload);
        else if (former !== payload || !isDup) throw new Error(`${payload} under ${packetId}, as ${former}`);
        this.#unreleased.set(packetId, payload);
        return this.send(pubrec(packetId));
      }
      case 'pubrel':
        this.#unreleased.delete(packet.packetId);
        return this.send(pubcomp(packet.packetId));
      default:
        throw new Error(`a ${packet.type} for a reader`);
    }
  }
}

const STEPS = [
  'publish',
  'publisherSends',
  'publisherHears',
  'readerSends',
  'readerHears',
  'commit',
  'publisherDrops',
  'readerDrops',
  'kill',
  'killCommitted',
] as const;
const WEIGHTS = [4, 8, 8, 8, 8, 10, 1, 1, 1, 1];

for (const { count, tags } of forms(60, 200))
  test(
    `each message arrives exactly once and in order, whatever is lost on the way and whichever server is active, in ${count} runs (Ack)`,
    { tags },
    async () => {
      const step = fc.oneof(
        ...STEPS.map((name, n) => ({ weight: WEIGHTS[n] ?? 1, arbitrary: fc.constant(name) })),
      );
      await fc.assert(
        fc.property(
          fc.array(step, { maxLength: 150, size: 'max' }),
          fc.nat(30),
          async (steps, checkpointAfter) => {
            const publisher = new Publisher('publisher');
            const reader = new Reader('reader');
            let server = await serving(new Broker(), { inFlightMax: 3 });
            let count = 0;
            const passes = (): boolean =>
              [publisher.letOut(), publisher.letIn(), reader.letOut(), reader.letIn()].includes(true);
            const rest = async (): Promise<void> => {
              for (let idle = 0; idle < 3; idle += 1) {
                if (server.proposals.ops.length > 0) {
                  server.proposals.commitOnce();
                  idle = 0;
                }
                await turn();
                while (passes()) idle = 0;
              }
            };
            const takeOver = async (isCommitted: boolean): Promise<void> => {
              // Committed by the new active server, and never answered by the old one.
              const { proposals } = server;
              const bodies = isCommitted ? [...proposals.bodies, proposals.pendingBody()] : proposals.bodies;
              server = await takenOver(server, bodies, Math.min(checkpointAfter, bodies.length));
              await publisher.dial(server);
              await reader.dial(server);
            };
            await reader.dial(server);
            await rest();
            await publisher.dial(server);
            for (const name of steps) {
              if (name === 'publish') publisher.publish(`m${++count}`);
              else if (name === 'publisherSends') publisher.letOut();
              else if (name === 'publisherHears') publisher.letIn();
              else if (name === 'readerSends') reader.letOut();
              else if (name === 'readerHears') reader.letIn();
              else if (name === 'commit') server.proposals.commitOnce();
              else if (name === 'publisherDrops') await publisher.dial(server);
              else if (name === 'readerDrops') await reader.dial(server);
              else await takeOver(name === 'killCommitted');
            }
            await rest();
            expect([publisher.isDone, reader.isDone]).toEqual([true, true]);
            expect(reader.got).toEqual(Array.from({ length: count }, (_, n) => `m${n + 1}`));
          },
        ),
        { numRuns: count },
      );
    },
  );

/** A QoS 2 subscriber and a publisher, both durable, on one server. */
async function readerAndPublisher(
  options = {},
): Promise<{ server: ConnectionHarness; reader: MemoryClient; publisher: MemoryClient }> {
  const server = await serving(new Broker(), options);
  const reader = server.connected('reader', { isDurable: true });
  reader.send(subscribePacket(1, '#', 2));
  server.proposals.commit();
  reader.received();
  return { server, reader, publisher: server.connected('publisher', { isDurable: true }) };
}

/** Connects the same clients to the current active server. Their first packet is the CONNACK. */
function back(server: ConnectionHarness, clientId: string): MemoryClient {
  const client = server.client();
  client.send(connectPacket(clientId, { isDurable: true }));
  server.proposals.commit();
  return client;
}

test('no PUBREC, PUBREL or PUBCOMP, and no first PUBLISH with QoS 2, leaves before its entry is committed (Ack)', async () => {
  const { server, reader, publisher } = await readerAndPublisher();
  const says = (client: MemoryClient, packet: Buffer, answerer = client): [string[], string[]] => {
    client.send(packet);
    const early = answerer.packets();
    server.proposals.commitOnce();
    return [early, answerer.packets()];
  };
  expect(says(publisher, qos2Packet('t', 'm', 5))).toEqual([[], ['50020005']]);
  // The message is committed. The next entry allows it to be sent.
  expect([reader.packets(), server.proposals.ops]).toEqual([[], ['assign']]);
  server.proposals.commitOnce();
  expect(reader.packets()).toEqual(['t=m q2 #1']);
  expect(says(publisher, pubrelPacket(5))).toEqual([[], ['70020005']]);
  expect(says(reader, pubrecPacket(1))).toEqual([[], ['62020001']]);
  reader.send(pubcompPacket(1));
  expect(server.proposals.ops).toEqual(['complete']);
});

test('a PUBREL waits for the entry with its own message, not for one that was proposed before (Ack)', async () => {
  const { server, reader, publisher } = await readerAndPublisher();
  publisher.send(publishPacket('t', 'one', 5), qos2Packet('t', 'two', 6));
  server.proposals.commit();
  expect(reader.packets()).toEqual(['t=one q1 #1', 't=two q2 #2']);
  reader.send(pubackPacket(1));
  reader.send(pubrecPacket(2));
  server.proposals.commitOnce(1);
  expect(reader.packets()).toEqual([]);
  server.proposals.commitOnce();
  expect(reader.packets()).toEqual(['62020002']);
});

test('assignments come once for a whole window, and QoS 1 has none: its messages cost the entries that they always did', async () => {
  const { server, reader, publisher } = await readerAndPublisher({ inFlightMax: 10 });
  let assigned = 0;
  for (let n = 1; n <= 30; n += 1) {
    publisher.send(qos2Packet('t', `m${n}`, n));
    server.proposals.commitOnce();
    assigned += server.proposals.ops.filter((op) => op === 'assign').length;
    server.proposals.commit();
    reader.send(pubrecPacket(n));
    server.proposals.commit();
    reader.send(pubcompPacket(n));
    server.proposals.commit();
  }
  expect(reader.packets().filter((packet) => packet.startsWith('t=')).length).toBe(30);
  expect(assigned).toBe(3);
  publisher.send(publishPacket('t', 'plain', 40));
  expect(server.proposals.ops).toEqual(['publish']);
  server.proposals.commitOnce();
  expect([reader.packets(), server.proposals.ops]).toEqual([['t=plain q1 #31'], []]);
});

test('after a takeover a message comes under the identifier that it had, marked DUP; past PUBREC only PUBREL comes [MQTT-4.4.0-1]', async () => {
  const { server, reader, publisher } = await readerAndPublisher();
  publisher.send(qos2Packet('t', 'taken', 1), qos2Packet('t', 'sent', 2), publishPacket('t', 'plain', 3));
  server.proposals.commit();
  expect(reader.packets()).toEqual(['t=taken q2 #1', 't=sent q2 #2', 't=plain q1 #3']);
  reader.send(pubrecPacket(1));
  server.proposals.commit();
  const next = await takenOver(server, server.proposals.bodies);
  const again = back(next, 'reader');
  expect(again.packets()).toEqual(['20020100', '62020001', 't=sent q2 #2 d', 't=plain q1 #3 d']);
  again.send(pubcompPacket(1), pubrecPacket(2), pubackPacket(3));
  next.proposals.commit();
  expect(again.packets()).toEqual(['62020002']);
  const publisherAgain = back(next, 'publisher');
  publisherAgain.send(qos2Packet('t', 'sent', 2), pubrelPacket(1), qos2Packet('t', 'new', 1));
  next.proposals.commit();
  expect(publisherAgain.packets()).toEqual(['20020100', '50020002', '70020001', '50020001']);
  expect(again.packets()).toEqual(['t=new q2 #4']);
});

test('after a takeover nothing is marked DUP that came while its client was away: nobody has sent it [MQTT-3.3.1-1]', async () => {
  const { server, reader, publisher } = await readerAndPublisher();
  publisher.send(publishPacket('t', 'sent', 1));
  server.proposals.commit();
  reader.dropConnection();
  await turn();
  server.proposals.commit();
  publisher.send(publishPacket('t', 'plain', 2), qos2Packet('t', 'exact', 3));
  server.proposals.commit();
  const next = await takenOver(server, server.proposals.bodies);
  const again = back(next, 'reader');
  next.proposals.commit();
  expect(again.packets()).toEqual(['20020100', 't=sent q1 #1 d', 't=plain q1 #2', 't=exact q2 #3']);
});

test('a PUBACK instead of a PUBCOMP ends the connection [MQTT-4.3.3-1, MQTT5-4.13.1-1]', async () => {
  const { server, reader, publisher } = await readerAndPublisher();
  publisher.send(qos2Packet('t', 'm', 1));
  server.proposals.commit();
  reader.send(pubrecPacket(1));
  server.proposals.commit();
  reader.send(pubackPacket(1));
  expect(reader.isOpen).toBe(false);
});

test('a second connection of the same client goes on with the handshakes of the first one [MQTT-3.1.4-2]', async () => {
  const { server, reader, publisher } = await readerAndPublisher();
  publisher.send(qos2Packet('t', 'a', 1), qos2Packet('t', 'b', 2));
  server.proposals.commit();
  reader.packets();
  // When the second connection arrives, neither the PUBREC nor the result of the PUBLISH is committed.
  reader.send(pubrecPacket(1));
  publisher.send(qos2Packet('t', 'c', 3));
  const [second, publisherAgain] = [server.client(), server.client()];
  second.send(connectPacket('reader', { isDurable: true }));
  publisherAgain.send(connectPacket('publisher', { isDurable: true }));
  server.proposals.commit();
  expect([reader.isOpen, publisher.isOpen]).toEqual([false, false]);
  expect(second.packets()).toEqual(['20020100', '62020001', 't=b q2 #2 d', 't=c q2 #3']);
  publisherAgain.send(qos2Packet('t', 'c', 3));
  server.proposals.commit();
  expect(publisherAgain.packets()).toEqual(['20020100', '50020003']);
  expect(second.packets()).toEqual([]);
});

test('a clean session keeps nothing half done: what it sends again on a new connection is published again [MQTT-3.1.2-6]', async () => {
  const { server, reader } = await readerAndPublisher();
  for (const _ of [1, 2]) {
    const clean = server.connected('clean');
    clean.send(qos2Packet('t', 'm', 1));
    clean.send(qos2Packet('t', 'm', 1));
    server.proposals.commit();
    expect(clean.packets()).toEqual(['50020001', '50020001']);
    clean.dropConnection();
    await turn();
  }
  expect(reader.packets()).toEqual(['t=m q2 #1', 't=m q2 #2']);
});

test('order holds for one QoS: a repeat with QoS 1 comes, and is retained, behind what was taken with QoS 2 since [MQTT-4.6.0-6]', async () => {
  const { server, publisher } = await readerAndPublisher();
  publisher.send(publishPacket('t', 'one', 1, true), qos2Packet('t', 'two', 2, true));
  server.proposals.commit();
  publisher.dropConnection();
  await turn();
  const again = back(server, 'publisher');
  again.send(publishPacket('t', 'one', 1, true), qos2Packet('t', 'two', 2, true));
  server.proposals.commit();
  const late = back(server, 'late');
  late.send(subscribePacket(1, '#'));
  server.proposals.commit();
  expect(late.packets().slice(2)).toEqual(['t=one q1 #1 r']);
});

test('while this server holds back nothing is assigned, and the messages go out when it may go on', async () => {
  const { server, reader, publisher } = await readerAndPublisher();
  publisher.send(qos2Packet('t', 'm', 1));
  const drained = server.connections.drain();
  server.proposals.commit();
  await drained;
  expect([publisher.packets(), reader.packets(), server.proposals.ops]).toEqual([['50020001'], [], []]);
  server.connections.undrain();
  server.proposals.commit();
  expect(reader.packets()).toEqual(['t=m q2 #1']);
});

test('a session that began anew while nobody was attached is sent from its beginning', async () => {
  const { server, reader, publisher } = await readerAndPublisher();
  publisher.send(qos2Packet('t', 'a', 1), qos2Packet('t', 'b', 2));
  server.proposals.commit();
  reader.dropConnection();
  await turn();
  // Both leave before their CONNECTs are committed. The session ends, and another starts.
  for (const isDurable of [false, true]) {
    const hasty = server.client();
    hasty.send(connectPacket('reader', { isDurable }));
    hasty.dropConnection();
    await turn();
  }
  server.proposals.commit();
  const again = back(server, 'reader');
  again.send(subscribePacket(2, '#', 2));
  publisher.send(qos2Packet('t', 'c', 3));
  server.proposals.commit();
  expect(again.packets()).toEqual(['20020100', '9003000202', 't=c q2 #1']);
});
