/**
 * Opens one server from its ports and connects its parts: the broker's state, replication, client connections
 * and the pair's driver. `server/` passes real ports, and the simulator its own. So the simulator runs the
 * same wiring as the shipped program.
 */
import {
  required,
  turnsOf,
  topicStyleOf,
  type Turns,
  type Clock,
  type Log,
  type Random,
  type ServerName,
  type VirtualTopics,
} from '../../base/index.ts';
import { Broker, type DeclaredQueue, type PagingSizes } from '../../core/broker/index.ts';
import { forcedSeqOf, type PairFact, type Stamp } from '../../core/pair/index.ts';
import {
  withTimeout,
  type Arbiter,
  type ArbiterEvents,
  type Channel,
  type ClientNetwork,
  type Gateway,
  type Listener,
  type StoreRoot,
} from '../../ports/index.ts';
import type { AccessController } from '../access/index.ts';
import {
  SharedBudget,
  JmsService,
  jmsProtocols,
  Connections,
  TrailKeeper,
  type TrailSettings,
  mqttProtocol,
  Admission,
  type AmqpOptions,
  type StompOptions,
  type MqttOptions,
  type MqttProtocolDeps,
  type ConnectionContext,
  type Destinations,
} from '../connections/index.ts';
import { ReplicatedMetadata } from '../metadata/index.ts';
import { PairDriver, type DriverDeps } from '../pair/index.ts';
import {
  AUTO_QUEUE_DEFAULTS,
  DelayedPublisher,
  DestinationManager,
  BacklogIndexer,
  BacklogMonitor,
  DiskShares,
  DispatchTimer,
  ForwardIntake,
  QueueDeclarer,
  QueueMessages,
  DropTotals,
  createExpirySweep,
  SettingsResolver,
  SettingsSweep,
  createNameReview,
  temporarySizeQuota,
  createDeliveryTracker,
  type AutoQueueOptions,
  type QueuePatterns,
  type DurableSubscriptionOptions,
} from '../queues/index.ts';
import { StoreRepair, type CopiesRpc } from '../repair/index.ts';
import { Replication, type ReplicationDeps, type DiskReserve } from '../replication/index.ts';
import type { StoreCheckOptions } from '../replication/options.ts';
import { OperatorPublisher, Watches } from '../topics/index.ts';
import { pairLabel } from './pair-label.ts';
import { Quarantine, type RestoredStore } from './quarantine.ts';
import type { AttachedPlugin, PluginHost, ServerPlugin } from './plugin.ts';

export type ServerPorts = Readonly<{
  clock: Clock;
  random: Random;
  log: Log;
  root: StoreRoot;
  arbiter: (events: ArbiterEvents) => Arbiter;
  gateway: Gateway;
  channel: Channel;
  listeners: readonly Listener[];
  clientNetwork: ClientNetwork;
  rpc?: CopiesRpc;
  /** Gets the time that each append to the journal has taken. */
  appended?: (ms: number) => void;
  stackOf?: ReplicationDeps['stackOf'];
  /** Gets the size of each state that has become garbage, before the next one is loaded. */
  stateDropped?: (bytes: number) => void;
}>;

export type ServerSettings = Readonly<{
  mqtt: MqttOptions;
  amqp: AmqpOptions;
  stomp?: StompOptions;
  /** Decides who may connect, by the users and rules of this broker. */
  access: (broker: Broker) => AccessController;
  clients: Omit<MqttProtocolDeps, 'options' | 'memory' | 'pair' | 'admission'>;
  paging: PagingSizes;
  /** As in `ConnectionsDeps`. */
  deliveryBytesMax?: number | undefined;
  checkpoint: ReplicationDeps['times']['checkpoint'];
  diskReserve: DiskReserve;
  storeCheck: StoreCheckOptions;
  /** The queues to declare while this server is active, besides those of plugins. */
  queues: readonly DeclaredQueue[];
  /** Absent: the defaults. */
  autoQueues?: AutoQueueOptions;
  durableSubscriptions?: DurableSubscriptionOptions;
  queueSettings?: QueuePatterns;
  virtualTopicOf?: VirtualTopics | undefined;
  /** The simulator lowers it. */
  commitPartCopies?: number | undefined;
  /** Absent: it has none. */
  hasArchive?: () => boolean;
  /** Returns null unless an archive wants notes. Call `trail.update` after a change. */
  trail?: (() => TrailSettings | null) | undefined;
  /** Absent or null: no store of this server comes from a backup. */
  restored?: RestoredStore | null;
  plugins: readonly ServerPlugin[];
  /** The name of the pair. */
  pair: string;
}> &
  Pick<
    DriverDeps,
    | 'me'
    | 'capacity'
    | 'incarnation'
    | 'timing'
    | 'program'
    | 'formats'
    | 'holdsUpgrade'
    | 'answers'
    | 'addresses'
    | 'mayFoundAlone'
    | 'leavesSlowDisk'
    | 'site'
    | 'step'
  >;

