/**
 * Generates a program whose observations can be compared between brokers. So it leaves out what depends on a race: a queue
 * has one consumer at a time, and gets either persistent messages or others. ComparedProgram.java performs the steps.
 */
import { SimRandom } from '../../../src/verify/simulator/time/sim-random.ts';
import {
  clientOptions,
  MODES,
  query,
  sometimes,
  type ClientOptions,
  type Mode,
  type Options,
  type Step,
} from './program.ts';

type Connection = Readonly<{ name: string; options: ClientOptions }>;
/** `closing`: its consumers that the client closes only when the transaction ends. */
type Session = {
  name: string;
  connection: Connection;
  mode: Mode;
  hasListener: boolean;
  closing: Consumer[];
};
/** `owner`: the connection of a temporary destination. `selector`: that of all consumers of a queue. */
type Place = Readonly<{
  name: string;
  isTopic: boolean;
  isTransient: boolean;
  hasPriorities: boolean;
  selector?: string | undefined;
  owner?: Connection;
}>;
type Consumer = Readonly<{ name: string; session: Session; place: Place; durable: string | undefined }>;

const TEXTS = ['plain', 'plain', 'empty', 'unicode', 'broken', 'long'];
const BODIES = ['text', 'text', 'bytes', 'map', 'stream', 'object', 'none'];
const SELECTORS = ['n % 2 = 0', "JMSType = 'order'", 'note IS NULL OR n > 6', "JMSCorrelationID LIKE 'm1%'"];
const VIRTUAL_TOPIC = 'topic://VirtualTopic.@';
const DUPLICATE_IDS = ['d1', 'd2'];
/** Around the limit of direct delivery, and above the buffers of sockets and journal entries. */
const SIZES = [64_000, 66_000, 300_000, 1_500_000];
const ACTIONS = 26;

export const comparedProgram = (seed: number): Step[] => new Generator(new SimRandom(seed)).generate();

class Generator {
  readonly #random: SimRandom;
  readonly #steps: Step[] = [];
  readonly #counts = new Map<string, number>();
  #connections: Connection[] = [];
  #sessions: Session[] = [];
  #consumers: Consumer[] = [];
  #places: Place[] = [];
  /** The queue with priorities, once it has had a consumer. ActiveMQ puts what that returns behind other messages. */
  #shuffled: Place | null = null;
  readonly #retried = new Set<Place>();
  /** By name, with the options that open them again. */
  readonly #durables = new Map<string, Readonly<{ client: string; place: Place; options: Options }>>();

  /** The chance of each of these in this program. */
  readonly #habits: Readonly<Record<'duplicateId' | 'noTimestamp' | 'noId' | 'large' | 'transient', number>>;
  /** Its connections have quick heart-beats, and one job takes longer than their timeout. */
  readonly #hasLongJob: boolean;
  /** Its connections pass FaultyNetwork.java, and it browses beside listeners. */
  readonly #hasMonitor: boolean;
  /** Only a connection without transactions gets messages by direct delivery. */
  readonly #modes: readonly Mode[];

  constructor(random: SimRandom) {
    this.#random = random;
    this.#hasMonitor = random.chance(0.3);
    this.#hasLongJob = random.chance(0.15);
    // What browsers meet differs most for messages that are not stored.
    const isUnstored = random.chance(this.#hasMonitor ? 0.8 : 0.1);
    this.#modes = isUnstored ? MODES.filter((mode) => mode !== 'transacted') : [...MODES, 'transacted'];
    this.#habits = {
      duplicateId: random.oneOf(isUnstored ? [0, 0, 0.3] : [0, 0.6, 0.6]),
      noTimestamp: random.oneOf([0, 0, 0.5, 1]),
      noId: random.oneOf([0, 0, 0.5]),
      large: random.oneOf([0, 0, 0.1]),
      transient: isUnstored ? 0.9 : 0.2,
    };
  }

