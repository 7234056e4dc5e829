/** The exchanges and queues of the AMQP 0-9-1 program, and where each of its messages must be. */
import { amqp, type AmqpValue } from '../../../core/amqp/index.ts';
import { tableOf, type MethodDraft } from '../../../core/amqp091/index.ts';

/** A message in `work` is rejected to `retry`, and expires back. So both count as one place. */
export const PLACES = {
  all: ['routed.all'],
  copy: ['routed.copy'],
  red: ['routed.red'],
  work: ['routed.work', 'routed.retry'],
  /** Its messages expire to an exchange that does not exist. */
  lost: ['routed.lost', 'DLQ.routed.lost'],
} as const;

export type Place = keyof typeof PLACES;

const queue = (name: string, terms: Record<string, AmqpValue> = {}): MethodDraft => ({
  name: 'queue.declare',
  queue: name,
  isDurable: true,
  arguments: tableOf(Object.entries(terms)),
});
const bind = (
  name: string,
  exchange: string,
  key: string,
  terms: Record<string, AmqpValue> = {},
): MethodDraft => ({
  name: 'queue.bind',
  queue: name,
  exchange,
  key,
  arguments: tableOf(Object.entries(terms)),
});
const to = (key: string) => ({ 'x-dead-letter-exchange': '', 'x-dead-letter-routing-key': key });

/** The program declares all of this on each connection. */
export const DECLARATIONS: readonly MethodDraft[] = [
  { name: 'exchange.declare', exchange: 'events', type: 'topic' },
  { name: 'exchange.declare', exchange: 'copies', type: 'fanout' },
  {
    name: 'exchange.declare',
    exchange: 'colours',
    type: 'headers',
    arguments: tableOf([['alternate-exchange', 'copies']]),
  },
  { name: 'exchange.bind', source: 'events', destination: 'copies', key: 'a.#' },
  { name: 'exchange.bind', source: 'events', destination: 'colours', key: '*.b' },
  queue('routed.all', { 'x-max-priority': amqp.int(5) }),
  queue('routed.copy', { 'x-queue-type': 'quorum', 'x-delivery-limit': amqp.int(-1) }),
  queue('routed.red'),
  queue('routed.work', to('routed.retry')),
  queue('routed.retry', {
    ...to('routed.work'),
    'x-message-ttl': amqp.int(150),
    'x-expires': amqp.int(3_600_000),
  }),
  queue('routed.lost', { 'x-dead-letter-exchange': 'missing', 'x-message-ttl': amqp.int(50) }),
  {
    name: 'queue.declare',
    queue: '',
    isExclusive: true,
    arguments: tableOf([['x-max-length', amqp.int(2)]]),
  },
  bind('', 'copies', 'own'),
  bind('routed.all', 'events', '*.#'),
  bind('routed.copy', 'copies', ''),
  bind('routed.red', 'colours', '', { colour: 'red' }),
  bind('routed.work', 'events', '#.z'),
  bind('routed.lost', 'events', 'lost'),
];

/** The routing key and the header `colour` of each kind of message, with its places. */
export const KINDS: readonly Readonly<{ key: string; colour: string; places: readonly Place[] }>[] = [
  { key: '', colour: 'red', places: [] },
  { key: 'x', colour: 'red', places: ['all'] },
  { key: 'a', colour: 'red', places: ['all', 'copy'] },
  { key: 'a.b', colour: 'red', places: ['all', 'copy', 'red'] },
  { key: 'x.b', colour: 'red', places: ['all', 'red'] },
  { key: 'x.b', colour: 'blue', places: ['all', 'copy'] },
  { key: 'z', colour: 'blue', places: ['all', 'work'] },
  { key: 'a.b.z', colour: 'blue', places: ['all', 'copy', 'work'] },
];

/** Nobody consumes from `lost`, so few messages go there. */
export const LOST_KIND = { key: 'lost', colour: 'red', places: ['all', 'lost'] } as const;

/** `isStored`: it was confirmed or delivered. `owed`: the places from which the program has not acknowledged it. */
export type RoutedMessage = {
  readonly places: readonly Place[];
  readonly owed: Set<Place>;
  isStored: boolean;
};

export class RoutingModel {
  /** By their IDs. */
  readonly messages = new Map<string, RoutedMessage>();
  /** Those that may still be in a queue. */
  readonly open = new Map<string, RoutedMessage>();
  readonly counts = { 'routed messages': 0, 'dead letters through exchanges': 0 };

  /** Returns the ID of a new message. */
  add(places: readonly Place[]): string {
    const [id, message] = [
      `routed-${this.messages.size}`,
      { places, owed: new Set(places), isStored: false },
    ];
    this.messages.set(id, message);
    this.open.set(id, message);
    return id;
  }

  /** The number of stored messages that the program has yet to acknowledge. */
  get unfinished(): number {
    return [...this.open.values()].filter(
      ({ isStored, owed }) => isStored && [...owed].some((place) => place !== 'lost'),
    ).length;
  }
}
