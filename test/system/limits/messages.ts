/** Rows for the size of one message in a queue. */
import { createHash } from 'node:crypto';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import rhea from 'rhea';
import { expect } from 'vitest';
import { LIMITS, SERVERS } from '../../../src/base/index.ts';
import { amqpOptions } from '../../../src/runtime/connections/jms/options.ts';
import { mqttOptions } from '../../../src/runtime/connections/mqtt/options.ts';
import {
  amqpBody,
  amqpBytes,
  bodyOf,
  OK,
  PROTOCOLS,
  publish,
  publishPacket,
  sendAmqp,
  withAmqp,
} from './clients.ts';
import type { Destinations, Row, Stored } from './life.ts';
import { DONE, type Site } from './site.ts';

export const [KIB, MIB] = [1024, 1024 * 1024] as const;
export const [PACKET_MAX, MESSAGE_MAX] = [mqttOptions.packetSizeMax.max, amqpOptions.messageSizeMax.max];
export const REJECTED = { type: 'rejected', error: null } as const;

/** A failed comparison of the bodies themselves would print them. */
export const digests = (bodies: readonly (Buffer | string)[]): string[] =>
  bodies.map((body) => `${body.length} ${createHash('sha1').update(body).digest('hex')}`);

/** Returns the argument with which `make` returns exactly this many bytes. */
export const fitting = (bytes: number, make: (size: number) => Buffer): number =>
  bytes - (make(bytes - 100).length - (bytes - 100));

export const FORWARDED_QUEUES = 'queues={ to-amqp: {}, to-mqtt: { from: [to-mqtt] }, to-http: {} }';

export function queueForwards({ remote, service }: Destinations): object {
  const both = (kind: 'amqp' | 'mqtt') =>
    SERVERS.map((name) => `${kind}://127.0.0.1:${remote.port(kind, name)}`);
  return {
    amqp: { from: '$queue/to-amqp', to: both('amqp') },
    mqtt: { from: '$queue/to-mqtt', to: both('mqtt'), topic: 'to-mqtt' },
    http: { from: '$queue/to-http', to: service.address },
  };
}

/** `atLimit`: with what a forward adds, they may be too large for the other pair. `none`: other rows try the forwards. */
type Forwarding = 'fits' | 'atLimit' | 'none';

/** The rest of the life of the messages in a queue. */
function queued(site: Site, queue: string, bodies: readonly Buffer[], forwarding: Forwarding): Stored {
  const [expected, { length }] = [digests(bodies), bodies];
  const drain = async (from: Site, name: string, isAll = true): Promise<void> => {
    const messages = await withAmqp(from, (client) => client.receive(name, length));
    expect(digests(messages.map(amqpBody)), name).toEqual(expected);
    await from.waitForLength(name, isAll ? 0 : length);
  };
  const forward = async ({ remote, service }: Destinations): Promise<void> => {
    for (const name of ['to-amqp', 'to-mqtt', 'to-http']) {
      await site.lockstep('queue copy', queue, '--to', name, '--all', '--yes');
      await site.waitForLength(name, 0);
      if (forwarding === 'atLimit' && (await site.lengthOf(`DLQ.${name}`)) > 0)
        await drain(site, `DLQ.${name}`);
      else if (name === 'to-http') expect(digests(service.taken.splice(0))).toEqual(expected);
      else await drain(remote, name);
    }
  };
  return {
    check: async () => expect(await site.lengthOf(queue)).toBe(length),
    async use(destinations) {
      expect(digests(await browse(site, queue))).toEqual(expected);
      for (const [name, { peek }] of Object.entries(PROTOCOLS))
        expect(digests(await peek(site, queue, length)), name).toEqual(expected);
      const file = join(site.pair.home, 'export');
      await rm(file, { force: true });
      await site.lockstep('queue export', queue, '--file', file);
      await site.lockstep('queue import', queue, file);
      // The imported messages take the place of the exported ones.
      await drain(site, queue, false);
      if (destinations !== null && forwarding !== 'none') await forward(destinations);
      await withAmqp(site, (client) => client.receive(queue, length, REJECTED));
      await site.waitForLength(`DLQ.${queue}`, length);
    },
    async remove() {
      expect(digests(await browse(site, `DLQ.${queue}`))).toEqual(expected);
      await site.lockstep('queue return', queue, '--yes');
      await drain(site, queue);
    },
  };
}

