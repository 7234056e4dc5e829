/** Wires the pair's runtime: creates the components of the driver and connects them with each other. */
import type { Clock, Log, Random, ServerName, StateCapacity } from '../../base/index.ts';
import type {
  Standing,
  Formats,
  Frame,
  Incarnation,
  KnownAddress,
  LockLocation,
  PairFact,
  PairOptions,
  PairSnapshot,
  stepPair,
  TimerFact,
} from '../../core/pair/index.ts';
import type { Arbiter, Channel, ClientNetwork, Gateway } from '../../ports/index.ts';
import type { Replication } from '../replication/replication.ts';
import type { ReportedStatus } from '../../reports/index.ts';
import { Arbitration } from './arbitration.ts';
import { ClientActivation, type ClientSide, type Successor } from './client-activation.ts';
import { ClientNetworkMonitor } from './client-network-monitor.ts';
import { ClockSkewMonitor } from './clock-skew-monitor.ts';
import { DiskHealth } from './disk-health.ts';
import { StateLogger } from './state-logger.ts';
import { PeerLink } from './peer-link.ts';
import { HealthMonitor } from './health-monitor.ts';
import { HealthResults } from './health-results.ts';
import type { PairView, PairViewSources } from './pair-view.ts';
import { HelloBuilder } from './hello-builder.ts';
import { LockHealth } from './lock-health.ts';
import { Timers } from './timers.ts';
import { YieldMonitor } from './yield-monitor.ts';

export type DriverDeps = Readonly<{
  me: ServerName;
  incarnation: Incarnation;
  timing: PairOptions;
  /** The release of this program, and the formats that it knows (rule Formats). */
  program: string;
  formats: Formats;
  /** True while the profile holds the step to the current format. */
  holdsUpgrade: () => boolean;
  /** Subjects of requests that this server answers in addition to frames. */
  answers: () => readonly string[];
  /**
   * Addresses under which clients know the peer, and this server if the peer does not report one; null if not
   * known.
   */
  addresses: Readonly<{ peer: KnownAddress; own: KnownAddress | null }>;
  mayFoundAlone: boolean;
  /** True if the pair may continue without a slow disk (rule Crawl). */
  leavesSlowDisk: boolean;
  /** The most state that this server can hold. Absent: there is no limit. */
  capacity?: StateCapacity | undefined;
  /** Selects the wording of messages. The default is the wording for a share. */
  site?: LockLocation | undefined;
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
    onTransition: () => void;
    /**
     * Requests a switchover for this reason, as an operator would, because the passive is better off (rule
     * Yield).
     */
    yields: (why: string) => void;
    /** The server begins to stop, cleanly or not. */
    stopping: () => void;
    /** This process can't continue. */
    fatal: (why: string) => void;
  }>;
}>;

/** The driver's functions that its components call. None is called during the wiring. */
type DriverHooks = Readonly<{
  snapshot: () => PairSnapshot;
  status: () => ReportedStatus;
  successor: () => Successor;
  emit: (fact: PairFact | TimerFact) => void;
  /** Runs work in the background. An unexpected failure ends the process. */
  run: (work: Promise<void>) => void;
  /** Something has changed that the rest of the server can see. */
  onTransition: () => void;
  onFrame: (frame: Frame) => void;
}>;

export type PairComponents = PairViewSources &
  Readonly<{
    clientNetworkMonitor: ClientNetworkMonitor;
    healthMonitor: HealthMonitor;
    stateLogger: StateLogger;
    timers: Timers;
    yieldMonitor: YieldMonitor;
  }>;

/** A switchover waits for up to this many writes in a row. A disk that is too slow for that counts as stalled. */
const DRAIN_WRITES = 4;

