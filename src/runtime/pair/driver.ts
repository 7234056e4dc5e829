/**
 * Drives the state machine: turns its effects into calls to the ports, and their results into facts, one at a
 * time. It makes no decisions. Source: PROTOCOL.md §2, §3.
 */
import { unreachable } from '../../base/index.ts';
import {
  claimId,
  firstStep,
  inOwnWords,
  lockId,
  pairId,
  serves,
  servingOf,
  stateOf,
  stepOf,
  type ArbitrationRecord,
  type Frame,
  type JournalEnd,
  type PairFact,
  type PairOrder,
  type StateName,
  type TimerFact,
} from '../../core/pair/index.ts';
import type { Successor } from './client-switch.ts';
import { PairView } from './pair-view.ts';
import { takeoverDryRun } from './takeover-dry-run.ts';
import { wirePair, type DriverParts, type PairComponents } from './wiring.ts';

export class PairDriver extends PairView {
  protected readonly components: PairComponents;
  readonly #parts: DriverParts;
  readonly #facts: (PairFact | TimerFact)[] = [];
  #isStepping = false;
  #isEnding = false;
  /**
   * The number of the last effect of each kind. Results of older effects are not reported, because they would be
   * mistaken for the latest result.
   */
  readonly #asked = { rest: 0, save: 0 };
  /**
   * The next active server if this one stops. This is the peer, even if it is unreachable, unless an operator
   * stops a server that is alone.
   */
  #successor: Successor = 'peer';

  constructor(parts: DriverParts) {
    const { me, timing, mayFoundAlone, site, clock } = parts;
    super(firstStep({ me, timing, mayFoundAlone, mayRefill: site?.kind === 'witness' }).snapshot, clock);
    this.#parts = parts;
    this.components = wirePair(parts, this, {
      snapshot: () => this.snapshot,
      successor: () => this.#successor,
      emit: (fact) => this.tell(fact),
      run: (work) => this.#run(work),
      onTransition: () => this.#stepped(),
      onFrame: (frame) => this.#heard(frame),
    });
  }

