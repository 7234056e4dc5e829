/**
 * Drives the state machine: turns its effects into calls to the ports, and their results into facts, one at a
 * time. It makes no decisions. Source: PROTOCOL.md §2, §3.
 */
import { unreachable, type StateName } from '../../base/index.ts';
import { CLAIM_SUFFIX, FORCED_CLAIM_SUFFIX } from '../../core/broker/index.ts';
import {
  claimId,
  firstStep,
  withLockLabels,
  lockId,
  pairId,
  serves,
  servingOf,
  stateOf,
  stepOf,
  whyLeaveOut,
  type ArbitrationRecord,
  type Frame,
  type JournalEnd,
  type PairFact,
  type PairEffect,
  type TimerFact,
} from '../../core/pair/index.ts';
import { withTimeout } from '../../ports/index.ts';
import type { ReportedStatus } from '../../reports/index.ts';
import type { Successor } from './client-activation.ts';
import { pairStatus } from './pair-status.ts';
import { PairView } from './pair-view.ts';
import { takeoverDryRun } from './takeover-dry-run.ts';
import { wirePair, type DriverDeps, type PairComponents } from './wiring.ts';

export class PairDriver extends PairView {
  /** How often the other server has handed over to this process. */
  peerHandovers = 0;
  protected readonly components: PairComponents;
  readonly #deps: DriverDeps;
  readonly #facts: (PairFact | TimerFact)[] = [];
  #isStepping = false;
  #isStopping = false;
  /**
   * The number of the last effect of each kind. Results of older effects are not reported, because they would be
   * mistaken for the latest result.
   */
  readonly #requestIds = { rest: 0, save: 0 };
  /**
   * The next active server if this one stops. This is the peer, even if it is unreachable, unless an operator
   * stops a server that is alone.
   */
  #successor: Successor = 'peer';

  constructor(deps: DriverDeps) {
    const { me, timing, mayFoundAlone, site, clock } = deps;
    super(firstStep({ me, timing, mayFoundAlone, mayRefill: site?.kind === 'witness' }).snapshot, clock);
    this.#deps = deps;
    this.components = wirePair(deps, this, {
      snapshot: () => this.snapshot,
      status: () => this.status(),
      successor: () => this.#successor,
      emit: (fact) => this.emit(fact),
      run: (work) => this.#run(work),
      onTransition: () => this.#onTransition(),
      onFrame: (frame) => this.#onFrame(frame),
    });
  }

