/**
 * Generates a program with XA whose observations can be compared between brokers. Its branches overlap, and each call of XAResource is
 * a step. As in compared-program.ts, a queue has one consumer at a time. ComparedProgram.java performs the steps.
 */
import { SimRandom } from '../../../src/verify/simulator/time/sim-random.ts';
import {
  adapterQuery,
  clientOptions,
  query,
  sometimes,
  type ClientOptions,
  type Options,
  type Step,
} from './program.ts';

/** `works`: the branch that it has started. `holds`: the one that has its received messages. */
type Session = { name: string; connection: string; works: Branch | null; holds: Branch | null };
/** `first`: the session that has begun it. `orphaned`: the queues that it has read through a connection which has ended since. */
type Branch = {
  name: string;
  state: 'unknown' | 'open' | 'prepared' | 'committed' | 'rolledBack';
  first: Session;
  members: Set<Session>;
  suspended: Set<Session>;
  orphaned: string[];
  hasSent: boolean;
  hasFailed: boolean;
};
type Consumer = Readonly<{ name: string; session: Session; from: string }>;

const QUEUES = ['queue://@.a', 'queue://@.b'];
const [TOPIC, OUT] = ['topic://@.t', 'queue://@.out'];
const CONNECTIONS = ['c1', 'c2'];
const ACTIONS = 45;

export const xaProgram = (seed: number): Step[] => new Generator(new SimRandom(seed)).generate();

class Generator {
  readonly #random: SimRandom;
  readonly #steps: Step[] = [];
  readonly #branches: Branch[] = [];
  #sessions: Session[] = [];
  #consumers: Consumer[] = [];
  #count = 0;

  constructor(random: SimRandom) {
    this.#random = random;
  }

