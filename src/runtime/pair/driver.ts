/**
 * Executes the orders of the state machine: turns them into calls to the ports, and the results into facts,
 * one at a time. It makes no decisions. Source: PROTOCOL.md §2, §3.
 */
import { unreachable, type Clock, type Log, type Random } from '../../base/index.ts';
import {
  claimId,
  firstStep,
  inOwnWords,
  isClaiming,
  lockId,
  memoryOf,
  pairId,
  peerStateOf,
  serves,
  servingOf,
  stateOf,
  stepOf,
  type stepPair,
  type ArbitrationRecord,
  type FormatTable,
  type Frame,
  type Hello,
  type Incarnation,
  type JournalEnd,
  type KnownAddress,
  type Lack,
  type LockSite,
  type PairFact,
  type PairMemory,
  type PairOptions,
  type PairOrder,
  type PairSnapshot,
  type Release,
  type ServerName,
  type StateName,
  type StoreFormats,
  type TimerFact,
} from '../../core/pair/index.ts';
import type { Arbiter, Channel, ClientNetwork, Gateway } from '../../ports/index.ts';
import type { Replication } from '../replication/replication.ts';
import { ClientWatch } from './client-watch.ts';
import { ConsoleLines } from './console-lines.ts';
import { ClockDifference } from './clock-difference.ts';
import { takeoverDryRun } from './takeover-dry-run.ts';
import { Link } from './link.ts';
import { Lookout } from './lookout.ts';
import { Looks } from './looks.ts';
import { Arbitration } from './arbitration.ts';
import { SelfReport } from './self-report.ts';
import { Timers } from './timers.ts';
import { ClientSwitch, type ClientSide, type Successor } from './client-switch.ts';
import { Yielding } from './yielding.ts';

export type DriverParts = Readonly<{
  me: ServerName;
  incarnation: Incarnation;
  timing: PairOptions;
  /** The release of this program, and the formats that it knows (rule Formats). */
  program: string;
  formats: FormatTable;
  /** Subjects of requests that this server answers in addition to frames. */
  answers: () => readonly string[];
  /**
   * Addresses under which clients know the peer, and this server if the peer does not report one; null if not
   * known.
   */
  addresses: Readonly<{ peer: KnownAddress; own: KnownAddress | null }>;
  mayFoundAlone: boolean;
  /** Selects the wording of messages. The default is the wording for a share. */
  site?: LockSite | undefined;
  /**
   * The step of the state machine, normally `stepPair`. The simulator can replace it to show what happens if
   * the machine is wrong.
   */
  step: typeof stepPair;
  arbiter: Arbiter;
  gateway: Gateway;
  channel: Channel;
  clientNetwork: ClientNetwork;
  clock: Clock;
  random: Random;
  log: Log;
  replication: Replication;
  clients: ClientSide;
  events: Readonly<{
    /** Called after every fact, and whenever either server starts or stops missing something. */
    stepped: () => void;
    /**
     * Requests a switchover for this reason, as an operator would, because the passive is better off (rule
     * Yield).
     */
    yields: (why: string) => void;
    /** This process can't continue. */
    fatal: (why: string) => void;
  }>;
}>;

/** Within this time, a lost peer is normally removed from the record, or its connection is back. */
const HELD_MS_MIN = 1_000;

export class PairDriver {
  readonly #parts: DriverParts;
  readonly #link: Link;
  #snapshot: PairSnapshot;
  readonly #facts: (PairFact | TimerFact)[] = [];
  #isStepping = false;
  #isEnding = false;
  #heldSince: number | null = null;
  readonly #timers: Timers;
  readonly #self: SelfReport;
  /**
   * The number of the last order of each kind. Results of older orders are not reported, because they would be
   * mistaken for the latest result.
   */
  readonly #asked = { rest: 0, save: 0 };
  readonly #switch: ClientSwitch;
  readonly #arbitration: Arbitration;
  /** The results of this server's own checks. */
  readonly looks: Looks;
  readonly #lookout: Lookout;
  readonly #clientWatch: ClientWatch;
  readonly #console: ConsoleLines;
  readonly #yielding: Yielding;
  /** The address under which clients know this server; null if not known. */
  #address: KnownAddress | null;
  /**
   * The next active server if this one stops. This is the peer, even if it is unreachable, unless an operator
   * stops a server that is alone.
   */
  #successor: Successor = 'peer';

