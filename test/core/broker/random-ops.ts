/** Random operations with few clients and topics, so that they affect each other. */
import * as fc from 'fast-check';
import { routedAddress, type Arguments } from '../../../src/base/index.ts';
import {
  EXCHANGE_TYPES,
  NEVER_EXPIRES,
  NO_PROPERTIES,
  type Broker,
  type Op,
  type Qos,
  type Subscription,
} from '../../../src/core/broker/index.ts';
import type { QueueTerms } from '../../../src/core/broker/operations/queue-terms.ts';
import { accessOp } from '../access/arbitraries.ts';
import { bytes } from '../../support/memory/broker-harness.ts';

const optional = <T>(value: fc.Arbitrary<T>): fc.Arbitrary<T | undefined> =>
  fc.option(value, { nil: undefined, freq: 2 });

export const clientId = fc.constantFrom('a', 'b', 'c', 'ü'.repeat(300));
/** A client, or the server that reads the declared queue `f`. */
const reader = fc.constantFrom('a', 'b', 'c', 'ü'.repeat(300), '\u0000f');
const address = fc.constantFrom('x', 'x/y', 'z', '$s', '$queue/q');
const exchange = fc.constantFrom('e', 'h', 'amq.topic', 'amq.fanout', 'amq.default');
const key = fc.constantFrom('', 'q', 'a.b', '#', '*.b');
const routed = fc.record({ exchange, key }).map(routedAddress);
const someArguments = fc.constantFrom<Arguments>([], [['colour', '"red"']], [['x-match', '"any"']]);
const filter = fc.constantFrom('x', 'x/#', '+/y', '#', '$s', '$queue/q');
const qos = fc.constantFrom<Qos>(0, 1, 2);
const packetId = fc.constantFrom(1, 2, 65_535);
const payload = fc.constantFrom('', 'm', 'a longer one').map(bytes);
const properties = fc.constantFrom(NO_PROPERTIES, bytes('\u0001\u0001'));
const seconds = fc.constantFrom(0, 1, 60, NEVER_EXPIRES);
/** Few values, so that the time in `endSession` can match the time at which the client disconnected. */
const at = fc.nat(3);
const content = {
  /** Only the operation `send` has it. */
  hasTrustedOrigin: fc.constant(undefined),
  address,
  payload,
  qos,
  isRetained: fc.boolean(),
  properties,
  expiresAt: fc.option(at),
  arrivedAt: fc.option(at, { nil: undefined }),
  header: optional(
    fc.record({
      format: fc.constant('amqp'),
      isDurable: fc.boolean(),
      priority: fc.constantFrom(0, 4, 9, 255),
      deliverAt: fc.option(at),
      groupId: fc.constantFrom(null, 'north'),
    }),
  ),
};
const will = fc.option(
  fc.record({
    address,
    payload,
    qos,
    isRetained: fc.boolean(),
    properties,
    failoverDelayMs: fc.nat(90_000_000),
    delaySeconds: seconds,
    expirySeconds: fc.option(seconds),
  }),
);
const group = fc.constantFrom(null, null, 'g', 'h');
const subscription: fc.Arbitrary<Subscription> = fc.record({
  filter,
  group,
  qos,
  isNoLocal: fc.boolean(),
  isRetainAsPublished: fc.boolean(),
  retainHandling: fc.constantFrom('send', 'sendIfNew', 'keepBack'),
  id: fc.constantFrom(0, 1, 268_435_455),
});
const user = fc.constantFrom(null, 'ann');

/** Identifies a group if the operation at this place has created one. */
const place = fc.record({ seq: fc.nat(12), index: fc.nat(2) });
const numbers = fc.array(fc.nat(6), { maxLength: 4 });

const name = fc.constantFrom('q', 'f', 'DLQ.q');
const settings = fc.record({
  readers: fc.constantFrom('clients', 'server'),
  filters: fc.constantFrom([], ['x/#'], ['x', '#']),
  qos: fc.constantFrom(1, 2),
  bounds: fc.record({
    messages: fc.constantFrom(2, 5, 1000),
    bytes: fc.constantFrom(5, 1e9),
    whenFull: fc.constantFrom('dropOldest', 'refuse', 'dropNewest'),
  }),
  failuresMax: fc.nat(2),
});

const flag = fc.constantFrom(undefined, undefined, true);
const container = fc.constantFrom('one', 'two');

