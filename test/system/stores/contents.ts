/** The contents of the archived stores, and how to create them. */
import { pbkdf2Sync } from 'node:crypto';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import mqtt, { type IClientOptions, type IPublishPacket, type MqttClient } from 'mqtt';
import type { ServerName } from '../../../src/base/index.ts';
import type { StoreFormats } from '../../../src/core/pair/index.ts';
import { connected } from '../../support/clients/mqtt-js.ts';
import type { PairUnderTest } from '../../support/processes/pair.ts';

export const WAITING = Array.from({ length: 25 }, (_, n) => `order ${n + 1}`);
export const JOBS = Array.from({ length: 12 }, (_, n) => `job ${n + 1}`);
export const USER = { username: 'plant', password: 'a password of the plant' };
/** A user whose password was hashed by Mosquitto. */
export const ADOPTED = { username: 'press', password: 'a password of the press' };
export const RETAINED = {
  topic: 'state/press',
  payload: 'running',
  properties: {
    contentType: 'text/plain',
    responseTopic: 'state/answers',
    correlationData: Buffer.from([1, 2, 3]),
    userProperties: { line: '7' },
  },
} as const;
export const WILL = {
  topic: 'wills/lamp',
  payload: Buffer.from('lamp is gone'),
  qos: 1,
  retain: false,
} as const;
/** Rules as shown by `lockstep rule list`. */
export const RULES = ['allow * both #', 'deny plant publish forbidden/#'] as const;

/** The smallest possible files for the journals. */
export const SETTINGS = ['journal.segmentSize=1MiB', 'journal.retain=1MiB'];

/** A declared queue. */
export const QUEUE = {
  setting: 'queues={ prints: { from: [press/+/prints] } }',
  rule: 'allow * both $queue/#',
  address: '$queue/prints',
  topic: 'press/7/prints',
  gets: Array.from({ length: 8 }, (_, n) => `print ${n + 1}`),
  /** Refused by a reader, so it is now a dead letter. */
  refused: 'a print without paper',
  refusedAddress: '$queue/DLQ.prints',
} as const;

/** A queue that an operator has created and purged. */
export const MANAGED = {
  name: 'labels',
  address: '$queue/labels',
  refusedAddress: '$queue/DLQ.labels',
  /** The first one has failed once, and becomes a dead letter with the next failure. */
  gets: ['label 1', 'label 2', 'label 3'],
} as const;

/** A forward whose destination was down, so its messages are still queued. */
export const FORWARD = {
  setting: (port: number): string => `forwards={ office: { from: meter/#, to: "mqtt://127.0.0.1:${port}" } }`,
  topic: 'meter/7',
  gets: Array.from({ length: 15 }, (_, n) => `reading ${n + 1}`),
} as const;

/** A forward from a queue, whose destination was down too. Its setting follows that of `FORWARD`. */
export const QUEUE_FORWARD = {
  setting: (port: number): string =>
    `forwards.depot={ from: $queue/returns, to: "amqp://127.0.0.1:${port}" }`,
  name: 'returns',
  address: '$queue/returns',
  gets: Array.from({ length: 6 }, (_, n) => `return ${n + 1}`),
} as const;

/** Source: MQTT 5.0 §3.4.2.1. */
const UNSPECIFIED_ERROR = 0x80;

export async function clientOf(
  pair: PairUnderTest,
  name: ServerName,
  clientId: string,
  options: IClientOptions = {},
): Promise<MqttClient> {
  const client = newClient(pair, name, clientId, options);
  client.connect();
  await connected(client);
  return client;
}

/** Not connected yet, so that the test can add its listener before the first message. */
export function newClient(
  pair: PairUnderTest,
  name: ServerName,
  clientId: string,
  options: IClientOptions = {},
): MqttClient {
  return mqtt.connect(`mqtt://127.0.0.1:${pair.ports[name].mqtt}`, {
    manualConnect: true,
    clientId,
    protocolVersion: 5,
    clean: false,
    properties: { sessionExpiryInterval: 0xffff_ffff },
    reconnectPeriod: 0,
    ...USER,
    ...options,
  });
}

/** The sessions with queued messages, and those messages in order. */
export const ABSENT = [
  { clientId: 'reader-1', filter: 'orders/#', qos: 1, gets: WAITING },
  { clientId: 'reader-2', filter: 'orders/#', qos: 2, gets: WAITING },
  { clientId: 'worker-1', filter: '$share/workers/jobs/#', qos: 1, gets: JOBS },
  { clientId: 'worker-2', filter: '$share/workers/jobs/#', qos: 1, gets: [] },
  { clientId: 'heir', filter: 'wills/#', qos: 1, gets: ['lamp is gone'] },
] as const;