  constructor(parts: DriverParts) {
    this.#parts = parts;
    this.#address = parts.addresses.own;
    const { me, timing, mayFoundAlone, channel, clock, log } = parts;
    this.#snapshot = firstStep({
      me,
      timing,
      mayFoundAlone,
      mayRefill: parts.site?.kind === 'witness',
    }).snapshot;
    this.#timers = new Timers(clock, (fact) => this.tell(fact));
    this.#console = new ConsoleLines(me, log, parts.site);
    this.looks = new Looks(clock, () => this.#stepped());
    this.#yielding = new Yielding({
      clock,
      me,
      mayYield: () => this.step === 'ACTIVE.together',
      hasPeer: () => this.peerState !== 'DEAD',
      own: () => this.looks,
      peer: () => this.#link.theirNeeds,
      order: (why) => parts.events.yields(why),
    });
    this.#arbitration = new Arbitration({
      arbiter: parts.arbiter,
      site: parts.site,
      gateway: parts.gateway,
      replica: parts.replication.replica,
      looks: this.looks,
      clock,
      log,
      takeOver: (end) => parts.replication.takeOver(end),
      follows: () => (this.state === 'PASSIVE' ? this.memory.relief?.epoch : undefined),
      tell: (fact) => this.tell(fact),
    });
    this.#self = new SelfReport({
      me,
      incarnation: parts.incarnation,
      program: parts.program,
      formats: parts.formats,
      answers: parts.answers,
      peerAddress: parts.addresses.peer,
      clock,
      log,
      arbitration: this.#arbitration,
      replica: parts.replication.replica,
      snapshot: () => this.#snapshot,
    });
    this.#lookout = new Lookout({
      clock,
      looks: this.looks,
      arbitration: this.#arbitration,
      lookAtPorts: () => parts.clients.look(),
      share: () => {
        if (this.memory.hold !== null) return 'held';
        // An active server without the lock constantly tries to get it back.
        return this.isClaiming || serves(this.state) ? 'busy' : 'free';
      },
      run: (work) => this.#run(work),
    });
    this.#clientWatch = new ClientWatch({
      clock,
      looks: this.looks,
      network: parts.clientNetwork,
      address: () => (this.#address = this.peerHello?.yourAddress ?? this.#address),
      hasPeer: () => this.peerState !== 'DEAD',
      run: (work) => this.#run(work),
    });
    this.#switch = new ClientSwitch({
      clients: parts.clients,
      replication: parts.replication,
      clock,
      successor: () => this.#successor,
      tell: (fact) => this.tell(fact),
      waits: (why) => this.#console.waits(why),
      run: (work) => this.#run(work),
      changed: () => {
        this.#link.tellNow();
        this.#stepped();
      },
    });
    const difference = new ClockDifference(clock, log);
    this.#link = new Link(
      {
        me,
        channel,
        clock,
        log,
        times: { pingIntervalMs: timing.pingInterval, peerTimeoutMs: timing.peerTimeout },
        hello: () => this.#self.hello(),
        needs: () => ({ lacks: this.looks.lacks, has: this.looks.has }),
        uses: () => parts.replication.replica.store.uses,
        time: () => parts.clients.time(),
        formats: parts.formats,
        takesClients: () => this.#switch.takesClients,
        clients: () => parts.clients.stats().clients,
      },
      {
        met: (hellos, isNew) => {
          const whyOnceMore = this.#self.met(hellos);
          if (whyOnceMore !== null) this.#link.drop(whyOnceMore);
          // The peer has not been told about a change of state between this server's hello and its own.
          if (hellos.mine.report.present !== this.state)
            this.#link.send({ type: 'state', report: this.#self.report() });
          this.#parts.replication.formats.peerChanged();
          this.tell({ type: isNew ? 'channelUp' : 'hellosRenewed', ...hellos });
          // Each hello of the peer restarts the timer after which this server would renew its own (REASONS.md N12).
          if (!isNew && this.state === 'WAITING')
            this.#link.renewHello(timing.passiveLockAcquisitionInterval);
        },
        lost: (why) => {
          this.#parts.replication.formats.peerChanged();
          this.tell({ type: 'channelLost', why });
        },
        time: (told) => {
          parts.clients.timeHeard(told);
          difference.heard(told.wall);
        },
        usesMore: (uses) => this.#peerUsesMore(uses),
        refused: () => this.tell({ type: 'peerRefused' }),
        frame: (frame) => this.#heard(frame),
        learned: () => this.#stepped(),
      },
    );
  }

  get state(): StateName {
    return stateOf(this.#snapshot);
  }

  get memory(): PairMemory {
    return memoryOf(this.#snapshot);
  }

  /** Time of the last change of state (wall clock), for display. */
  get since(): number {
    return this.#self.since;
  }

  get peerState(): StateName | 'DEAD' {
    return peerStateOf(this.#snapshot);
  }

  /** Time at which the peer was last heard (wall clock); null if it was not since this server started. */
  get peerHeardAt(): number | null {
    return this.#link.heardAt;
  }

  /** The state with its step, for example `WAITING.yielding`, for status and debugging. */
  get step(): string {
    return stepOf(this.#snapshot);
  }

  /**
   * True if this server is active but has acknowledged nothing for a second or longer, because it has lost
   * the peer and the record still names it (rule Shrink).
   */
  get isHoldingBack(): boolean {
    return this.#heldSince !== null && this.#parts.clock.now() - this.#heldSince >= HELD_MS_MIN;
  }

  get arbitration(): Arbitration {
    return this.#arbitration;
  }

  /**
   * What the peer is missing to be active; null if it is not connected or its release does not report this.
   */
  get peerLacks(): readonly Lack[] | null {
    return this.#link.theirLacks;
  }

  /** The release of the connected peer, with the formats of its store; null if there is none. */
  get peerRelease(): Release | null {
    return this.#link.theirRelease;
  }

  /** The peer's hello; null if it is not connected. */
  get peerHello(): Hello | null {
    return this.#link.hasMet ? (this.memory.met?.theirs ?? null) : null;
  }

  /** True if every port accepts clients. */
  get takesClients(): boolean {
    return this.#switch.takesClients;
  }

  /** The same for the peer; null if it is not connected or its release does not report this. */
  get peerTakesClients(): boolean | null {
    return this.#link.theyTakeClients;
  }

  /** How many clients the peer had when it last accepted them; null if not known. */
  get peerClients(): number | null {
    return this.#link.theirClients;
  }

  /** Opens the backchannel and enters WAITING. Rejects if the port of the backchannel can't be opened. */
  async start(): Promise<void> {
    await this.#arbitration.checkGateway();
    // The disk may have failed meanwhile. Nothing would close the backchannel again.
    if (this.#isEnding) return;
    await this.#link.open();
    this.#lookout.start();
    this.#clientWatch.start();
    this.tell({ type: 'started' });
  }

  /** Stops the server cleanly: answers what clients have sent, informs the peer, and releases the lock. */
  async stop(why: string): Promise<void> {
    const { arbiter, clients, replication, clock, timing } = this.#parts;
    this.#stopWatching();
    const tooLong = new Promise<void>((resolve) => clock.after(timing.handoverTimeout, resolve));
    // This includes entries that the servers create for themselves. If the passive did not get one of them,
    // this server could not return alone (rule Stop).
    const drains = (): Promise<void> => clients.drain().then(() => replication.pipeline.idle());
    if (serves(this.state)) await Promise.race([drains(), tooLong]);
    if (this.peerState === 'DEAD') this.#successor = 'nobody';
    const hasLock = this.memory.hold !== null;
    this.tell({ type: 'stopAsked', why });
    this.#timers.stopAll();
    this.#link.leave();
    await clients.close(why, this.#successor);
    await arbiter.close(hasLock ? await this.#journalEnd() : undefined);
    await this.#link.close();
    await replication.rest();
  }

  #stopWatching(): void {
    this.#isEnding = true;
    for (const watch of [this.#lookout, this.#clientWatch, this.#yielding]) watch.stop();
  }

  /**
   * Returns the end of the journal for the other server (rule Stop). Returns nothing if the disk takes too
   * long, because the lock must not be held for that.
   */
  #journalEnd(): Promise<JournalEnd | undefined> {
    const { replication, clock, timing } = this.#parts;
    const tooLong = new Promise<undefined>((resolve) => {
      clock.after(timing.keeperTimeout / 2, () => resolve(undefined));
    });
    return Promise.race([replication.journalEnd(), tooLong]);
  }

  /**
   * Asks the other server to switch over, or gives up this server's own place. `switchover.ts` handles the
   * whole procedure.
   */
  askSwitchover(why: string): void {
    if (this.state === 'PASSIVE') this.#link.send({ type: 'switchoverWanted', why });
    else this.tell({ type: 'switchoverAsked', why });
  }

  /** Sends a frame to the connected peer, for the replication. */
  send(frame: Frame): void {
    this.#link.send(frame);
  }

  /** True if the peer is connected and active. */
  get peerServes(): boolean {
    return (this.memory.met?.theirs.report.serving ?? null) !== null;
  }

  /** True if this server is making a claim. */
  get isClaiming(): boolean {
    return isClaiming(this.#snapshot);
  }

  /**
   * Returns the state that this server would reach if it lost its peer now and everything worked. The steps
   * are pure, so nothing really happens.
   */
  takeoverDryRun(): StateName {
    const { step, replication } = this.#parts;
    return takeoverDryRun({ snapshot: this.#snapshot, store: replication.replica.view(), step });
  }

  /**
   * Shuts down after a fatal error: disconnects clients and releases the lock. Reports nothing about the
   * store, which can't be trusted.
   */
  async abandon(why: string): Promise<void> {
    const { arbiter, clients, replication } = this.#parts;
    this.#stopWatching();
    replication.closeEpoch();
    this.#timers.stopAll();
    this.#link.leave();
    await clients.close(why, this.#successor);
    await arbiter.close();
    await this.#link.close();
  }

  /** Processes a fact immediately, or after the step in progress. */
  tell(fact: PairFact | TimerFact): void {
    this.#facts.push(fact);
    if (this.#isStepping) return;
    this.#isStepping = true;
    try {
      for (let next = this.#facts.shift(); next !== undefined; next = this.#facts.shift()) this.#take(next);
    } finally {
      this.#isStepping = false;
    }
  }

  #take(fact: PairFact | TimerFact): void {
    const before = stateOf(this.#snapshot);
    const step = this.#parts.step(this.#snapshot, fact);
    const from = stepOf(this.#snapshot);
    this.#snapshot = step.snapshot;
    this.#debug(fact, from);
    if (!this.step.includes('.shrinking')) this.#heldSince = null;
    else this.#heldSince ??= this.#parts.clock.now();
    this.#timers.obey(step.timers);
    // Execute the orders first. Whatever must stop has then stopped before anyone learns about the new state,
    // so the report is true.
    for (const order of step.orders) this.#obey(order);
    if (!this.isClaiming && !serves(this.state)) this.#switch.freePorts();
    if (this.state !== before) this.#changed(before);
    else if (this.state === 'WAITING') this.#console.waits(this.memory.why);
    this.#console.noticePeer(this.peerState, this.memory.lastReport);
    this.#console.noticeForcing(this.#parts.replication.replica.store.identity.recordSeen);
    this.#stepped();
    // Never retry: what the disk holds is unknown until the store is opened and read again (rule Ack).
    if (fact.type === 'diskFailed') this.#parts.events.fatal(fact.why);
  }

  #stepped(): void {
    this.#yielding.see();
    this.#parts.events.stepped();
  }

  // Orders ------------------------------------------------------------------------------------------------------------------------

  #obey(order: PairOrder): void {
    const { arbiter, replication, clients, timing } = this.#parts;
    switch (order.type) {
      case 'askGateway':
        return this.#run(this.#arbitration.askGateway());
      case 'readShare':
        return this.#run(this.#arbitration.readShare());
      case 'restJournal':
        return this.#run(this.#restJournal());
      case 'takeLock':
        return this.#run(
          this.#arbitration.takeLock(
            order.isPatient ? timing.activeLockReacquisitionInterval / 2 : 0,
            order.relief,
          ),
        );
      case 'releaseLock':
        return this.#run(arbiter.release());
      case 'bindPorts':
        return this.#run(this.#switch.bindPorts());
      case 'writeRecord':
        return this.#run(this.#arbitration.writeRecord(order));
      case 'saveRecordSeen':
        return this.#run(this.#saveRecordSeen(order.record));
      case 'openEpoch':
        return this.#run(
          replication
            .openEpoch(order)
            .then(() => this.tell({ type: 'epochOpened', store: replication.replica.view() })),
        );
      case 'serve':
        return this.#switch.serve(order);
      case 'stopServing':
        return this.#switch.stopServing(order.why);
      case 'require':
        return replication.require(order.confirmed, order.attempted);
      case 'beginSession':
        return replication.beginSession(order.session, order.record);
      case 'endSession':
        return replication.endSession();
      case 'proveJoiner':
        return replication.proveJoiner();
      case 'awaitLevel':
        return replication.awaitLevel();
      case 'tellNamed': {
        const session = servingOf(this.#snapshot);
        if (session !== null) this.#link.send({ type: 'named', session, record: order.record });
        return;
      }
      case 'join':
        return replication.join(order.session, order.record);
      case 'leaveSession':
        return this.#run(replication.leaveSession());
      case 'sayHello':
        return this.#link.sayHello();
      case 'tellCannotClaim':
        return this.#link.send({ type: 'cannotClaim', why: order.why });
      case 'tellHandover':
        return this.#link.send({
          type: 'handover',
          report: this.#self.report(),
          yields: this.#yielding.isOwn(this.memory.why),
        });
      case 'drain':
        return this.#run(clients.drain().then(() => this.tell({ type: 'drained' })));
      case 'undrain':
        return clients.undrain();
      case 'dropChannel':
        return this.#link.drop(order.why);
      case 'warn':
        return this.#parts.log.say({
          level: 'warn',
          code: order.code,
          text: inOwnWords(this.#parts.site, order.text),
        });
      default:
        return unreachable(order);
    }
  }

  /**
   * Runs orders that take time. The ports handle all expected failures, so after any other the process can't
   * be trusted to continue.
   */
  #run(work: Promise<void>): void {
    work.catch((failure: unknown) =>
      this.#parts.events.fatal(
        failure instanceof Error ? (failure.stack ?? failure.message) : String(failure),
      ),
    );
  }

  async #saveRecordSeen(record: ArbitrationRecord): Promise<void> {
    const question = ++this.#asked.save;
    await this.#parts.replication.replica.sawRecord(record);
    if (question === this.#asked.save) this.tell({ type: 'recordSaved' });
  }

  async #restJournal(): Promise<void> {
    const { replication, random } = this.#parts;
    const question = ++this.#asked.rest;
    await replication.restForClaim();
    if (question !== this.#asked.rest) return;
    const ids = { claimId: claimId(random.id()), pairId: pairId(random.id()), lockId: lockId(random.id()) };
    this.tell({ type: 'journalRested', ids });
  }

  // What the peer sends
  // -------------------------------------------------------------------------------------------------------------

  #heard(frame: Frame): void {
    switch (frame.type) {
      case 'state':
        return this.tell({ type: 'peerReported', report: frame.report });
      case 'cannotClaim':
        return this.tell({ type: 'peerCannotClaim', why: frame.why });
      case 'switchoverWanted':
        return this.tell({ type: 'switchoverAsked', why: frame.why });
      case 'handover':
        this.#yielding.takesOver(frame.yields === true);
        return this.tell({ type: 'handedOver', report: frame.report });
      case 'session':
        return this.tell({ type: 'sessionOffered', session: frame.session, record: frame.record });
      default:
        return this.#parts.replication.heard(frame);
    }
  }

  #peerUsesMore(uses: StoreFormats): void {
    const { formats } = this.#parts.replication;
    formats.peerChanged();
    if (this.peerServes) this.#run(formats.follow(uses));
  }

  // What the peer is told
  // -------------------------------------------------------------------------------------------------------------

  #changed(before: StateName): void {
    // The check creates the relief file, so that a takeover never has to (rule Relief).
    if (this.state === 'PASSIVE') this.#run(this.#arbitration.lookAtShare(() => false));
    this.#self.changed(before);
    this.#console.changed(this.state, before, this.memory.why);
    this.#link.send({ type: 'state', report: this.#self.report() });
  }

  #debug(fact: PairFact | TimerFact, from: string): void {
    this.#parts.log.say({ level: 'debug', text: `${fact.type}: ${from} → ${this.step}` });
  }
}