/** Has a generator for each field, also for an optional one. */
type Fields<T> = { [Field in Exclude<keyof T, 'type' | 'onUnrouted'>]: fc.Arbitrary<T[Field]> };

const TERMS: Fields<QueueTerms> = {
  owner: optional(fc.record({ container, user })),
  subscription: optional(fc.record({ name, isGlobal: fc.boolean() })),
  selector: optional(fc.constantFrom('JMSPriority > 3', 'colour IS NULL')),
  isNoLocal: flag,
  keepsExpired: flag,
  unusedSince: optional(at),
  isSuspended: flag,
  isShared: flag,
  redelivery: optional(fc.constant({ immediate: 1, delayMs: 2, multiplier: 1.5, delayMaxMs: 9 })),
  keepsOrder: flag,
  isPaused: flag,
  ownSettings: optional(fc.constant('{"failuresMax":2}')),
  isSelectorRevised: flag,
  keepsPrepared: flag,
  deadLetterQueue: optional(fc.constantFrom('f', 'dead.*')),
  declaration: optional(
    fc.record({ isDurable: fc.boolean(), isAutoDelete: fc.boolean(), arguments: someArguments }),
  ),
  hadConsumer: flag,
  deadLetterExchange: optional(fc.record({ exchange, key: fc.option(key) })),
  readyLimits: optional(fc.record({ ttlMs: fc.nat(2), messages: fc.nat(2), bytes: fc.nat(20) })),
};
const binding = fc.record({
  source: exchange,
  target: fc.oneof(
    fc.record({ kind: fc.constant('queue'), name }),
    fc.record({ kind: fc.constant('exchange'), name: exchange }),
  ),
  key,
  arguments: someArguments,
});
const routingChange = fc.oneof(
  fc.record({
    type: fc.constant('declare'),
    exchange: fc.record({
      name: exchange,
      type: fc.constantFrom(...EXCHANGE_TYPES),
      isDurable: fc.boolean(),
      isAutoDelete: fc.boolean(),
      isInternal: fc.boolean(),
      alternate: fc.option(exchange),
      arguments: someArguments,
    }),
  }),
  fc.record({ type: fc.constant('delete'), name: exchange, ifUnused: fc.boolean() }),
  { weight: 4, arbitrary: fc.record({ type: fc.constantFrom('bind', 'bind', 'unbind'), binding }) },
);
const definition = {
  name,
  settings,
  origin: fc.constantFrom(
    'profile',
    'operator',
    'operator',
    'automatic',
    'subscription',
    'temporary',
    'client',
  ),
  terms: optional(fc.record(TERMS).filter((terms) => Object.values(terms).some((one) => one !== undefined))),
};

const sender = fc.record({ container, connection: fc.nat(1), window: fc.constantFrom(1, 100) });
const submission = {
  content: fc.record({ ...content, address: fc.oneof(address, routed) }),
  duplicateId: fc.option(
    fc.record({ kind: fc.constantFrom('resend', 'explicit'), text: fc.constantFrom('1', '2') }),
  ),
};
const xid = fc.constantFrom('1:0a:01', '1:0b:');
const sessionBounds = fc.record({
  messages: fc.constantFrom(2, 5, 1000),
  bytes: fc.constantFrom(5, 1e9),
  whenFull: fc.constantFrom('dropOldest', 'refuse'),
});
const queued = { queue: place, numbers };
const why = fc.constantFrom('', 'too long');
/** An empty map of AMQP. */
const annotations = optional(fc.constant(Buffer.from([0xc1, 1, 0])));
const few = <T>(item: fc.Arbitrary<T>, minLength = 0): fc.Arbitrary<T[]> =>
  fc.array(item, { minLength, maxLength: 2 });
/** Mostly empty, because a transaction fails if it names a message that is not there. */
const rarely = <T>(item: fc.Arbitrary<T>): fc.Arbitrary<T[]> => fc.oneof(fc.constant<T[]>([]), few(item));
const ofSession = { clientId: reader, numbers: fc.array(fc.nat(12), { maxLength: 4 }) };