/** These are only called after the server was opened. */
export type ServerEvents = Omit<DriverDeps['events'], 'fatal' | 'stopping'> &
  Readonly<{
    /** This server is active and has committed an entry. */
    committed?: (stamp: Stamp) => void;
    /**
     * The process can't continue, and its store must stay as it is. Called once. `released`: the lock was
     * released, or the keeper is not responding.
     */
    failed: (why: string, released: Promise<void>) => void;
  }>;

const queuesToDeclare = (queues: readonly DeclaredQueue[], { plugins }: ServerSettings): DeclaredQueue[] => [
  ...queues,
  ...plugins
    .flatMap((plugin) => plugin.queues)
    .filter(({ name }) => !queues.some((own) => own.name === name)),
];

const hasJms = ({ listeners }: ServerPorts): boolean => listeners.some(({ protocol }) => protocol !== 'mqtt');

export class ServerCore {
  readonly me: ServerName;
  readonly turns: Turns;
  readonly broker: Broker;
  readonly replication: Replication;
  readonly connections: Connections;
  readonly admission: Admission;
  readonly amqp: JmsService;
  readonly access: AccessController;
  readonly metadata: ReplicatedMetadata;
  readonly quarantine: Quarantine;
  readonly declarations: QueueDeclarer;
  readonly drops: PluginHost['drops'];
  readonly destinations: Destinations;
  readonly intake: ForwardIntake;
  readonly publisher: OperatorPublisher;
  readonly watches: Watches;
  readonly trail: TrailKeeper;
  readonly queueMessages: QueueMessages;
  readonly pair: PairDriver;
  readonly repair: StoreRepair;
  readonly resolver: SettingsResolver;
  readonly settingsSweep: SettingsSweep;
  readonly shares: DiskShares;
  readonly backlogs: BacklogMonitor;
  #queues: readonly DeclaredQueue[];
  #patterns: QueuePatterns;
  readonly #limits: Pick<ServerSettings, 'mqtt' | 'diskReserve'>;
  readonly #autoQueues: AutoQueueOptions;
  readonly #durableSubscriptions: DurableSubscriptionOptions = { whenFull: 'refuse', deleteAfter: 0 };
  #hasFailed = false;