/** `name`: the active server. Resolves when everything is acknowledged. */
export async function fill(pair: PairUnderTest, name: ServerName): Promise<void> {
  const order = async (command: string, words: readonly string[], typed = ''): Promise<void> => {
    const { code, output } = await pair.run(command, name, words, typed);
    if (code !== 0) throw new Error(`${command}: ${output}`);
  };
  await order('user add', [USER.username, '--password-stdin'], `${USER.password}\n`);
  for (const rule of RULES) await order('rule add', rule.split(' '));
  const salt = Buffer.from('a salt of 12');
  const hash = pbkdf2Sync(ADOPTED.password, salt, 101, 64, 'sha512');
  const file = join(pair.home, 'access.yaml');
  await writeFile(
    file,
    `users:\n  ${ADOPTED.username}: $7$101$${salt.toString('base64')}$${hash.toString('base64')}\n`,
  );
  await order('access add', [file]);
  for (const { clientId, filter, qos } of ABSENT) {
    const client = await clientOf(pair, name, clientId);
    await client.subscribeAsync(filter, { qos });
    await client.endAsync();
  }
  const publisher = await clientOf(pair, name, 'publisher');
  for (const payload of WAITING) await publisher.publishAsync('orders/new', payload, { qos: 2 });
  for (const payload of JOBS) await publisher.publishAsync('jobs/new', payload, { qos: 1 });
  await order('rule add', QUEUE.rule.split(' '));
  await fillQueue(publisher);
  await order('queue create --on', [MANAGED.name, '--failures-max', '2', '--yes']);
  await publisher.publishAsync(MANAGED.address, 'a label that is purged', { qos: 1 });
  await order('queue purge --on', [MANAGED.name, '--yes']);
  for (const payload of MANAGED.gets) await publisher.publishAsync(MANAGED.address, payload, { qos: 1 });
  await failOnce(pair, name);
  // Gives the server time to notice the lost reader.
  await order('queue list --on', []);
  await order('queue create --on', [QUEUE_FORWARD.name, '--yes']);
  for (const payload of QUEUE_FORWARD.gets)
    await publisher.publishAsync(QUEUE_FORWARD.address, payload, { qos: 1 });
  for (const payload of FORWARD.gets) await publisher.publishAsync(FORWARD.topic, payload, { qos: 1 });
  const { topic, payload, properties } = RETAINED;
  await publisher.publishAsync(topic, payload, { qos: 1, retain: true, properties });
  await publisher.endAsync();
  // The next active server waits one and a half times as long for this client, and then publishes its will.
  await clientOf(pair, name, 'lamp', { will: WILL, keepalive: 10 });
}

/** Returns the formats that the server's store uses. */
export async function formatsOf(pair: PairUnderTest, name: ServerName): Promise<StoreFormats> {
  const store = pair.storePath(name);
  const directory = join(store, (await readFile(join(store, 'current'), 'utf8')).trim());
  const version = JSON.parse(await readFile(join(directory, 'version.json'), 'utf8')) as {
    uses: StoreFormats;
  };
  return version.uses;
}

/** Adds the messages of `QUEUE`. The first one is refused by its reader. */
async function fillQueue(publisher: MqttClient): Promise<void> {
  const refused = new Promise<void>((resolve) => {
    publisher.options.customHandleAcks = (_topic, _message, _packet, done) => {
      done(UNSPECIFIED_ERROR);
      resolve();
    };
  });
  await publisher.subscribeAsync(QUEUE.address, { qos: 1 });
  await publisher.publishAsync(QUEUE.topic, QUEUE.refused, { qos: 1 });
  await refused;
  await publisher.unsubscribeAsync(QUEUE.address);
  for (const payload of QUEUE.gets) await publisher.publishAsync(QUEUE.topic, payload, { qos: 1 });
}

/** Lets a reader lose its connection while it has the oldest message. Returns that message. */
export async function failOnce(
  pair: PairUnderTest,
  name: ServerName,
  address: string = MANAGED.address,
): Promise<string> {
  const reader = await clientOf(pair, name, 'labeller', { clean: true, properties: { receiveMaximum: 1 } });
  const got = new Promise<string>((resolve) => {
    reader.options.customHandleAcks = (_topic, payload) => resolve(String(payload));
  });
  reader.subscribe(address, { qos: 1 });
  const payload = await got;
  reader.stream.destroy();
  await reader.endAsync(true);
  return payload;
}

/** Returns the messages for a client until there are `count`. */
export function messages(client: MqttClient, count: number): Promise<IPublishPacket[]> {
  const got: IPublishPacket[] = [];
  return new Promise((resolve) => {
    client.on('message', (_topic, _payload, packet) => {
      got.push(packet);
      if (got.length === count) resolve(got);
    });
  });
}