  /** Opens the backchannel and enters WAITING. Rejects if the port of the backchannel can't be opened. */
  async start(): Promise<void> {
    const { arbitration, link, healthMonitor, clientNetworkMonitor } = this.components;
    await Promise.all([this.#deps.replication.halt.begin(), arbitration.checkGatewayAtStart()]);
    // The disk may have failed meanwhile. Nothing would close the backchannel again.
    if (this.#isStopping) return;
    await link.open();
    healthMonitor.start();
    clientNetworkMonitor.start();
    this.emit({ type: 'started' });
  }

  /** Stops the server cleanly: answers what clients have sent, informs the peer, and releases the lock. */
  async stop(why: string): Promise<void> {
    const { link, timers } = this.components;
    const { arbiter, clients, replication, clock, timing } = this.#deps;
    this.#stopMonitors();
    const timeout = new Promise<void>((resolve) => clock.after(timing.handoverTimeout, resolve));
    // This includes entries that the servers create for themselves. If the passive did not get one of them,
    // this server could not return alone (rule Stop).
    const drains = (): Promise<void> =>
      clients.drain(timing.handoverTimeout).then(() => replication.pipeline.idle());
    if (serves(this.state)) await Promise.race([drains(), timeout]);
    if (this.peerState === 'DEAD') this.#successor = 'nobody';
    const hasLock = this.context.hold !== null;
    this.emit({ type: 'stopAsked', why });
    timers.stopAll();
    link.leave();
    await clients.close(why, this.#successor);
    await arbiter.close(hasLock ? await this.#journalEnd() : undefined);
    await link.close();
    await replication.quiesce();
  }

  #stopMonitors(): void {
    const { healthMonitor, clientNetworkMonitor, yieldMonitor, replication } = this.components;
    this.#isStopping = true;
    this.#deps.events.stopping();
    for (const monitor of [healthMonitor, clientNetworkMonitor, yieldMonitor, replication.writes])
      monitor.stop();
  }

  /**
   * Returns the end of the journal for the other server (rule Stop). Returns nothing if the disk takes too
   * long, because the lock must not be held for that.
   */
  #journalEnd(): Promise<JournalEnd | undefined> {
    const { replication, clock, timing } = this.#deps;
    return withTimeout(clock, timing.keeperTimeout / 2, () => replication.journalEnd());
  }

  /** Asks the other server to switch over, or hands over to it. `switchover.ts` handles the whole procedure. `yields`: by rule Yield. */
  requestSwitchover(why: string, yields = false): void {
    if (this.state === 'PASSIVE') this.components.link.send({ type: 'switchoverWanted', why });
    else this.emit({ type: 'switchoverAsked', why, yields });
  }

  /** Returns this server's status, for a verdict. */
  status(): ReportedStatus {
    return pairStatus(this, this.#deps);
  }

  /** Returns why this server continues without its standby (rule Crawl); null if it does not. */
  whyLeftOut(): string | null {
    return this.#deps.leavesSlowDisk ? whyLeaveOut(this.health.lacks, this.peerLacks ?? []) : null;
  }

  /** Tells the peer at once what this server's store uses, and whether its profile holds the upgrade. */
  announceFormats(): void {
    this.components.link.sendBeat();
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
    const { step, replication } = this.#deps;
    return takeoverDryRun({ snapshot: this.snapshot, store: replication.replica.view(), step });
  }

  /**
   * Shuts down after a fatal error: disconnects clients and releases the lock. Reports nothing about the
   * store, which can't be trusted.
   */
  async abandon(why: string): Promise<void> {
    const { link, timers } = this.components;
    const { arbiter, clients, replication } = this.#deps;
    this.#stopMonitors();
    replication.closeEpoch();
    timers.stopAll();
    link.leave();
    await clients.close(why, this.#successor);
    await arbiter.close();
    await link.close();
  }

  /** Processes a fact immediately, or after the step in progress. */
  emit(fact: PairFact | TimerFact): void {
    this.#facts.push(fact);
    if (this.#isStepping) return;
    this.#isStepping = true;
    try {
      for (let next = this.#facts.shift(); next !== undefined; next = this.#facts.shift())
        this.#processFact(next);
    } finally {
      this.#isStepping = false;
    }
  }

  #processFact(fact: PairFact | TimerFact): void {
    const { clientActivation, stateLogger, timers } = this.components;
    const before = stateOf(this.snapshot);
    const step = this.#deps.step(this.snapshot, fact);
    const from = stepOf(this.snapshot);
    this.snapshot = step.snapshot;
    this.#debug(fact, from);
    if (!this.step.includes('.shrinking')) this.heldSince = null;
    else this.heldSince ??= this.#deps.clock.now();
    timers.execute(step.timers);
    // Execute the effects first. Whatever must stop has then stopped before anyone learns about the new state,
    // so the report is true.
    for (const effect of step.effects) this.#execute(effect);
    if (!this.isClaiming && !serves(this.state)) clientActivation.freePorts();
    if (this.state !== before) this.#onStateChange(before);
    else if (this.state === 'WAITING') stateLogger.logWaitReason(this.context.why);
    stateLogger.logPeerState(this.peerState, this.context.lastReport);
    stateLogger.logForcedClaims(this.#deps.replication.replica.store.identity.recordSeen);
    this.#onTransition();
    // Never retry: what the disk holds is unknown until the store is opened and read again (rule Ack).
    if (fact.type === 'diskFailed') this.#deps.events.fatal(fact.why);
  }

  #onTransition(): void {
    const { journal } = this.#deps.replication.replica.store;
    // By now, the standby has set aside all that the active server is missing (rule Tail).
    if (journal.badTailAfter !== null && (this.state === 'PASSIVE' || this.step === 'ACTIVE.together'))
      void journal.forgetBadTail();
    this.components.yieldMonitor.update();
    this.#deps.replication.formats.review();
    this.#deps.events.onTransition();
  }

  // Effects -------------------------------------------------------------------------------------------------

  #execute(effect: PairEffect): void {
    const { arbitration, clientActivation, helloBuilder, link } = this.components;
    const { arbiter, replication, clients, timing } = this.#deps;
    switch (effect.type) {
      case 'askGateway':
        return this.#run(arbitration.probeGateway(effect.afterWrites && replication.writes.returned()));
      case 'readShare':
        return this.#run(arbitration.readShare());
      case 'restJournal':
        return this.#run(this.#quiesceJournal());
      case 'takeLock':
        return this.#run(
          arbitration.takeLock(
            effect.isPatient ? timing.activeLockReacquisitionInterval / 2 : 0,
            effect.relief,
          ),
        );
      case 'releaseLock':
        return this.#run(arbiter.release());
      case 'bindPorts':
        return this.#run(clientActivation.bindPorts(this.peerState === 'WAITING'));
      case 'writeRecord':
        return this.#run(arbitration.writeRecord(effect));
      case 'saveRecordSeen':
        return this.#run(this.#saveRecordSeen(effect.record));
      case 'openEpoch':
        return this.#run(this.#openEpoch(effect));
      case 'serve':
        return clientActivation.serve(effect);
      case 'stopServing':
        return clientActivation.stopServing(effect.why);
      case 'require':
        return replication.leader?.writer.require(effect.confirmed, effect.attempted);
      case 'beginSession':
        return replication.leader?.beginSession(effect.session, effect.record);
      case 'endSession':
        return replication.leader?.endSession();
      case 'proveJoiner':
        return replication.leader?.proveJoiner();
      case 'awaitLevel':
        return replication.leader?.sender?.awaitLevel();
      case 'tellNamed': {
        const session = servingOf(this.snapshot);
        if (session !== null) link.send({ type: 'named', session, record: effect.record });
        return;
      }
      case 'join':
        return replication.join(effect.session, effect.record);
      case 'leaveSession':
        return this.#run(replication.leaveSession());
      case 'sayHello':
        return link.sendHello();
      case 'tellCannotClaim':
        return link.send({ type: 'cannotClaim', why: effect.why });
      case 'tellHandover':
        return link.send({
          type: 'handover',
          report: helloBuilder.report(),
          yields: effect.yields,
        });
      case 'drain':
        return this.#run(
          clients.drain(this.#deps.timing.handoverTimeout).then(() => this.emit({ type: 'drained' })),
        );
      case 'undrain':
        return clients.undrain();
      case 'dropChannel':
        return link.drop(effect.why);
      case 'warn':
        return this.#deps.log.write({
          level: 'warn',
          code: effect.code,
          text: withLockLabels(this.#deps.site, effect.text),
        });
      default:
        return unreachable(effect);
    }
  }

  /**
   * Runs effects that take time. The ports handle all expected failures, so after any other the process can't be
   * trusted to continue.
   */
  #run(work: Promise<void>): void {
    work.catch((failure: unknown) =>
      this.#deps.events.fatal(
        failure instanceof Error ? (failure.stack ?? failure.message) : String(failure),
      ),
    );
  }

  async #saveRecordSeen(record: ArbitrationRecord): Promise<void> {
    const requestId = ++this.#requestIds.save;
    const { formats, replica } = this.#deps.replication;
    const isFounding = replica.lastSeq === 0 && record.forced.length === 0;
    await Promise.all([
      this.isClaiming ? formats.beforeClaim(isFounding, this.context.mayFoundAlone) : null,
      replica.saveRecordSeen(record),
    ]);
    if (requestId === this.#requestIds.save) this.emit({ type: 'recordSaved' });
  }

  async #openEpoch(claim: Extract<PairEffect, { type: 'openEpoch' }>): Promise<void> {
    const { replication } = this.#deps;
    await replication.openEpoch(claim);
    // Rule Stall may have ended this claim, and another may have begun.
    if (this.context.claim?.claimId === claim.claimId)
      this.emit({ type: 'epochOpened', store: replication.replica.view() });
  }