/** Returns the whole payloads. */
async function browse({ api }: Site, name: string): Promise<Buffer[]> {
  const payloads: Buffer[] = [];
  for (let from = 0; from !== null;) {
    const page = await api.post('/browse', { source: 'queue', name, from });
    for (const { number } of page.messages) {
      const parts: Buffer[] = [];
      for (let offset = 0; offset !== null;) {
        const part = await api.post('/payload', { source: 'queue', name, number, offset });
        parts.push(Buffer.from(part.payload, 'base64'));
        offset = part.next;
      }
      payloads.push(Buffer.concat(parts));
    }
    from = page.next;
  }
  return payloads;
}

/** `send`: returns the bodies that the queue has accepted. */
function messageRow(
  queue: string,
  limits: readonly string[],
  send: (site: Site, queue: string) => Promise<readonly Buffer[]>,
  forwarding: Forwarding = 'atLimit',
): Row {
  const store = async (site: Site): Promise<Stored> => {
    await site.createQueue(queue, { directDelivery: true });
    return queued(site, queue, await send(site, queue), forwarding);
  };
  return { name: queue, limits, store };
}

export const LARGEST_AMQP = messageRow(
  'largest-amqp',
  ['amqp.messageSizeMax', 'AMQP message'],
  async (site, queue) => {
    const body = bodyOf(fitting(MESSAGE_MAX, (size) => amqpBytes(Buffer.alloc(size))));
    expect(await PROTOCOLS.AMQP.send(site, queue, Buffer.alloc(body.length + 1))).toMatch(
      'message-size-exceeded',
    );
    expect(await PROTOCOLS.AMQP.send(site, queue, body)).toBe(OK);
    return [body];
  },
);

const LARGEST_MQTT = messageRow(
  'largest-mqtt',
  ['mqtt.packetSizeMax', 'packet size'],
  async (site, queue) => {
    const body = bodyOf(fitting(PACKET_MAX, (size) => publishPacket(`$queue/${queue}`, Buffer.alloc(size))));
    expect(await PROTOCOLS.MQTT.send(site, queue, Buffer.alloc(body.length + 1))).toMatch(/0x95|closed/);
    expect(await PROTOCOLS.MQTT.send(site, queue, body)).toBe(OK);
    return [body];
  },
);

const STOMP_HEAD = `SEND\ndestination:/queue/largest-STOMP\npersistent:true\ncontent-length:${MESSAGE_MAX}\nreceipt:1\n\n`;

/**
 * The limit applies to the frame and to the stored form. The refusal says by how much the larger one exceeds it.
 * `idSpread`: the ID that the server gives the next message may be this much shorter, because it has a random number.
 */
const largestConverted = (protocol: 'OpenWire' | 'STOMP', headBytes: number, idSpread = 0): Row =>
  messageRow(
    `largest-${protocol}`,
    ['amqp.messageSizeMax'],
    async (site, queue) => {
      for (let body = bodyOf(MESSAGE_MAX - headBytes); ;) {
        const answer = await PROTOCOLS[protocol].send(site, queue, body);
        if (answer === OK) {
          expect(await PROTOCOLS[protocol].send(site, queue, bodyOf(body.length + idSpread + 1))).toMatch(
            'amqp.messageSizeMax',
          );
          return [body];
        }
        expect(answer).toMatch(/has \d+ bytes/);
        body = body.subarray(Number(/has (\d+) bytes/.exec(answer)?.[1]) - MESSAGE_MAX);
      }
    },
    'none',
  );