  generate(): Step[] {
    const random = this.#random;
    const place = (name: string): Place => ({
      name,
      isTopic: name.startsWith('topic'),
      isTransient: !name.includes('Virtual') && random.chance(this.#habits.transient),
      hasPriorities: name.endsWith('sorted'),
      selector: sometimes(random, 0.15, SELECTORS),
    });
    const others = ['queue://@.b', 'queue://@.sorted', 'topic://@.t', 'queue://Consumer.a.VirtualTopic.@'];
    this.#places = ['queue://@.a', ...others.filter(() => random.chance(0.4))].map(place);
    for (const name of random.chance(0.5) ? ['c1'] : ['c1', 'c2']) this.#connect(name);
    // The queue of a virtual topic collects from its first use on.
    for (const one of this.#places) if (one.name.includes('Virtual')) this.#consume(this.#session(), one);
    // Each program does without some actions, so that the others meet more often.
    const actions = [
      { weight: 8, act: () => this.#send() },
      { weight: 8, act: () => this.#receive() },
      { weight: 4, act: () => this.#consume() },
      { weight: 6, act: () => this.#settle() },
      { weight: this.#hasMonitor ? 3 : 0, act: () => this.#monitor() },
      ...[
        { weight: 5, act: () => this.#relay() },
        { weight: 2, act: () => this.#closeConsumer() },
        { weight: this.#modes.includes('transacted') ? 2 : 0, act: () => this.#retry() },
        { weight: 1, act: () => this.#closeSession() },
        { weight: 1, act: () => this.#reconnect() },
        { weight: 1, act: () => this.#browse() },
        { weight: 1, act: () => this.#temporary() },
        { weight: 1, act: () => this.#unsubscribe() },
        { weight: 1, act: () => this.#delay() },
      ].filter(() => random.chance(0.5)),
    ];
    const jobAt = this.#hasLongJob ? random.below(ACTIONS) : -1;
    for (let n = 0; n < ACTIONS; n += 1) {
      random.weighted(actions, ({ weight }) => weight)?.act();
      if (n === jobAt) this.#add('work', 'job');
    }
    this.#readRest();
    return this.#steps;
  }

  #add(verb: string, name: string, options: Options = {}): void {
    this.#steps.push({ verb, name, options });
  }

  #name(prefix: string): string {
    const count = (this.#counts.get(prefix) ?? 0) + 1;
    this.#counts.set(prefix, count);
    return prefix + count;
  }

  #some<T>(list: readonly T[]): T | undefined {
    return list.length === 0 ? undefined : this.#random.oneOf(list);
  }

  #connect(name: string): void {
    const options = clientOptions(this.#random);
    this.#connections.push({ name, options });
    // With this timer, the speed of the machine would decide which messages the client acknowledges.
    const untimed = options['jms.optimizeAcknowledge'] ? { 'jms.optimizeAcknowledgeTimeOut': 0 } : {};
    this.#add('connect', name, {
      options: query({ ...options, ...untimed }),
      heartBeats: this.#hasLongJob,
      viaNetwork: this.#hasMonitor,
    });
  }

  #newSession(connection = this.#random.oneOf(this.#connections), mode?: Mode): Session {
    mode ??= this.#random.oneOf(this.#modes);
    const session = { name: this.#name('s'), connection, mode, hasListener: false, closing: [] };
    this.#sessions.push(session);
    this.#add('session', session.name, { on: connection.name, mode });
    return session;
  }

  /** Returns one without a listener. */
  #session(): Session {
    const free = this.#sessions.filter(({ hasListener }) => !hasListener);
    return free.length === 0 || (free.length < 3 && this.#random.chance(0.3))
      ? this.#newSession()
      : this.#random.oneOf(free);
  }

  #readersOf(place: Place): Consumer[] {
    return [...this.#consumers, ...this.#sessions.flatMap(({ closing }) => closing)].filter(
      (consumer) => consumer.place === place,
    );
  }

  #producer(session: Session, place: Place): Options {
    return {
      on: session.name,
      to: place.name.includes('Virtual') ? VIRTUAL_TOPIC : place.name,
      transient: place.isTransient,
      anonymous: this.#random.chance(0.3),
      noTimestamp: this.#random.chance(this.#habits.noTimestamp),
      noId: this.#random.chance(this.#habits.noId),
    };
  }

  #message(session: Session, place: Place, more: Options): void {
    const random = this.#random;
    const size = sometimes(random, this.#habits.large, SIZES);
    this.#add('send', this.#name('m'), {
      ...this.#producer(session, place),
      body: random.oneOf(size === undefined ? BODIES : ['text', 'map', 'object']),
      text: random.oneOf(TEXTS),
      size,
      property: sometimes(this.#random, 0.3, TEXTS),
      type: sometimes(this.#random, 0.4, ['order']),
      replyTo: sometimes(this.#random, 0.2, this.#places)?.name,
      group: sometimes(this.#random, place.hasPriorities ? 0 : 0.15, ['g1', 'g2']),
      ...more,
      // On a busy machine, it arrives so late that the server takes its sender's clock for wrong.
      ...(size !== undefined && { ttl: undefined }),
    });
  }

  #send(session = this.#session(), place = this.#random.oneOf(this.#places)): void {
    const random = this.#random;
    const readers = this.#readersOf(place);
    const isPlain = ({ name, owner, isTransient, hasPriorities }: Place): boolean =>
      owner === undefined && !hasPriorities && !name.includes('Virtual') && isTransient === place.isTransient;
    const other = this.#places.find((one) => one !== place && isPlain(one) && isPlain(place));
    const isTransacted = session.mode === 'transacted';
    // A consumer that is there may get a message before it expires, or before a later one of the same commit.
    const isUnread = readers.length === 0 && !place.isTopic;
    const hasIds = random.chance(this.#habits.duplicateId);
    for (let left = 1 + random.below(4); left > 0; left -= 1)
      this.#message(session, place, {
        duplicateId: hasIds && sometimes(random, 0.8, DUPLICATE_IDS),
        priority: place.hasPriorities && (isUnread || !isTransacted) ? random.oneOf([1, 4, 9]) : undefined,
        ttl: sometimes(this.#random, 0.2, isUnread ? [1, 3_600_000] : [3_600_000]),
        ...(other !== undefined &&
          !hasIds &&
          random.chance(0.15) && { to: `${place.name},${other.name}`, ttl: 0 }),
      });
    if (isTransacted && (place.hasPriorities || random.chance(0.6))) this.#endTransaction(session, 'commit');
    else if (isTransacted && hasIds) this.#endTransaction(session, 'rollback');
  }

  /** Sends received messages on, or back to their queue. */
  #relay(): void {
    const random = this.#random;
    const consumer = this.#some(
      this.#consumers.filter(({ session, place }) => !session.hasListener && !place.isTopic),
    );
    if (consumer === undefined) return this.#consume();
    const { session } = consumer;
    const place = random.chance(0.4) ? consumer.place : random.oneOf(this.#places);
    if (place.hasPriorities) return;
    if (random.chance(0.5)) this.#send(undefined, consumer.place);
    const setsId = random.chance(0.4);
    for (let left = 1 + random.below(3); left > 0; left -= 1) {
      this.#receive(consumer);
      this.#add('relay', this.#name('m'), {
        ...this.#producer(session, place),
        of: consumer.name,
        clears: random.chance(0.2),
        duplicateId: setsId && random.oneOf(DUPLICATE_IDS),
      });
      if (session.mode === 'transacted')
        this.#endTransaction(session, random.chance(0.8) ? 'commit' : 'rollback');
    }
  }

  /** Counts a listener's queue again and again while messages flow. */
  #monitor(): void {
    const random = this.#random;
    const place = this.#some(this.#places.filter((one) => !one.isTopic && !one.hasPriorities && !one.owner));
    if (place === undefined) return;
    for (const one of this.#readersOf(place))
      if (!one.session.hasListener && this.#consumers.includes(one)) this.#closeConsumer(one);
    this.#consume(undefined, place, true);
    const listener = this.#readersOf(place).find(({ session }) => session.hasListener);
    if (listener === undefined) return;
    const browsing = this.#newSession(random.chance(0.8) ? listener.session.connection : undefined, 'auto');
    const sending = this.#newSession(undefined, 'auto');
    const [pause, gather] = [random.oneOf([5, 20]), random.oneOf([0, 10, 20, 30])];
    this.#add('monitor', place.name, { on: browsing.name, pause, gather });
    for (let left = 4 + random.below(3); left > 0; left -= 1) this.#send(sending, place);
    this.#add('unmonitor', place.name);
    this.#receive(listener);
  }

  /** A consumer may come during the delay. */
  #delay(): void {
    const [session, place] = [this.#newSession(undefined, 'auto'), this.#random.oneOf(this.#places)];
    this.#message(session, place, { delayed: true, ttl: sometimes(this.#random, 0.5, [3_600_000]) });
    if (this.#random.chance(0.5)) this.#consume(session, place);
    this.#add('outwait', 'delay');
  }

  #consume(
    given?: Session,
    place = this.#random.oneOf(this.#places),
    hasListener = given === undefined && this.#random.chance(0.25),
  ): void {
    const random = this.#random;
    if (this.#readersOf(place).length >= (place.isTopic ? 3 : 1) || place === this.#shuffled) return;
    const session = given ?? (hasListener || place.owner ? this.#newSession(place.owner) : this.#session());
    const { connection } = session;
    if ((place.owner ?? connection) !== connection) return;
    const { 'jms.messagePrioritySupported': sorts, 'jms.optimizeAcknowledge': optimizes } =
      connection.options;
    // ActiveMQ refuses the acknowledgement of a range that the client has sorted, and prefetches less after a rollback.
    const hasAll = connection.options['jms.prefetchPolicy.all'] === undefined;
    if (place.hasPriorities && sorts && (session.mode === 'client' || optimizes || !hasAll)) return;
    if (place.hasPriorities) this.#shuffled = place;
    const isDurable = place.isTopic && place.owner === undefined && random.chance(0.5);
    const durable = isDurable ? `${connection.name}-${random.below(2)}` : undefined;
    if (isDurable && this.#readersOf(place).some((other) => other.durable === durable)) return;
    const options = this.#durables.get(durable ?? '')?.options ?? {
      from: place.name,
      durable,
      selector: place.isTopic ? sometimes(random, 0.2, SELECTORS) : place.selector,
      noLocal: place.isTopic && !isDurable && random.chance(0.2),
    };
    if (durable !== undefined) this.#durables.set(durable, { client: connection.name, place, options });
    session.hasListener = hasListener && connection.options['jms.prefetchPolicy.all'] !== 0;
    const consumer = { name: this.#name('k'), session, place, durable };
    this.#consumers.push(consumer);
    // A race within the client then decides which message becomes a dead letter.
    const races = session.mode === 'auto' && optimizes && connection.options['jms.nonBlockingRedelivery'];
    // In that mode, the client does not try a message of a topic again.
    const fails = !session.hasListener
      ? undefined
      : races || (session.mode === 'dupsOk' && place.isTopic)
        ? 0
        : random.oneOf([0, 1, 3]);
    this.#add('consumer', consumer.name, {
      on: session.name,
      ...options,
      fails,
      works: session.hasListener && random.oneOf([0, 10, 20, 30]),
    });
    if (session.hasListener) this.#receive(consumer);
  }

  #receive(consumer = this.#some(this.#consumers)): void {
    if (consumer === undefined) return this.#consume();
    const { hasListener, connection } = consumer.session;
    const { 'jms.nonBlockingRedelivery': isNonBlocking, 'jms.messagePrioritySupported': sorts } =
      connection.options;
    // Such a listener gets retries and urgent messages whenever they arrive.
    const unordered = isNonBlocking || (sorts && consumer.place.hasPriorities);
    if (hasListener) return this.#add('receive', consumer.name, { unordered });
    // Neither broker can tell what such a client means by a batch.
    this.#add('receive', consumer.name, { count: isNonBlocking ? 1 : this.#random.oneOf([1, 1, 2, 3, 6]) });
    if (isNonBlocking) this.#settle(consumer);
  }

  #endTransaction(session: Session, verb: 'commit' | 'rollback'): void {
    session.closing = [];
    this.#add(verb, session.name);
  }

  #settle(consumer = this.#some(this.#consumers.filter(({ session }) => !session.hasListener))): void {
    const random = this.#random;
    const session = consumer?.session ?? this.#session();
    if (session.mode === 'transacted') this.#endTransaction(session, random.oneOf(['commit', 'rollback']));
    else if (consumer === undefined || random.chance(0.3)) this.#add('recover', session.name);
    else this.#add('acknowledge', consumer.name, { pick: random.below(6) });
  }

  /** A listener first finishes what it has. */
  #forget(isMeant: (consumer: Consumer) => boolean): void {
    for (const one of this.#consumers) if (isMeant(one) && one.session.hasListener) this.#receive(one);
    this.#consumers = this.#consumers.filter((one) => !isMeant(one));
  }

  #closeConsumer(consumer = this.#some(this.#consumers)): void {
    if (consumer === undefined) return;
    const { session } = consumer;
    this.#forget((one) => one === consumer);
    if (session.mode === 'transacted' && !session.hasListener) session.closing.push(consumer);
    this.#add('close', consumer.name);
  }

  /** Fails again and again with a new consumer each time, as Spring does without a cache. */
  #retry(): void {
    const place = this.#some(
      this.#places.filter((one) => !one.isTopic && !one.hasPriorities && this.#readersOf(one).length === 0),
    );
    // Beyond seven failures, the queue's own backoff would begin.
    if (place === undefined || this.#retried.has(place)) return;
    this.#retried.add(place);
    const session = this.#newSession(place.owner, 'transacted');
    for (let left = 1 + this.#random.below(5); left > 0; left -= 1) {
      const name = this.#name('k');
      this.#add('consumer', name, { on: session.name, from: place.name, selector: place.selector });
      this.#add('receive', name, { count: 1 });
      this.#add('close', name);
      this.#add('rollback', session.name);
    }
  }

  /** If several consumers close together, the brokers count differently, which would change the rest of the program. */
  #leaveOne(isMeant: (consumer: Consumer) => boolean): void {
    for (const consumer of this.#consumers.filter(isMeant).slice(1)) this.#closeConsumer(consumer);
    for (const session of this.#sessions)
      if (session.closing.some(isMeant)) this.#endTransaction(session, 'rollback');
  }

  #closeSession(): void {
    const session = this.#some(this.#sessions);
    if (session === undefined) return;
    this.#leaveOne((one) => one.session === session);
    this.#forget((one) => one.session === session);
    this.#sessions = this.#sessions.filter((one) => one !== session);
    this.#add('close', session.name);
  }

  #disconnect(connection: Connection): void {
    this.#forget(({ session }) => session.connection === connection);
    this.#sessions = this.#sessions.filter((one) => one.connection !== connection);
    this.#places = this.#places.filter(({ owner }) => owner !== connection);
    this.#connections = this.#connections.filter((one) => one !== connection);
    this.#add('close', connection.name);
  }

  #reconnect(): void {
    const connection = this.#random.oneOf(this.#connections);
    this.#leaveOne(({ session }) => session.connection === connection);
    this.#disconnect(connection);
    this.#connect(connection.name);
  }

  #browse(): void {
    const place = this.#some(this.#places.filter(({ isTopic, owner }) => !isTopic && owner === undefined));
    if (place === undefined || place === this.#shuffled || this.#readersOf(place).length > 0) return;
    const session = this.#newSession(undefined, 'auto');
    this.#add('browse', place.name, { on: session.name, selector: sometimes(this.#random, 0.3, SELECTORS) });
  }

  /** Creates one, or deletes one and then sends to it. */
  #temporary(): void {
    const session = this.#session();
    const old = this.#places.find((one) => one.owner !== undefined && this.#readersOf(one).length === 0);
    if (old !== undefined) {
      this.#places = this.#places.filter((one) => one !== old);
      this.#add('delete', old.name);
      return this.#message(session, old, {});
    }
    const [name, isTopic] = [this.#name('t'), this.#random.chance(0.3)];
    this.#places.push({ name, isTopic, isTransient: false, hasPriorities: false, owner: session.connection });
    this.#add('temporary', name, { on: session.name, topic: isTopic });
  }

  /** The subscription may be in use, or unknown. */
  #unsubscribe(): void {
    const session = this.#session();
    const name = `${session.connection.name}-${this.#random.below(2)}`;
    const place = this.#durables.get(name)?.place;
    if (place && !this.#readersOf(place).some(({ durable }) => durable === name)) this.#durables.delete(name);
    this.#add('unsubscribe', name, { on: session.name });
  }

  /** Reads what is left in the queues, in their dead letters and in the subscriptions. */
  #readRest(): void {
    for (const consumer of this.#consumers) if (!consumer.session.hasListener) this.#receive(consumer);
    const names = this.#connections.map(({ name }) => name).toSorted();
    for (const connection of this.#connections) this.#disconnect(connection);
    const queues = this.#places.filter(({ isTopic }) => !isTopic);
    const sources = [
      ...[
        ...queues.flatMap(({ name, selector }) => (selector === undefined ? [] : { from: name, selector })),
        ...queues.flatMap(({ name }) => [{ from: name }, { from: name.replace('//', '//DLQ.') }]),
      ].map((options) => ({ client: 'c1', options })),
      ...this.#durables.values(),
    ];
    for (const name of names) {
      this.#add('connect', name, { options: 'jms.checkForDuplicates=false' });
      this.#add('session', `rest-${name}`, { on: name, mode: 'auto' });
    }
    for (const { client, options } of sources) {
      const name = this.#name('k');
      this.#add('consumer', name, { on: `rest-${client}`, ...options });
      this.#add('receive', name, {
        rest: true,
        unordered: this.#shuffled !== null && String(options.from).endsWith('sorted'),
      });
      this.#add('close', name);
    }
  }
}