  /** Opens the store. `pair.start()` then looks for the other server. */
  static async open(given: ServerSettings, ports: ServerPorts, events: ServerEvents): Promise<ServerCore> {
    // The parts share these copies, which `setMqtt` changes.
    const settings = { ...given, mqtt: { ...given.mqtt }, diskReserve: { ...given.diskReserve } };
    const { timing, mqtt, paging, checkpoint, diskReserve, formats } = settings;
    const { clock, log, root } = ports;
    // The store opens before the parts that it reports to exist.
    const late: { server: ServerCore | null } = { server: null };
    const emit = (fact: PairFact): void => late.server?.pair.emit(fact);
    const arbiter = ports.arbiter({
      lockLost: (why) => emit({ type: 'lockLost', why }),
      lockMoved: () => late.server?.pair.arbitration.lockMoved(),
    });
    const broker = new Broker(paging, mqtt.localQueuesSizeMax);
    broker.onDropped = ports.stateDropped;
    const replication = await Replication.open({
      root,
      broker,
      clock,
      log,
      formats,
      holdsUpgrade: settings.holdsUpgrade,
      hasArchive: settings.hasArchive,
      program: settings.program,
      stackOf: ports.stackOf,
      appended: ports.appended,
      times: { ...timing, checkpoint },
      hooks: {
        emit,
        send: (frame) => late.server?.pair.send(frame),
        readShareView: () =>
          late.server?.pair.arbitration.refreshShareView() ?? Promise.resolve({ kind: 'unreachable' }),
        peer: () => late.server?.pair.upgradePeer ?? null,
        announceFormats: () => late.server?.pair.announceFormats(),
        peerLacks: () => late.server?.pair.peerLacks ?? [],
        peerBadTail: () => late.server?.pair.peerHello?.badTailAfter,
        shrinkOutlook: () => late.server?.pair.shrinkOutlook ?? 'impossible',
        whyLeftOut: () => late.server?.pair.whyLeftOut() ?? null,
        committed: (stamp) => {
          if (late.server !== null) events.committed?.(stamp);
          arbiter.committed(stamp);
        },
        applied: () => {
          late.server?.shares.update();
          late.server?.connections.applied();
        },
      },
      lowDisk: {
        bounds: diskReserve,
        beatMs: Math.min(timing.pingInterval, timing.ackTimeout / 4),
        onResult: (result) => late.server?.pair.health.record('room', result),
        isPeerShort: () => late.server?.pair.peerLacks?.some(({ need }) => need === 'room') ?? false,
      },
    });
    late.server = new ServerCore(settings, ports, events, { arbiter, broker, replication });
    return late.server;
  }

