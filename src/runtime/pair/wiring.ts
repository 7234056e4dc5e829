/** Wires the pair's runtime: creates the components of the driver and connects them with each other. */
import type { Clock, Log, Random } from '../../base/index.ts';
import {
  serves,
  type FormatTable,
  type Frame,
  type Incarnation,
  type KnownAddress,
  type LockSite,
  type PairFact,
  type PairOptions,
  type PairSnapshot,
  type ServerName,
  type stepPair,
  type TimerFact,
} from '../../core/pair/index.ts';
import type { Arbiter, Channel, ClientNetwork, Gateway } from '../../ports/index.ts';
import type { Replication } from '../replication/replication.ts';
import { Arbitration } from './arbitration.ts';
import { ClientSwitch, type ClientSide, type Successor } from './client-switch.ts';
import { ClientWatch } from './client-watch.ts';
import { ClockDifference } from './clock-difference.ts';
import { ConsoleLines } from './console-lines.ts';
import { Link } from './link.ts';
import { Lookout } from './lookout.ts';
import { Looks } from './looks.ts';
import type { PairView, PairViewSources } from './pair-view.ts';
import { SelfReport } from './self-report.ts';
import { Timers } from './timers.ts';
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

/** The driver's functions that its components call. None is called during the wiring. */
type DriverHooks = Readonly<{
  snapshot: () => PairSnapshot;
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
    clientNetworkMonitor: ClientWatch;
    healthMonitor: Lookout;
    stateLogger: ConsoleLines;
    timers: Timers;
    yieldMonitor: Yielding;
  }>;

export function wirePair(parts: DriverParts, view: PairView, hooks: DriverHooks): PairComponents {
  const { me, timing, channel, clock, log } = parts;
  const { snapshot, successor, emit, run, onTransition, onFrame } = hooks;
  // The address under which clients know this server; null if not known.
  let ownAddress = parts.addresses.own;
  const timers = new Timers(clock, emit);
  const stateLogger = new ConsoleLines(me, log, parts.site);
  const healthResults = new Looks(clock, onTransition);
  const yieldMonitor = new Yielding({
    clock,
    me,
    mayYield: () => view.step === 'ACTIVE.together',
    hasPeer: () => view.peerState !== 'DEAD',
    own: () => healthResults,
    peer: () => link.theirNeeds,
    order: (why) => parts.events.yields(why),
  });
  const arbitration = new Arbitration({
    arbiter: parts.arbiter,
    site: parts.site,
    gateway: parts.gateway,
    replica: parts.replication.replica,
    looks: healthResults,
    clock,
    log,
    takeOver: (end) => parts.replication.takeOver(end),
    follows: () => (view.state === 'PASSIVE' ? view.memory.relief?.epoch : undefined),
    tell: emit,
  });
  const helloBuilder = new SelfReport({
    me,
    incarnation: parts.incarnation,
    program: parts.program,
    formats: parts.formats,
    answers: parts.answers,
    peerAddress: parts.addresses.peer,
    clock,
    log,
    arbitration,
    replica: parts.replication.replica,
    snapshot,
  });
  const healthMonitor = new Lookout({
    clock,
    looks: healthResults,
    arbitration,
    lookAtPorts: () => parts.clients.look(),
    share: () => {
      if (view.memory.hold !== null) return 'held';
      // An active server without the lock constantly tries to get it back.
      return view.isClaiming || serves(view.state) ? 'busy' : 'free';
    },
    run,
  });
  const clientNetworkMonitor = new ClientWatch({
    clock,
    looks: healthResults,
    network: parts.clientNetwork,
    address: () => (ownAddress = view.peerHello?.yourAddress ?? ownAddress),
    hasPeer: () => view.peerState !== 'DEAD',
    run,
  });
  const clientActivation = new ClientSwitch({
    clients: parts.clients,
    replication: parts.replication,
    clock,
    successor,
    tell: emit,
    waits: (why) => stateLogger.waits(why),
    run,
    changed: () => {
      link.tellNow();
      onTransition();
    },
  });
  const clockSkewMonitor = new ClockDifference(clock, log);
  const link: Link = new Link(
    {
      me,
      channel,
      clock,
      log,
      times: { pingIntervalMs: timing.pingInterval, peerTimeoutMs: timing.peerTimeout },
      hello: () => helloBuilder.hello(),
      needs: () => ({ lacks: healthResults.lacks, has: healthResults.has }),
      uses: () => parts.replication.replica.store.uses,
      time: () => parts.clients.time(),
      formats: parts.formats,
      takesClients: () => clientActivation.takesClients,
      clients: () => parts.clients.stats().clients,
    },
    {
      met: (hellos, isNew) => {
        const whyOnceMore = helloBuilder.met(hellos);
        if (whyOnceMore !== null) link.drop(whyOnceMore);
        // The peer has not been told about a change of state between this server's hello and its own.
        if (hellos.mine.report.present !== view.state)
          link.send({ type: 'state', report: helloBuilder.report() });
        parts.replication.formats.peerChanged();
        emit({ type: isNew ? 'channelUp' : 'hellosRenewed', ...hellos });
        // Each hello of the peer restarts the timer after which this server would renew its own (REASONS.md N12).
        if (!isNew && view.state === 'WAITING') link.renewHello(timing.passiveLockAcquisitionInterval);
      },
      lost: (why) => {
        parts.replication.formats.peerChanged();
        emit({ type: 'channelLost', why });
      },
      time: (told) => {
        parts.clients.timeHeard(told);
        clockSkewMonitor.heard(told.wall);
      },
      usesMore: (uses) => {
        const { formats } = parts.replication;
        formats.peerChanged();
        if (view.peerServes) run(formats.follow(uses));
      },
      refused: () => emit({ type: 'peerRefused' }),
      frame: onFrame,
      learned: onTransition,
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
    stateLogger,
    timers,
    yieldMonitor,
  };
}
