/**
 * Consumers come before producers. The tests count messages on a simulated server that is never idle.
 *
 * @module-tag slow
 */
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { AmqpClient, AmqpWriter, DESCRIPTOR } from '../../../src/core/amqp/index.ts';
import * as mqtt from '../../../src/verify/simulator/clients/mqtt-bytes.ts';
import { LocalClock } from '../../../src/verify/simulator/time/local-clock.ts';
import { AmqpPair } from '../../support/memory/amqp-pair.ts';

const WINDOW = 20;

type Clients = Readonly<{
  /** `onMessage` gets the function that acknowledges the message. */
  consume: (pair: AmqpPair, onMessage: (acknowledge: () => void) => void) => void;
  /** Returns a function that sends a message. */
  produce: (pair: AmqpPair, name: string, onAccepted: () => void) => () => void;
}>;

function mqttClient(pair: AmqpPair, name: string, onPacket: (packet: mqtt.SimServerPacket) => void) {
  const decoder = new mqtt.ServerPacketDecoder(5);
  const socket = pair.serving.port.connect({
    data: (bytes) => decoder.push(bytes).forEach(onPacket),
    closed: () => undefined,
  });
  socket.send(mqtt.connect(name, false, 0, null, { receiveMax: WINDOW, expirySeconds: 60 }));
  // As a real client, it answers what has arrived together with one write.
  const unsent: Buffer[] = [];
  return (bytes: Buffer): void => {
    if (unsent.push(bytes) === 1) pair.clock.after(0.5, () => socket.send(Buffer.concat(unsent.splice(0))));
  };
}

function amqpClient(pair: AmqpPair, containerId: string): AmqpClient {
  const socket = pair.serving.port.connect(
    { data: (bytes) => client.receive(bytes), closed: () => undefined },
    'amqp',
  );
  const client: AmqpClient = new AmqpClient({
    containerId,
    write: (bytes) => socket.send(Buffer.from(bytes)),
    onOutput: () => pair.clock.soon(() => client.flush()),
  });
  return client;
}

const MQTT: Clients = {
  consume(pair, onMessage) {
    const send = mqttClient(pair, 'consumer', (packet) => {
      if (packet.type === 'publish') onMessage(() => send(mqtt.puback(packet.packetId)));
    });
    send(mqtt.subscribe(1, 't', 1, 5));
  },
  produce(pair, name, onAccepted) {
    const send = mqttClient(pair, name, ({ type }) => type === 'puback' && onAccepted());
    const message = { topic: 't', payload: 'm', qos: 1, isRetained: false, isDup: false } as const;
    let packetId = 0;
    return () => send(mqtt.publish({ packetId: (packetId += 1), ...message }, 5));
  },
};

const AMQP: Clients = {
  consume(pair, onMessage) {
    const client = amqpClient(pair, 'consumer');
    const link = client.receiver('q', {
      onAttach: () => client.flow(link, WINDOW),
      onMessage: (_, id) =>
        onMessage(() => {
          client.settle(id);
          if ((id + 1) % WINDOW === 0) client.flow(link, WINDOW);
        }),
    });
  },
  produce(pair, name, onAccepted) {
    const client = amqpClient(pair, name);
    const link = client.sender('q');
    const message = new AmqpWriter().descriptor(DESCRIPTOR.amqpValue).value('m').take();
    return () => client.send(link, message, onAccepted);
  },
};

beforeEach(() => {
  Object.assign(LocalClock.prototype, { idleMs: () => 0 });
  vi.spyOn(LocalClock.prototype, 'soon').mockImplementation(function (this: LocalClock, action) {
    this.after(0.01, action);
  });
});

afterEach(() => {
  Reflect.deleteProperty(LocalClock.prototype, 'idleMs');
  vi.restoreAllMocks();
});

/** Producers with different windows send as fast as they can. Counts from the 1,500th message to the 3,500th. */
async function overload({ consume, produce }: Clients, consumerMs: number) {
  const pair = await AmqpPair.start();
  let [delivered, total] = [0, 0];
  consume(pair, (acknowledge) => {
    delivered += 1;
    if (consumerMs === 0) acknowledge();
    else pair.clock.after(consumerMs, acknowledge);
  });
  await pair.run(100);
  const producers = [50, 50, 50, 100, 100].map((window, n) => {
    const producer = { accepted: 0 };
    const send = produce(pair, `producer-${n}`, () => {
      producer.accepted += 1;
      total += 1;
      send();
    });
    for (let i = 0; i < window; i += 1) send();
    return producer;
  });
  expect(await pair.until(() => total >= 1_500, 10_000)).toBe(true);
  const from = pair.clock.now();
  delivered = total = 0;
  for (const producer of producers) producer.accepted = 0;
  expect(await pair.until(() => total >= 2_000, 10_000)).toBe(true);
  return {
    delivered,
    total,
    each: producers.map(({ accepted }) => accepted),
    rate: total / (pair.clock.now() - from),
  };
}

describe.each(Object.entries({ MQTT, AMQP }))('%s', (_, clients) => {
  test('a fast consumer with a small window keeps up, and the producers get equal parts', async () => {
    const { delivered, total, each } = await overload(clients, 0);
    expect(delivered / total).toBeGreaterThan(0.8);
    // By their windows, it would be 0.5. It ranges from 0.7 to 0.9 with the seed.
    expect(Math.min(...each) / Math.max(...each)).toBeGreaterThan(0.65);
  });

  test('a consumer that is slow by itself delays no producer', async () => {
    const [slow, stopped] = [await overload(clients, 15), await overload(clients, 60_000)];
    expect(slow.delivered).toBeGreaterThan(0);
    expect(slow.rate / stopped.rate).toBeGreaterThan(0.8);
  });
});