/** `npm run check` checks the types of this file, so it fails if an operation or one of its fields is missing. */
const GENERATORS: { [One in Op as One['type']]: readonly [weight: number, fields: Fields<One>] } = {
  publish: [6, { ...content, from: fc.option(clientId) }],
  openSession: [
    3,
    {
      clientId,
      user,
      isClean: fc.integer({ min: 0, max: 4 }).map((n) => n === 0),
      expirySeconds: seconds,
      queue: sessionBounds,
      will,
    },
  ],
  subscribe: [3, { clientId, subscriptions: few(subscription, 1) }],
  unsubscribe: [1, { clientId, filters: few(fc.record({ filter, group }), 1) }],
  recall: [
    3,
    {
      clientId,
      filter,
      through: place,
      addresses: fc.array(address, { maxLength: 3 }),
      after: fc.option(place),
    },
  ],
  settle: [3, ofSession],
  receive: [3, { clientId: reader, packetId, ...content }],
  release: [1, { clientId: reader, packetId }],
  assign: [1, { clientId: reader, through: fc.nat(12) }],
  complete: [1, ofSession],
  closeSession: [2, { clientId: reader, at, expirySeconds: fc.option(seconds) }],
  claimed: [1, { at }],
  endSession: [2, { clientId, detachedAt: at }],
  drop: [1, ofSession],
  dropRetained: [1, { addresses: few(address), at }],
  reserve: [1, { clientId, count: fc.nat(300) }],
  hand: [3, { group: place, clientId, numbers }],
  settleShared: [3, { group: place, numbers }],
  bring: [2, { group: place, ...content }],
  endShared: [1, { group: place }],
  fireWill: [1, { clientId, at }],
  publishWill: [1, { clientId, at }],
  configureSession: [1, { clientId, queue: sessionBounds }],
  dropWill: [1, { clientId }],
  access: [3, { change: accessOp }],
  adopt: [1, { change: accessOp }],
  barrier: [1, {}],
  declareQueue: [3, { name, settings, terms: fc.constant(undefined) }],
  defineQueue: [3, { ...definition, isAdopting: fc.boolean() }],
  configureQueue: [2, definition],
  pauseQueue: [1, { name, isPaused: fc.boolean() }],
  boundDeliveries: [1, { queue: place, bounds: fc.array(fc.nat(20), { minLength: 10, maxLength: 10 }) }],
  purgeQueue: [1, { queue: place }],
  markUnused: [1, { queue: place, since: fc.option(at) }],
  endIdleQueue: [1, { queue: place }],
  endQueue: [1, { name }],
  requeue: [
    2,
    {
      ...queued,
      why,
      isCounted: fc.boolean(),
      isFinal: fc.boolean(),
      at,
      annotations,
      delayMs: fc.constantFrom(undefined, 1_000),
    },
  ],
  send: [3, { name, ...content, hasTrustedOrigin: optional(fc.constant(true as const)) }],
  fail: [3, { name, numbers, why, isFinal: fc.boolean(), at }],
  submit: [4, { sender, at, ...submission }],
  rememberSend: [1, { sender, at, address, text: fc.constantFrom('1', '2') }],
  transact: [
    3,
    {
      sender,
      at,
      sends: few(fc.record(submission)),
      settles: rarely(fc.record(queued)),
      rejects: rarely(fc.record({ ...queued, why, annotations })),
    },
  ],
  xaJoin: [1, { xid }],
  xaPrepare: [
    3,
    {
      xid,
      user,
      request: fc.nat(1),
      sender,
      at,
      sends: few(fc.record(submission)),
      settles: rarely(fc.record(queued)),
      rejects: fc.constant([]),
    },
  ],
  xaResolve: [
    3,
    {
      xid,
      decision: fc.constantFrom('commit', 'rollback'),
      isHeuristic: fc.boolean(),
      sends: fc.constantFrom(0, 2, 2),
      keepsSends: fc.boolean(),
      at,
    },
  ],
  xaCommitPart: [3, { xid, isHeuristic: fc.boolean(), sends: fc.constantFrom(1, 1, 2), at }],
  changeRouting: [5, { change: routingChange }],
  trimHistories: [1, { resendIds: fc.nat(2), xaOutcomes: fc.nat(2) }],
  xaForget: [1, { xid }],
};

export const op = fc.oneof(
  ...Object.entries(GENERATORS).map(([type, [weight, fields]]) => ({
    weight,
    arbitrary: fc.record<object>({ type: fc.constant(type), ...fields }) as fc.Arbitrary<Op>, // by the table's type
  })),
);

/** Removes all declared queues. */
export const endQueues = (broker: Broker): Op[] =>
  broker.queues.all().map(({ name }) => ({ type: 'endQueue', name }));
