/**
 * Generates a STOMP conversation from a seed, and has it with one broker. It has several connections after one another, which
 * send, subscribe, relay and acknowledge. A last message marks the end of each delivery, and a long job lasts for two heart-beats, so nothing
 * waits for a time.
 */
import { createHash } from 'node:crypto';
import { SimRandom } from '../../../src/verify/simulator/time/sim-random.ts';
import { StompSocket, type SocketFrame } from '../processes/stomp-socket.ts';
import type { Fields } from './differences.ts';
import type { Observation } from './driver.ts';
import { sometimes } from './program.ts';

const BODIES = ['plain', 'größe: 5 €', '{"a":1}', 'two\nlines\n', ' '];
const HEADERS: Readonly<Record<string, readonly string[]>> = {
  'content-type': ['text/plain', 'application/json', 'application/octet-stream'],
  'correlation-id': ['order-1', 'a b'],
  'reply-to': ['/queue/replies', '/topic/replies.all', '/reply/x'],
  type: ['order'],
  'amq-msg-type': ['text', 'bytes'],
  'amqp-message-id': ['m-1'],
  note: ['grün', '', 'a=b;c'],
};
/** Without a line feed, which ActiveMQ passes unescaped to clients of 1.0. */
const ESCAPED = ['a\\cb', 'a\\\\b', 'C\\temp'];
/** Each broker chooses their values. */
const CHOSEN = ['message-id', 'ack', 'timestamp'];
const DUPLICATE_ID = '_AMQ_DUPL_ID';
const DUPLICATE_IDS = ['d1', 'd2', 'd3'];
const QUEUE_NAMES = ['billing', 'audit'];
const SIZES = [66_000, 300_000, 1_500_000];
const HEART_BEAT_MS = 500;
/** A relay leaves these out, because the brokers differ in them. */
const OF_DELIVERY = ['ack', 'subscription', 'redelivered', 'content-length', 'amq-msg-type'];

type Headers = Record<string, string | number>;

const shortened = (body: string): string =>
  body.length > 100 ? `${body.length} characters, ${createHash('sha1').update(body).digest('hex')}` : body;

/** Of a mark, only the hash of the duplicate ID is the same in every pair. */
const comparable = (name: string, value: string): string =>
  CHOSEN.includes(name) ? 'chosen' : name === 'lockstep-received' ? value.replace(/^.*\./, '') : value;

const observed = ({ command, headers, body, after }: SocketFrame): Fields => ({
  ...Object.fromEntries(
    Object.entries(command === 'MESSAGE' ? headers : {}).map(([name, value]) => [
      name,
      comparable(name, value),
    ]),
  ),
  ...(command === 'MESSAGE' ? { message: shortened(body) } : { command, body }),
  after,
});

/**
 * Returns each frame that it has sent or received, except for receipts. `isActiveMq`: the broker has no duplicate IDs, so the
 * conversation follows the rule of DuplicateIds.java itself. It also writes the name of a durable subscription in ActiveMQ's way.
 */