/** The user properties fill nearly all of the largest packet. JSON needs six bytes for each of their characters. */
const MOST_PROPERTIES = messageRow(
  'most-properties',
  ['userPropertiesPerMessage', 'user properties of an MQTT message'],
  async (site, queue) => {
    const [count, body] = [LIMITS.userPropertiesPerMessage, bodyOf(20)];
    const value = '\u0001'.repeat(Math.floor(PACKET_MAX / count) - 6);
    const one = Buffer.from(`\x26\0\x01a\0${String.fromCharCode(value.length)}${value}`, 'latin1');
    const topic = Buffer.from(`$queue/${queue}`);
    const length = (n: number) => Buffer.of(n | 128, (n >> 7) | 128, (n >> 14) | 128, n >> 21);
    // The library needs far too long for this packet.
    const packetOf = (properties: Buffer): Buffer => {
      const rest = [
        Buffer.of(0, topic.length),
        topic,
        Buffer.of(0, 1),
        length(properties.length),
        properties,
        body,
      ];
      return Buffer.concat([
        Buffer.of(0x32),
        length(rest.reduce((sum, part) => sum + part.length, 0)),
        ...rest,
      ]);
    };
    expect(await publish(site, packetOf(Buffer.alloc((count + 1) * one.length, one)))).toBe('0x95');
    expect(await publish(site, packetOf(Buffer.alloc(count * one.length, one)))).toBe(OK);
    return [body];
  },
  // An MQTT forward adds properties, so the other pair would close the connection at each attempt.
  'none',
);

const LARGEST_FROM_OPERATOR = messageRow(
  'largest-from-operator',
  ['user properties of a test message'],
  async (site, queue) => {
    const user = Array.from({ length: 1_000 }, (_, n) => ({ name: `p${n}`, value: 'v' }));
    const userProperties = Object.fromEntries(user.map(({ name, value }) => [name, value]));
    const topic = `$queue/${queue}`;
    const packetOf = (size: number) =>
      publishPacket(topic, Buffer.alloc(size), { properties: { userProperties } });
    const body = bodyOf(fitting(PACKET_MAX, packetOf));
    const send = (payload: Buffer) =>
      site.api.post('/publish', { topic, payload: payload.toString('base64'), properties: { user } });
    expect(await send(Buffer.alloc(body.length + 1))).toMatchObject({ kind: 'refused' });
    expect(await send(body)).toMatchObject(DONE);
    return [body];
  },
  'none',
);

const LARGEST_HEAD = messageRow(
  'largest-head',
  ['messageHeadBytes', 'messageIdLength', 'annotations and properties of an AMQP message'],
  async (site, queue) => {
    const [body, id] = [bodyOf(300), 'é'.repeat(LIMITS.messageIdLength)];
    const messageOf = (size: number, group_id = id, _AMQ_DUPL_ID = id): Buffer =>
      amqpBytes(body, { group_id, application_properties: { _AMQ_DUPL_ID, long: 'p'.repeat(size) } });
    // The body's section has a head of 8 bytes.
    const size = fitting(LIMITS.messageHeadBytes + 8 + body.length, messageOf);
    for (const message of [messageOf(size + 1), messageOf(1, `${id}x`), messageOf(1, id, `${id}x`)])
      expect(await sendAmqp(site, queue, [message])).toMatch('the limit is');
    expect(await sendAmqp(site, queue, [messageOf(size)])).toBe(OK);
    return [body];
  },
);

/** The other protocols have fields with a length of 16 bits for these. */
const LONGEST_FIELDS = messageRow(
  'longest-fields',
  ['messageHeadBytes'],
  async (site, queue) => {
    const long = 'x'.repeat(LIMITS.messageHeadBytes - KIB);
    const names = [
      'message_id',
      'correlation_id',
      'subject',
      'to',
      'reply_to',
      'reply_to_group_id',
      'content_type',
      'content_encoding',
    ];
    const all = [
      ...names.map((name) => ({ [name]: long })),
      ...[long, long.slice(-0xffff)].map((name) => ({ reply_to: `topic://${name}` })),
      ...[long, '€'.repeat(0xffff), ':'.repeat(long.length)].map((text) => ({ correlation_id: text })),
      { user_id: Buffer.from(long) },
      { application_properties: { [long]: 'value' } },
      {
        application_properties: Object.fromEntries(
          Array.from({ length: 30_000 }, (_, n) => [n.toString(36), true]),
        ),
      },
      { message_annotations: { 'x-opt-long': long } },
      { message_annotations: { 'x-opt-original-destination': long } },
    ];
    const bodies = all.map(() => bodyOf(20));
    expect(
      await sendAmqp(
        site,
        queue,
        all.map((fields, n) => amqpBytes(bodies[n], fields)),
      ),
    ).toBe(OK);
    return bodies;
  },
  'fits',
);