  private constructor(
    settings: ServerSettings,
    ports: ServerPorts,
    events: ServerEvents,
    {
      arbiter,
      broker,
      replication,
    }: Readonly<{ arbiter: Arbiter; broker: Broker; replication: Replication }>,
  ) {
    const { me, incarnation, timing, program, formats, answers, addresses, mayFoundAlone, step } = settings;
    const { clock, random, log, gateway, channel, listeners, clientNetwork } = ports;
    this.me = me;
    this.turns = turnsOf(clock);
    this.#limits = settings;
    this.#queues = settings.queues;
    const autoQueues = (this.#autoQueues = { ...(settings.autoQueues ?? AUTO_QUEUE_DEFAULTS) });
    this.broker = broker;
    this.access = settings.access(broker);
    this.replication = replication;
    const now = (): number => this.connections.now();
    this.metadata = new ReplicatedMetadata({ broker, proposals: replication.pipeline, clock, now });
    this.quarantine = new Quarantine({
      restored: settings.restored ?? null,
      replica: replication.replica,
      metadata: this.metadata,
    });
    const isCurrent = (): boolean => replication.formats.isCurrent;
    const shares = (this.shares = new DiskShares({
      ...{ me, broker },
      metadata: this.metadata,
      own: () => replication.stateSpace,
      peer: () => this.pair.peerDisk,
    }));
    this.#patterns = settings.queueSettings ?? {};
    const resolver = (this.resolver = new SettingsResolver({
      autoQueues,
      mqtt: settings.mqtt,
      durableSubscriptions: Object.assign(this.#durableSubscriptions, settings.durableSubscriptions),
      patterns: () => this.#patterns,
      hasQueue: (name) => broker.queues.get(name) !== null,
      isSharedDeadLetterQueue: (name) => broker.queues.deadLetterQueues.isShared(name),
      isCurrent,
    }));
    const sweep = {
      resolver,
      isInProfile: (name: string) => this.#queues.some((queue) => queue.name === name),
      redeclare: () => this.declarations.redeclare(),
    };
    this.declarations = new QueueDeclarer({
      queues: () =>
        queuesToDeclare(
          this.#queues.map((queue) => resolver.resolve({ ...queue, origin: 'profile' })),
          settings,
        ),
      broker,
      propose: (op, done) => replication.pipeline.propose(op, done),
      onDeclared: () => attached.forEach((plugin) => plugin.declared()),
    });
    const pair = (): string => pairLabel(settings.pair, replication.replica.store.identity.pairId ?? '');
    const isDiskFull = (): boolean => replication.pipeline.isDiskFull();
    const admission = new Admission({
      broker,
      options: settings.mqtt,
      isOverQuota: temporarySizeQuota(autoQueues, broker, clock),
      isDiskFull,
      whyNoMemory: (op) => this.connections.memoryGate.admit(op),
    });
    this.admission = admission;
    broker.headers.epochs = () => replication.replica.store.journal.epochs;
    broker.headers.toWall = (at) => this.connections.pairClock.toWall(at);
    // The connections create these, because they work only while they are open.
    const late: {
      sweep?: SettingsSweep;
      drops?: DropTotals;
      destinations?: Destinations;
      intake?: ForwardIntake;
      publisher?: OperatorPublisher;
      watches?: Watches;
      trail?: TrailKeeper;
      messages?: QueueMessages;
      jms?: JmsService;
      backlogs?: BacklogMonitor;
    } = {};
    const jms = {
      protocols: jmsProtocols(settings),
      options: settings.mqtt,
      amqp: settings.amqp,
      admission,
      destinations: () => this.destinations,
      intake: () => required(late.intake, 'the intake'),
      containerId: pair,
      version: program,
      peerReference: settings.clients.peerReference,
      isEnabled: hasJms(ports),
      forcedSeq: () => forcedSeqOf(replication.replica.view()),
    };
    const attached: AttachedPlugin[] = [];
    const attach = (plugin: ServerPlugin) => (context: ConnectionContext) => {
      const { metadata, declarations } = this;
      const drops = required(late.drops, 'the totals of dropped messages');
      const one = plugin.attach(context, {
        admission,
        broker,
        replication,
        metadata,
        declarations,
        drops,
        ensureQueue: (name) => this.destinations.ensureQueue(name),
        intake: jms.intake(),
        amqp: settings.amqp,
        pairLabel: pair,
        isActiveInQuarantine: () => this.connections.isOpen && this.quarantine.current !== null,
        log,
      });
      attached.push(one);
      return one;
    };
    const memory = new SharedBudget(settings.amqp);
    this.connections = new Connections({
      broker,
      proposals: replication.pipeline,
      access: this.access,
      listeners,
      clock,
      random,
      log,
      options: settings.mqtt,
      isCurrent,
      allowed: () => this.quarantine.current?.allows ?? 'everything',
      memory,
      deliveryBytesMax: settings.deliveryBytesMax,
      capacities: { own: settings.capacity, ofStandby: () => this.pair.standbyCapacity },
      protocols: {
        mqtt: mqttProtocol({ options: settings.mqtt, memory, pair, admission, ...settings.clients }),
        jms: (context) => (late.jms = new JmsService({ ...jms, memory }, context)),
      },
      plugins: [
        (context) => (late.trail = new TrailKeeper(context, () => settings.trail?.() ?? null)),
        // First, so that its note precedes every other entry.
        () => this.quarantine,
        (context) =>
          createDeliveryTracker(context, {
            metadata: this.metadata,
            forcedSeq: jms.forcedSeq,
          }),
        () => ({ inQuarantine: 'runs', begin: () => this.repair.cut.onActive() }),
        () => this.declarations,
        (context) => (late.sweep = new SettingsSweep(sweep, context)),
        createExpirySweep,
        (context) => (late.drops = new DropTotals({ ...context, metadata: this.metadata })),
        (context) => {
          const drops = required(late.drops, 'the totals of dropped messages');
          return (late.destinations = new DestinationManager(
            {
              autoQueues,
              mqtt: settings.mqtt,
              resolver,
              isCurrent,
              durableSubscriptions: this.#durableSubscriptions,
              drops,
              metadata: this.metadata,
              virtualTopicOf: settings.virtualTopicOf,
              commitPartCopies: settings.commitPartCopies,
            },
            context,
          ));
        },
        (context) => new DelayedPublisher({ admission, destinations: jms.destinations }, context),
        (context) =>
          createNameReview(
            context,
            jms.isEnabled
              ? topicStyleOf(
                  ports.listeners.map(({ protocol }) => protocol),
                  settings.amqp.topicNames,
                )
              : null,
          ),
        (context) => (late.intake = new ForwardIntake(context, this.metadata)),
        (context) => new BacklogIndexer(context),
        (context) =>
          (late.backlogs = new BacklogMonitor(
            {
              shares,
              diskSize: () => replication.disk?.total ?? 0,
              checkpoint: () => replication.checkpoint(),
            },
            context,
          )),
        (context) => new DispatchTimer(context),
        (context) => (late.publisher = new OperatorPublisher(context, admission)),
        (context) => (late.watches = new Watches(context)),
        (context) => {
          const drops = required(late.drops, 'the totals of dropped messages');
          return (late.messages = new QueueMessages(context, { admission, drops, metadata: this.metadata }));
        },
        ...settings.plugins.map(attach),
      ],
    });
    this.settingsSweep = required(late.sweep, 'the sweep of settings');
    this.backlogs = required(late.backlogs, 'the monitor of backlogs');
    this.amqp = required(late.jms, 'the JMS layer');
    this.drops = required(late.drops, 'the totals of dropped messages');
    this.destinations = required(late.destinations, 'the destinations');
    this.intake = required(late.intake, 'the intake');
    this.publisher = required(late.publisher, 'the publisher for operators');
    this.trail = required(late.trail, 'the keeper of the trail');
    this.watches = required(late.watches, 'the watches');
    this.queueMessages = required(late.messages, 'the tasks on messages');
    this.pair = new PairDriver({
      ...{ me, incarnation, timing, program, formats, answers, addresses, mayFoundAlone, step },
      ...{ arbiter, gateway, channel, clientNetwork, clock, random, log, replication },
      site: settings.site,
      holdsUpgrade: settings.holdsUpgrade,
      capacity: settings.capacity,
      leavesSlowDisk: settings.leavesSlowDisk,
      clients: this.connections,
      events: {
        ...events,
        fatal: (why) => this.#fail(why, settings, ports, events),
        stopping: () => this.repair.stop(),
      },
    });
    this.repair = new StoreRepair({
      me,
      replication,
      clock,
      log,
      pair: this.pair,
      metadata: this.metadata,
      rpc: ports.rpc,
      options: settings.storeCheck,
    });
    if (!isCurrent())
      replication.formats.whenCurrent(() => {
        this.connections.optionsChanged();
        void this.settingsSweep.changed();
      });
  }

  /** Replaces `queues` and `queueSettings` of the settings. Resolves when they apply, or if this server is not active. */
  async setQueues(queues: readonly DeclaredQueue[], patterns = this.#patterns): Promise<void> {
    this.#queues = queues;
    this.#patterns = patterns;
    await Promise.all([this.settingsSweep.changed(), this.declarations.redeclare()]);
  }

  /** Call this when `holdsUpgrade` may return something else. */
  upgradeHoldChanged(): void {
    this.pair.announceFormats();
    this.replication.formats.review();
  }

  /** Replaces `autoQueues` of the settings. Existing queues get their new limits too. */
  setAutoQueues(options: AutoQueueOptions): void {
    Object.assign(this.#autoQueues, options);
    void this.settingsSweep.changed();
  }

  /** The same for `durableSubscriptions`. */
  setDurableSubscriptions(options: DurableSubscriptionOptions): void {
    const hasChanged = options.whenFull !== this.#durableSubscriptions.whenFull;
    Object.assign(this.#durableSubscriptions, options);
    if (hasChanged) void this.settingsSweep.changed();
  }

  /**
   * Replaces `mqtt` of the settings. No operation depends on it when it is applied, so the two servers may differ. The
   * reserve only grows, because connected clients may still send packets as large as they were told.
   */
  setMqtt(options: MqttOptions, inFlightBytes: number): void {
    const { mqtt, diskReserve } = this.#limits;
    Object.assign(mqtt, options);
    Object.assign(diskReserve, { inFlightBytesMax: Math.max(diskReserve.inFlightBytesMax, inFlightBytes) });
    this.broker.setLocalBytesMax(options.localQueuesSizeMax);
    this.connections.optionsChanged();
    void this.settingsSweep.changed();
  }

  #fail(why: string, { timing }: ServerSettings, { clock }: ServerPorts, { failed }: ServerEvents): void {
    if (this.#hasFailed) return;
    this.#hasFailed = true;
    failed(
      why,
      withTimeout(clock, timing.keeperTimeout * 2, () => this.pair.abandon(why)),
    );
  }
}