export function wirePair(deps: DriverDeps, view: PairView, hooks: DriverHooks): PairComponents {
  const { me, timing, channel, clock, log } = deps;
  const { snapshot, successor, emit, run, onTransition, onFrame } = hooks;
  // The address under which clients know this server; null if not known.
  let ownAddress = deps.addresses.own;
  const timers = new Timers(clock, emit);
  const stateLogger = new StateLogger(me, log, deps.site);
  const healthResults = new HealthResults(clock, onTransition);
  const yieldMonitor = new YieldMonitor({
    clock,
    me,
    mayYield: () => view.step === 'ACTIVE.together',
    hasPeer: () => view.peerState !== 'DEAD',
    own: () => healthResults,
    peer: () => link.theirNeeds,
    leavesSlowDisk: deps.leavesSlowDisk,
    requestSwitchover: (why, need) => {
      const { writes } = deps.replication;
      if (need === 'speed' && DRAIN_WRITES * writes.usualMs > timing.handoverTimeout) run(writes.stall(why));
      else deps.events.yields(why);
    },
  });
  const standing = (): Standing => ({
    state: view.state,
    context: view.context,
    store: deps.replication.replica.view(),
  });
  const lockHealth = new LockHealth({ clock, site: deps.site, standing });
  const arbitration = new Arbitration({
    standing,
    lockHealth,
    arbiter: deps.arbiter,
    site: deps.site,
    gateway: deps.gateway,
    replica: deps.replication.replica,
    health: healthResults,
    clock,
    log,
    appendStopNoteEntries: (end) => deps.replication.appendStopNoteEntries(end),
    follows: () => (view.state === 'PASSIVE' ? view.context.relief?.epoch : undefined),
    emit,
  });
  const helloBuilder = new HelloBuilder({
    me,
    incarnation: deps.incarnation,
    program: deps.program,
    formats: deps.formats,
    answers: deps.answers,
    peerAddress: deps.addresses.peer,
    clock,
    log,
    arbitration,
    replica: deps.replication.replica,
    snapshot,
  });
  const healthMonitor = new HealthMonitor({
    ...{ clock, timing, view, lockHealth, run },
    status: hooks.status,
    diskHealth: new DiskHealth(deps.replication, () => link.theirWriteMs),
    checkPorts: () => deps.clients.checkPorts(),
  });
  const clientNetworkMonitor = new ClientNetworkMonitor({
    clock,
    health: healthResults,
    network: deps.clientNetwork,
    address: () => (ownAddress = view.peerHello?.yourAddress ?? ownAddress),
    hasPeer: () => view.peerState !== 'DEAD',
    run,
  });
  const clientActivation = new ClientActivation({
    clients: deps.clients,
    replication: deps.replication,
    clock,
    successor,
    emit,
    logWaitReason: (why) => stateLogger.logWaitReason(why),
    run,
    changed: () => {
      link.sendBeat();
      onTransition();
    },
  });
  const clockSkewMonitor = new ClockSkewMonitor(clock, log);
  const link: PeerLink = new PeerLink(
    {
      me,
      channel,
      clock,
      log,
      times: { pingIntervalMs: timing.pingInterval, peerTimeoutMs: timing.peerTimeout },
      hello: () => helloBuilder.hello(),
      needs: () => ({ lacks: healthResults.lacks, has: healthResults.has }),
      uses: () => deps.replication.replica.store.uses,
      writeMs: () => deps.replication.writes.usualMs,
      time: () => deps.clients.time(),
      holdsUpgrade: deps.holdsUpgrade,
      capacity: deps.capacity,
      diskBytes: () => deps.replication.stateSpace?.capacity,
      takesClients: () => clientActivation.takesClients,
      clients: () => deps.clients.stats().clients,
      sync: () => deps.replication.leader?.syncReport ?? null,
    },
    {
      onHello: (hellos, isNew) => {
        const isNewlyRefused = helloBuilder.onHello(hellos);
        // The peer has not been told about a change of state between this server's hello and its own.
        if (isNewlyRefused || hellos.mine.report.present !== view.state)
          link.send({ type: 'state', report: helloBuilder.report() });
        emit({ type: isNew ? 'channelUp' : 'hellosRenewed', ...hellos });
        // Each hello of the peer restarts the timer after which this server would renew its own (REASONS.md N12).
        if (!isNew && view.state === 'WAITING') link.renewHello(timing.passiveLockAcquisitionInterval);
      },
      lost: (why) => emit({ type: 'channelLost', why }),
      time: (report) => {
        deps.clients.onPeerTime(report);
        clockSkewMonitor.onPeerTime(report.wall);
      },
      usesMore: (uses) => {
        const { formats } = deps.replication;
        formats.review();
        if (view.peerServes) run(formats.follow(uses));
      },
      refused: () => emit({ type: 'peerRefused' }),
      frame: onFrame,
      onPeerChanged: onTransition,
    },
  );
  return {
    arbitration,
    clientActivation,
    clientNetworkMonitor,
    healthMonitor,
    healthResults,
    helloBuilder,
    link,
    replication: deps.replication,
    stateLogger,
    timers,
    yieldMonitor,
  };
}