  generate(): Step[] {
    const random = this.#random;
    this.#add('connect', 'plain', { options: 'jms.checkForDuplicates=false' });
    this.#add('session', 'outside', { on: 'plain', mode: 'auto' });
    this.#add('consumer', 'subscriber', { on: 'outside', from: TOPIC, durable: 'all' });
    for (const name of CONNECTIONS) this.#connect(name);
    for (const queue of QUEUES) this.#fill(queue);
    const actions = [
      { weight: 5, act: () => this.#begin() },
      { weight: 5, act: () => this.#send() },
      { weight: 7, act: () => this.#receive() },
      { weight: 6, act: () => this.#finish(this.#some(this.#unfinished())) },
      { weight: 1, act: () => this.#fill(random.oneOf(QUEUES)) },
      ...[
        { weight: 3, act: () => this.#suspendOrResume() },
        { weight: 3, act: () => this.#join() },
        { weight: 1, act: () => this.#recover() },
        { weight: 1, act: () => this.#look() },
        { weight: 1, act: () => this.#closeConsumer() },
        { weight: 1, act: () => this.#reconnect() },
        { weight: 1, act: () => this.#misplacedCall() },
        { weight: 1, act: () => this.#adapt() },
      ].filter(() => random.chance(0.6)),
    ];
    for (let n = 0; n < ACTIONS; n += 1) random.weighted(actions, ({ weight }) => weight)?.act();
    while (this.#unfinished().length > 0) this.#finish(this.#some(this.#unfinished()));
    this.#recover();
    while (this.#consumers.length > 0) this.#closeConsumer();
    this.#add('receive', 'subscriber');
    for (const from of [...QUEUES, OUT, ...QUEUES.map((name) => name.replace('//', '//DLQ.'))])
      this.#read(from);
    return this.#steps;
  }

  #add(verb: string, name: string, options: Options = {}): void {
    this.#steps.push({ verb, name, options });
  }

  #name(prefix: string): string {
    return prefix + (this.#count += 1);
  }

  #some<T>(list: readonly T[]): T | undefined {
    return list.length === 0 ? undefined : this.#random.oneOf(list);
  }

  #call(call: string, { name, state }: Branch, session: Session): void {
    this.#add('xa', name, { call, on: session.name, state });
  }

  #unfinished(): Branch[] {
    return this.#branches.filter(({ state }) => state === 'open' || state === 'prepared');
  }

  /** Leaves out the options that change the order of redeliveries. */
  #options(): ClientOptions {
    return {
      ...clientOptions(this.#random),
      'jms.nonBlockingRedelivery': false,
      'jms.optimizeAcknowledge': false,
    };
  }

  #connect(name: string): void {
    this.#add('connect', name, { options: query(this.#options()), xa: true });
    for (let left = 2; left > 0; left -= 1) {
      const session = { name: this.#name('s'), connection: name, works: null, holds: null };
      this.#sessions.push(session);
      this.#add('session', session.name, { on: name, mode: 'xa' });
    }
  }

  #message(on: string, to: string): void {
    this.#add('send', this.#name('m'), { on, to, body: 'text', text: 'plain' });
  }

  #fill(queue: string): void {
    for (let left = 2 + this.#random.below(3); left > 0; left -= 1) this.#message('outside', queue);
  }

  /** After `start`, the client forgets what the session has received. */
  #free(): Session[] {
    return this.#sessions.filter(({ works, holds }) => works === null && holds === null);
  }

  #newBranch(first: Session): Branch {
    const [members, suspended] = [new Set<Session>(), new Set<Session>()];
    return {
      name: this.#name('x'),
      state: 'unknown',
      first,
      members,
      suspended,
      orphaned: [],
      hasSent: false,
      hasFailed: false,
    };
  }

  #start(call: 'start' | 'join' | 'resume', branch: Branch, session: Session): void {
    this.#call(call, branch, session);
    branch.state = 'open';
    branch.members.add(session);
    branch.suspended.delete(session);
    session.works = branch;
  }

  #begin(): void {
    const session = this.#some(this.#free());
    if (session === undefined) return;
    const branch = this.#newBranch(session);
    this.#branches.push(branch);
    this.#start('start', branch, session);
  }

  #join(): void {
    const session = this.#some(this.#free());
    const branch = this.#some(this.#branches.filter(({ state }) => state === 'open'));
    if (session === undefined || branch === undefined || branch.suspended.has(session)) return;
    this.#add('xa', branch.name, { call: 'isSameRM', on: session.name, as: branch.first.name });
    this.#start('join', branch, session);
  }

  #suspendOrResume(): void {
    const session = this.#some(this.#sessions.filter(({ holds }) => holds === null));
    if (session === undefined) return;
    const waiting = this.#branches.find(({ suspended }) => suspended.has(session));
    if (session.works !== null) {
      this.#call('suspend', session.works, session);
      session.works.suspended.add(session);
      session.works = null;
    } else if (waiting !== undefined) this.#start('resume', waiting, session);
  }

  #working(): Session | undefined {
    if (this.#sessions.every(({ works }) => works === null)) this.#begin();
    return this.#some(this.#sessions.filter(({ works }) => works !== null));
  }

  #send(): void {
    const session = this.#working();
    if (!session?.works) return;
    session.works.hasSent = true;
    this.#message(session.name, this.#random.oneOf([...QUEUES, TOPIC, OUT]));
  }

  #receive(): void {
    const session = this.#working();
    if (session === undefined) return;
    let consumer = this.#consumers.find((one) => one.session === session);
    if (consumer === undefined) {
      const from = this.#source();
      if (from === undefined) return;
      consumer = { name: this.#name('k'), session, from };
      this.#consumers.push(consumer);
      this.#add('consumer', consumer.name, { on: session.name, from });
    }
    session.holds = session.works;
    this.#add('receive', consumer.name, { count: this.#random.oneOf([1, 1, 2, 3]) });
  }

  #unread(): string[] {
    return QUEUES.filter((queue) => !this.#consumers.some(({ from }) => from === queue));
  }

  /** Returns a queue for a new consumer that stays. ActiveMQ returns the messages of an orphaned branch in another order. */
  #source(): string | undefined {
    const orphaned = this.#unfinished().flatMap((branch) => branch.orphaned);
    return this.#some(this.#unread().filter((queue) => !orphaned.includes(queue)));
  }

  #endSessions(branch: Branch): void {
    for (const session of this.#sessions.filter(({ works }) => works === branch)) {
      const fails = this.#random.chance(0.1);
      branch.hasFailed ||= fails;
      this.#call(fails ? 'fail' : 'end', branch, session);
      session.works = null;
    }
    branch.suspended.clear();
  }

  /** Takes the branch one step further. If it has only tried to receive, it may be read-only, and its second phase is then refused. */
  #finish(branch: Branch | undefined): void {
    const random = this.#random;
    if (branch === undefined) return;
    this.#endSessions(branch);
    const hasReceived = this.#sessions.some(({ holds }) => holds === branch);
    if (branch.state === 'open' && !branch.hasFailed && random.chance(0.6)) {
      this.#call('prepare', branch, branch.first);
      branch.state = branch.hasSent || hasReceived ? 'prepared' : 'unknown';
      return;
    }
    const commits = !branch.hasFailed && random.chance(0.65);
    // A rollback by another connection ends the one that has received.
    const mayBeOther = branch.state === 'prepared' && (commits || !hasReceived) && random.chance(0.3);
    const by =
      mayBeOther || !this.#sessions.includes(branch.first) ? random.oneOf(this.#sessions) : branch.first;
    this.#call(!commits ? 'rollback' : branch.state === 'open' ? 'commitOnePhase' : 'commit', branch, by);
    branch.state = commits ? 'committed' : 'rolledBack';
    for (const session of this.#sessions) if (session.holds === branch) session.holds = null;
    if (!commits) for (const from of branch.orphaned) this.#read(from, true);
  }

  #recover(): void {
    this.#add('xa', 'all', { call: 'recover', on: this.#random.oneOf(this.#sessions).name });
  }