export async function stompConversation(
  seed: number,
  port: number,
  isActiveMq = false,
): Promise<Observation[]> {
  const random = new SimRandom(seed);
  const observations: Observation[] = [];
  const observe = (fields: Fields): void => void observations.push({ step: observations.length, fields });
  const [idChance, relayChance, largeChance] = [0.6, 0.4, 0.15].map((chance) => random.oneOf([0, chance]));
  const jobRound = random.chance(0.25) ? random.below(4) : -1;
  let storedIds = new Set<string>();
  const kind = random.oneOf(['queue', 'queue', 'topic', 'durable', 'named']);
  const hasClientId = kind !== 'named' || random.chance(0.5);
  const destination = `/${kind === 'queue' ? kind : 'topic'}/stomp.${seed}`;
  // ActiveMQ keeps the order only among messages that are alike in these.
  const alike = {
    persistent: kind === 'durable' || kind === 'named' ? 'true' : random.oneOf(['true', 'false']),
    priority: random.oneOf(['1', '4', '9']),
  };
  const selector = random.chance(0.3) && { selector: "colour = 'red'" };
  let count = 0;
  for (let round = 0; round < 4; round += 1) {
    const hasLongJob = round === jobRound;
    const version = random.oneOf(hasLongJob ? ['1.1', '1.2'] : ['1.0', '1.1', '1.2']);
    const client = await StompSocket.connect(port, {
      'accept-version': version,
      ...((hasClientId || isActiveMq) && { 'client-id': `stomp-${seed}` }),
      ...(hasLongJob && { 'heart-beat': `0,${HEART_BEAT_MS}` }),
    });
    /** `unseen`: headers that only this broker gets. */
    const ask = async (command: string, headers: Headers, body = '', unseen: Headers = {}): Promise<void> => {
      const shown = /ACK/.test(command) ? '' : JSON.stringify([headers, shortened(body)]);
      const receipt = String(await client.ask(command, { ...headers, ...unseen }, body));
      observe({ sent: `${command} ${version} ${shown}`, receipt });
    };
    /** `received`: the headers of the message that it passes on, which has these too. */
    const send = async (headers: Headers, body: string, received?: Fields): Promise<void> => {
      const kept = Object.entries(received ?? {}).filter(([name]) => !OF_DELIVERY.includes(name));
      const all = { ...Object.fromEntries(kept), ...headers };
      const id = all[DUPLICATE_ID];
      const origin = received === undefined ? 'new' : id === received[DUPLICATE_ID] ? 'unchanged' : 'changed';
      const key = origin === 'unchanged' ? `${id} ${received?.['n']}` : String(id);
      const isRepeat = id !== undefined && storedIds.has(key);
      storedIds.add(key);
      if (id !== undefined) observe({ duplicateId: String(id), origin, isRepeat: String(isRepeat) });
      const receipt = String((isRepeat && isActiveMq) || (await client.ask('SEND', all, body)));
      observe({
        sent: `SEND ${version} ${JSON.stringify([headers, shortened(body), received?.['n']])}`,
        receipt,
      });
    };
    const sendSome = async (): Promise<void> => {
      const inTransaction = random.chance(0.3) && { transaction: 't' };
      const idsBefore = new Set(storedIds);
      if (inTransaction) await ask('BEGIN', inTransaction);
      for (let left = random.oneOf([0, 1, 3]); left > 0; left -= 1) {
        const body = random.oneOf(BODIES).padEnd(sometimes(random, largeChance, SIZES) ?? 0, 'pump ');
        const chosen = Object.entries(HEADERS).flatMap(([name, values]) =>
          random.chance(0.3) ? [[name, random.oneOf(values)]] : [],
        );
        // ActiveMQ would pass on the length of such a text as a property.
        const hasLength = random.chance(0.5) && !chosen.some(([, value]) => value === 'text');
        await send(
          {
            ...{
              destination,
              ...alike,
              ...inTransaction,
              n: (count += 1),
              colour: random.oneOf(['red', 'blue']),
            },
            ...Object.fromEntries(chosen),
            ...(version !== '1.0' && random.chance(0.3) && { escaped: random.oneOf(ESCAPED) }),
            ...(random.chance(idChance) && { [DUPLICATE_ID]: random.oneOf(DUPLICATE_IDS) }),
            ...(hasLength && { 'content-length': Buffer.byteLength(body) }),
          },
          body,
        );
      }
      if (!inTransaction) return;
      const end = random.oneOf(['COMMIT', 'ABORT']);
      if (end === 'ABORT') storedIds = idsBefore;
      await ask(end, inTransaction);
    };
    const ack = random.oneOf(['auto', 'client', 'client-individual']);
    await sendSome();
    const subscription = `sub-${seed}-${kind === 'named' ? random.oneOf([0, 0, 1]) : 0}`;
    const queueName = kind === 'named' || kind === 'topic' ? sometimes(random, 0.65, QUEUE_NAMES) : undefined;
    const name = queueName === undefined ? subscription : `${queueName}-${seed}`;
    if (kind === 'named') observe({ subscribesAs: name, subscription, hasClientId: String(hasClientId) });
    await ask(
      'SUBSCRIBE',
      {
        ...{ id: subscription, destination, ack, ...selector },
        ...(kind === 'durable' && { 'activemq.subscriptionName': 'all' }),
        ...(kind === 'named' && { durable: 'true', 'auto-delete': 'false' }),
        ...(queueName !== undefined && { 'x-queue-name': name }),
      },
      '',
      kind === 'named' && isActiveMq ? { 'activemq.subscriptionName': name } : {},
    );
    await sendSome();
    /** Returns all frames so far. */
    const receiveAll = async (mark: string): Promise<SocketFrame[]> => {
      await ask('SEND', { destination, ...alike, colour: 'red' }, mark);
      await client.until(({ body }) => body === mark);
      return client.frames.filter(({ command }) => command !== 'RECEIPT');
    };
    const early = await receiveAll(`half ${round}`);
    // Otherwise other messages would first show as other relays.
    observe({ n: early.map(({ headers }) => headers['n'] ?? 'mark').join() });
    for (const { headers, body } of early)
      if ('n' in headers && random.chance(relayChance)) {
        const changed = random.chance(0.4) && { [DUPLICATE_ID]: random.oneOf(DUPLICATE_IDS) };
        await send({ n: (count += 1), ...changed }, body, headers);
      }
    const lastSentAt = performance.now();
    const received = await receiveAll(`end ${round}`);
    for (const frame of received) observe(observed(frame));
    if (hasLongJob) {
      // A busy machine only makes this time longer.
      const hasBeats = await client.untilHeartBeats(2);
      const isEarly = performance.now() - lastSentAt < 2 * 0.85 * HEART_BEAT_MS;
      observe({ heartBeats: !hasBeats ? 'none' : isEarly ? 'early' : 'after a silence' });
    }
    for (const { command, headers } of ack === 'auto' ? [] : received) {
      if (command !== 'MESSAGE' || !random.chance(0.5)) continue;
      const id =
        version === '1.2' ? { id: headers['ack'] } : { 'message-id': headers['message-id'], subscription };
      const inTransaction = random.chance(0.3) && { transaction: 'a' };
      if (inTransaction) await ask('BEGIN', inTransaction);
      await ask('ACK', { ...id, ...inTransaction });
      if (inTransaction) await ask('COMMIT', inTransaction);
    }
    if (random.chance(0.5)) await ask('UNSUBSCRIBE', { id: subscription });
    await ask('DISCONNECT', {});
    client.socket.destroy();
  }
  return observations;
}