  /** Opens the backchannel and enters WAITING. Rejects if the port of the backchannel can't be opened. */
  async start(): Promise<void> {
    const { arbitration, link, healthMonitor, clientNetworkMonitor } = this.components;
    await arbitration.checkGateway();
    // The disk may have failed meanwhile. Nothing would close the backchannel again.
    if (this.#isEnding) return;
    await link.open();
    healthMonitor.start();
    clientNetworkMonitor.start();
    this.tell({ type: 'started' });
  }

  /** Stops the server cleanly: answers what clients have sent, informs the peer, and releases the lock. */
  async stop(why: string): Promise<void> {
    const { link, timers } = this.components;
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
    timers.stopAll();
    link.leave();
    await clients.close(why, this.#successor);
    await arbiter.close(hasLock ? await this.#journalEnd() : undefined);
    await link.close();
    await replication.rest();
  }

  #stopWatching(): void {
    const { healthMonitor, clientNetworkMonitor, yieldMonitor } = this.components;
    this.#isEnding = true;
    for (const watch of [healthMonitor, clientNetworkMonitor, yieldMonitor]) watch.stop();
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

  /** Asks the other server to switch over, or hands over to it. `switchover.ts` handles the whole procedure. */
  askSwitchover(why: string): void {
    if (this.state === 'PASSIVE') this.components.link.send({ type: 'switchoverWanted', why });
    else this.tell({ type: 'switchoverAsked', why });
  }

  /** Sends a frame to the connected peer, for the replication. */
  send(frame: Frame): void {
    this.components.link.send(frame);
  }

  /**
   * Returns the state that this server would reach if it lost its peer now and everything worked. The steps
   * are pure, so nothing really happens.
   */
  takeoverDryRun(): StateName {
    const { step, replication } = this.#parts;
    return takeoverDryRun({ snapshot: this.snapshot, store: replication.replica.view(), step });
  }

  /**
   * Shuts down after a fatal error: disconnects clients and releases the lock. Reports nothing about the
   * store, which can't be trusted.
   */
  async abandon(why: string): Promise<void> {
    const { link, timers } = this.components;
    const { arbiter, clients, replication } = this.#parts;
    this.#stopWatching();
    replication.closeEpoch();
    timers.stopAll();
    link.leave();
    await clients.close(why, this.#successor);
    await arbiter.close();
    await link.close();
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
    const { clientActivation, stateLogger, timers } = this.components;
    const before = stateOf(this.snapshot);
    const step = this.#parts.step(this.snapshot, fact);
    const from = stepOf(this.snapshot);
    this.snapshot = step.snapshot;
    this.#debug(fact, from);
    if (!this.step.includes('.shrinking')) this.heldSince = null;
    else this.heldSince ??= this.#parts.clock.now();
    timers.obey(step.timers);
    // Execute the effects first. Whatever must stop has then stopped before anyone learns about the new state,
    // so the report is true.
    for (const order of step.orders) this.#obey(order);
    if (!this.isClaiming && !serves(this.state)) clientActivation.freePorts();
    if (this.state !== before) this.#changed(before);
    else if (this.state === 'WAITING') stateLogger.waits(this.memory.why);
    stateLogger.noticePeer(this.peerState, this.memory.lastReport);
    stateLogger.noticeForcing(this.#parts.replication.replica.store.identity.recordSeen);
    this.#stepped();
    // Never retry: what the disk holds is unknown until the store is opened and read again (rule Ack).
    if (fact.type === 'diskFailed') this.#parts.events.fatal(fact.why);
  }

  #stepped(): void {
    this.components.yieldMonitor.see();
    this.#parts.events.stepped();
  }

  // Effects -------------------------------------------------------------------------------------------------

  #obey(order: PairOrder): void {
    const { arbitration, clientActivation, helloBuilder, link, yieldMonitor } = this.components;
    const { arbiter, replication, clients, timing } = this.#parts;
    switch (order.type) {
      case 'askGateway':
        return this.#run(arbitration.askGateway());
      case 'readShare':
        return this.#run(arbitration.readShare());
      case 'restJournal':
        return this.#run(this.#restJournal());
      case 'takeLock':
        return this.#run(
          arbitration.takeLock(
            order.isPatient ? timing.activeLockReacquisitionInterval / 2 : 0,
            order.relief,
          ),
        );
      case 'releaseLock':
        return this.#run(arbiter.release());
      case 'bindPorts':
        return this.#run(clientActivation.bindPorts());
      case 'writeRecord':
        return this.#run(arbitration.writeRecord(order));
      case 'saveRecordSeen':
        return this.#run(this.#saveRecordSeen(order.record));
      case 'openEpoch':
        return this.#run(
          replication
            .openEpoch(order)
            .then(() => this.tell({ type: 'epochOpened', store: replication.replica.view() })),
        );
      case 'serve':
        return clientActivation.serve(order);
      case 'stopServing':
        return clientActivation.stopServing(order.why);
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
        const session = servingOf(this.snapshot);
        if (session !== null) link.send({ type: 'named', session, record: order.record });
        return;
      }
      case 'join':
        return replication.join(order.session, order.record);
      case 'leaveSession':
        return this.#run(replication.leaveSession());
      case 'sayHello':
        return link.sayHello();
      case 'tellCannotClaim':
        return link.send({ type: 'cannotClaim', why: order.why });
      case 'tellHandover':
        return link.send({
          type: 'handover',
          report: helloBuilder.report(),
          yields: yieldMonitor.isOwn(this.memory.why),
        });
      case 'drain':
        return this.#run(clients.drain().then(() => this.tell({ type: 'drained' })));
      case 'undrain':
        return clients.undrain();
      case 'dropChannel':
        return link.drop(order.why);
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
   * Runs effects that take time. The ports handle all expected failures, so after any other the process can't be
   * trusted to continue.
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

  // What the peer sends -------------------------------------------------------------------------------------

  #heard(frame: Frame): void {
    switch (frame.type) {
      case 'state':
        return this.tell({ type: 'peerReported', report: frame.report });
      case 'cannotClaim':
        return this.tell({ type: 'peerCannotClaim', why: frame.why });
      case 'switchoverWanted':
        return this.tell({ type: 'switchoverAsked', why: frame.why });
      case 'handover':
        this.components.yieldMonitor.takesOver(frame.yields === true);
        return this.tell({ type: 'handedOver', report: frame.report });
      case 'session':
        return this.tell({ type: 'sessionOffered', session: frame.session, record: frame.record });
      default:
        return this.#parts.replication.heard(frame);
    }
  }

  // What the peer is told -----------------------------------------------------------------------------------

  #changed(before: StateName): void {
    const { arbitration, helloBuilder, link, stateLogger } = this.components;
    // The check creates the relief file, so that a takeover never has to (rule Relief).
    if (this.state === 'PASSIVE') this.#run(arbitration.lookAtShare(() => false));
    helloBuilder.changed(before);
    stateLogger.changed(this.state, before, this.memory.why);
    link.send({ type: 'state', report: helloBuilder.report() });
  }

  #debug(fact: PairFact | TimerFact, from: string): void {
    this.#parts.log.say({ level: 'debug', text: `${fact.type}: ${from} → ${this.step}` });
  }
}
