/** Fills a pair with many queues, sessions and messages. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ServerName } from '../../src/base/index.ts';
import type { DeclarationLists } from '../../src/reports/index.ts';
import { withAmqpLoad } from './amqp-sockets.ts';
import { addListener, startedPair } from './brokers.ts';
import { subscribed } from './mqtt-load.ts';
import { stompUntil } from './round-trips.ts';
import type { Session } from './session.ts';

const CONNECTIONS = 200;
/** The first check of the store would begin after five minutes, and count towards the points that it meets. */
const SETTINGS = ['autoQueues.countMax=100000', 'store.checkInterval=0'];
const LISTENERS = ['amqp', 'openwire', 'stomp'] as const;

type Listener = (typeof LISTENERS)[number];
export type LargePair = Awaited<ReturnType<typeof startedPair>> &
  Readonly<{
    portOf: (listener: Listener | 'mqtt') => number;
    /** Sends as many messages as the long queue has. */
    send: (queue: string) => Promise<unknown>;
  }>;

const count = (session: Session, name: string): number => session.either(session.number(name), 10);

export async function largePair(session: Session, sets: readonly string[]): Promise<LargePair> {
  const ports = new Map<string, (name: ServerName) => number>();
  const started = await startedPair(session, [...SETTINGS, ...sets], async (pair) => {
    for (const listener of LISTENERS) ports.set(listener, await addListener(pair, listener));
  });
  const { pair, active } = started;
  const portOf = (listener: string): number => ports.get(listener)?.(active) ?? pair.ports[active].mqtt;
  session.progress('filling the pair');
  const sends = Array.from(
    { length: count(session, 'queues') },
    (_, n) => `SEND\ndestination:/queue/small.${n}\npersistent:true\n\nnumber ${n}.\0`,
  );
  await stompUntil(portOf('stomp'), `${sends.join('')}DISCONNECT\nreceipt:last\n\n\0`, 'receipt-id:last');
  const sessions = count(session, 'sessions');
  let made = 0;
  const makeSessions = async (): Promise<void> => {
    while (made < sessions) await subscribed(portOf('mqtt'), `device-${++made}`, `devices/${made}/in`);
  };
  await Promise.all(Array.from({ length: CONNECTIONS }, makeSessions));
  const shape = { producers: 4, window: 500, payload: 256, batch: null, backlog: count(session, 'messages') };
  const send: LargePair['send'] = (queue) =>
    withAmqpLoad(
      portOf('amqp'),
      shape,
      () => `queue://${queue}`,
      ({ counts }, waitUntil) => waitUntil(() => counts.accepted === shape.backlog),
    );
  await send('long');
  return { ...started, portOf, send };
}

/** Writes a file for `lockstep exchange add`: the exchange `sites`, with ten bindings for each small queue. */
export function declarationsFile(session: Session, { pair }: LargePair): string {
  const [file, queues] = [join(pair.home, 'exchanges.json'), count(session, 'queues')];
  const terms = { isDurable: true, isAutoDelete: false, isInternal: false, alternate: null, arguments: [] };
  const lists: DeclarationLists = {
    exchanges: [{ name: 'sites', type: 'topic', ...terms }],
    queues: [],
    bindings: Array.from({ length: 10 * queues }, (_, n) => ({
      source: 'sites',
      target: { kind: 'queue', name: `small.${n % queues}` },
      key: `site${n}.*.#`,
      arguments: [],
    })),
  };
  writeFileSync(file, JSON.stringify(lists));
  return file;
}