  /** A call for a branch that is unknown, not prepared, or committed. */
  #misplacedCall(): void {
    const random = this.#random;
    const session = random.oneOf(this.#sessions);
    const branch = this.#some(
      this.#branches.filter(({ state }) => state === 'open' || state === 'committed'),
    );
    if (branch === undefined || random.chance(0.5))
      return this.#call(
        random.oneOf(['prepare', 'commit', 'commitOnePhase', 'rollback', 'forget']),
        this.#newBranch(session),
        session,
      );
    if (branch.state === 'open') this.#endSessions(branch);
    this.#call('commit', branch, branch.state === 'open' ? branch.first : session);
    // ActiveMQ can't prepare it any more.
    branch.hasFailed = true;
  }

  /** Nobody else sees the work of an unfinished branch. */
  #look(): void {
    if (this.#random.chance(0.3)) this.#add('receive', 'subscriber');
    else this.#read(this.#random.oneOf([OUT, ...this.#unread()]));
  }

  /** The sessions of the adapter race for what they pass on or give up. */
  #read(from: string, wasOrphaned = false): void {
    const name = this.#name('k');
    this.#add('consumer', name, { on: 'outside', from });
    this.#add('receive', name, { wasOrphaned, unordered: wasOrphaned || !QUEUES.includes(from) });
    this.#add('close', name);
  }

  #closeConsumer(
    consumer = this.#some(this.#consumers.filter(({ session }) => session.holds === null)),
  ): void {
    if (consumer === undefined) return;
    this.#consumers = this.#consumers.filter((one) => one !== consumer);
    this.#add('close', consumer.name);
  }

  /** The connection's prepared branches stay, and its open ones are rolled back. */
  #reconnect(): void {
    const name = this.#random.oneOf(CONNECTIONS);
    const isOwn = ({ connection }: Session): boolean => connection === name;
    for (const branch of this.#unfinished()) {
      const members = [...branch.members];
      if (!members.some(isOwn)) continue;
      while (!members.every(isOwn) && this.#unfinished().includes(branch)) this.#finish(branch);
      if (branch.state !== 'open') continue;
      if (this.#random.chance(0.7)) this.#finish(branch);
      else branch.state = 'rolledBack';
      branch.suspended.clear();
    }
    for (const one of this.#consumers.filter(({ session }) => isOwn(session)))
      if (one.session.holds === null) this.#closeConsumer(one);
      else one.session.holds.orphaned.push(one.from);
    this.#consumers = this.#consumers.filter(({ session }) => !isOwn(session));
    this.#sessions = this.#sessions.filter((session) => !isOwn(session));
    this.#add('close', name);
    this.#connect(name);
  }

  /** The resource adapter empties a queue. */
  #adapt(): void {
    const random = this.#random;
    const from = this.#source();
    if (from === undefined) return;
    const [name, sessions, phases] = [this.#name('k'), random.oneOf([1, 10]), random.oneOf([1, 2, 2])];
    this.#fill(from);
    this.#add('adapt', name, {
      options: adapterQuery(this.#options()),
      from,
      out: OUT,
      sessions,
      fails: random.oneOf([0, 1, 3]),
      phases,
      joins: sometimes(random, 0.3, CONNECTIONS),
      late: phases === 2 && random.chance(0.5),
    });
    this.#add('receive', name, { unordered: sessions > 1 });
    this.#add('close', name);
  }
}