  async #quiesceJournal(): Promise<void> {
    const { replication, random } = this.#deps;
    const requestId = ++this.#requestIds.rest;
    await replication.quiesceForClaim();
    if (requestId !== this.#requestIds.rest) return;
    const ids = {
      claimId: claimId(random.id() + (this.context.force === null ? CLAIM_SUFFIX : FORCED_CLAIM_SUFFIX)),
      pairId: pairId(random.id()),
      lockId: lockId(random.id()),
    };
    this.emit({ type: 'journalRested', ids });
  }

  // What the peer sends -------------------------------------------------------------------------------------

  #onFrame(frame: Frame): void {
    switch (frame.type) {
      case 'state':
        if (frame.report.present === 'STOPPED')
          this.#deps.replication.leader?.writer.progress.forgetFailures();
        return this.emit({ type: 'peerReported', report: frame.report });
      case 'cannotClaim':
        return this.emit({ type: 'peerCannotClaim', why: frame.why });
      case 'switchoverWanted':
        return this.emit({ type: 'switchoverAsked', why: frame.why });
      case 'handover':
        this.peerHandovers += 1;
        this.components.yieldMonitor.onHandover(frame.yields === true);
        return this.emit({ type: 'handedOver', report: frame.report });
      case 'session':
        return this.emit({ type: 'sessionOffered', session: frame.session, record: frame.record });
      default:
        return this.#deps.replication.onFrame(frame);
    }
  }

  // What the peer is told -----------------------------------------------------------------------------------

  #onStateChange(before: StateName): void {
    const { arbitration, helloBuilder, link, stateLogger } = this.components;
    // The check creates the relief file, so that a takeover never has to (rule Relief).
    if (this.state === 'PASSIVE') this.#run(arbitration.checkShareHealth(async () => false));
    helloBuilder.changed(before);
    stateLogger.logTransition(this.state, before, this.context.why);
    link.send({ type: 'state', report: helloBuilder.report() });
  }

  #debug(fact: PairFact | TimerFact, from: string): void {
    this.#deps.log.write({ level: 'debug', text: `${fact.type}: ${from} → ${this.step}` });
  }
}