const LONGEST_NAME: Row = {
  ...messageRow(
    '€'.repeat(LIMITS.queueNameLength),
    ['queueNameLength'],
    async (site, queue) => {
      const body = bodyOf(20);
      expect(await PROTOCOLS.AMQP.send(site, `${queue}x`, body)).toMatch(String(LIMITS.queueNameLength));
      expect(await PROTOCOLS.AMQP.send(site, queue, body)).toBe(OK);
      return [body];
    },
    'fits',
  ),
  name: 'the longest name of a queue',
};

/** Sizes at which the code or a library takes another path. */
const THRESHOLDS = {
  'a small read of a socket, a stored key': KIB,
  'pages of its own in LMDB; the packet that is cached; a browsed payload': 4 * KIB,
  'a page of a queue; a write that is copied': 16 * KIB,
  "the backchannel's first window": 32 * KIB,
  'a body with a key of its own; direct delivery; a length of 16 bits; a blocking write': 64 * KIB,
  'a part on the backchannel': 256 * KIB,
  'base64 in an export': 384 * KIB,
  'a frame of entries; a chunk of a full synchronisation': 512 * KIB,
  'the smallest journal segment; an AMQP frame; a chunk of a backup': MIB,
  "a step of the store check; a part of a browsed payload; four bytes for MQTT's length": 2 * MIB,
  'a full journal entry': 4 * MIB,
  'a value that LMDB returns without a copy; unstored bytes of the standby': 16 * MIB,
  'the cache of entries; the largest message, with space for what a forward adds': 32 * MIB - KIB,
};

/** Heads and keys add to a body, so each threshold lies among the sizes just below it. */
const aroundThresholds = (
  queue: string,
  isChosen: (bytes: number) => boolean,
  below: readonly number[],
): Row =>
  messageRow(
    queue,
    ['recently used pages of queues', 'other recently used bodies'],
    async (site) => {
      const sizes = Object.values(THRESHOLDS).filter(isChosen);
      const bodies = sizes.flatMap((size) => below.map((less) => bodyOf(size - less)));
      const protocols = Object.values(PROTOCOLS);
      for (const [n, body] of bodies.entries())
        expect(await protocols[n % protocols.length].send(site, queue, body)).toBe(OK);
      return bodies;
    },
    'fits',
  );

export const SMALL_THRESHOLDS = aroundThresholds(
  'small-thresholds',
  (bytes) => bytes <= MIB,
  [300, 40, 1, 0, -1],
);

/** The other protocols get it converted, or in AMQP's encoding. */
const LARGEST_LIST: Row = {
  name: 'a list of the largest size',
  limits: ['an AMQP map or list as JSON for MQTT'],
  async store(site) {
    const [count, queue] = [MESSAGE_MAX - 12, 'largest-list'];
    const message = Buffer.alloc(MESSAGE_MAX, 0x40);
    message.set([0, 0x53, 0x77, 0xd0]);
    message.writeUInt32BE(count + 4, 4);
    message.writeUInt32BE(count, 8);
    const json = rhea.message.encode({ body: ['\u0001'.repeat(4 * MIB - 100)] });
    await site.createQueue(queue);
    expect(await sendAmqp(site, queue, [message, json])).toBe(OK);
    return {
      check: async () => expect(await site.lengthOf(queue)).toBe(2),
      async use() {
        for (const name of ['MQTT', 'OpenWire', 'STOMP'] as const)
          expect((await PROTOCOLS[name].peek(site, queue, 2)).length, name).toBe(2);
      },
      async remove() {
        const [first] = await withAmqp(site, (client) => client.receive(queue, 2));
        expect(first?.subarray(-message.length).equals(message)).toBe(true);
      },
    };
  },
};

export const MESSAGE_ROWS = [
  LARGEST_AMQP,
  LARGEST_MQTT,
  largestConverted('OpenWire', 0),
  largestConverted('STOMP', STOMP_HEAD.length, 4),
  LARGEST_FROM_OPERATOR,
  LARGEST_LIST,
  SMALL_THRESHOLDS,
  aroundThresholds('large-thresholds', (bytes) => bytes > MIB, [0]),
];

export const PROPERTY_ROWS = [LARGEST_HEAD, LONGEST_FIELDS, LONGEST_NAME, MOST_PROPERTIES];
