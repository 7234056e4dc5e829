/** The MQTT protocol in one server: the data that its connections share, and the clients that are offline. */
import type { Session } from '../../../core/broker/index.ts';
import {
  PublishCache,
  InflightWindow,
  type SessionLimits,
  type WindowSettings,
} from '../../../core/mqtt/index.ts';
import { SysPublisher, type SysPairView, type SysSnapshot } from '../../sys/index.ts';
import type { Admission } from '../admission.ts';
import type { Connection } from '../connection.ts';
import type { SharedBudget } from '../memory-budget.ts';
import type { Protocol } from '../protocol.ts';
import type { ConnectionContext } from '../connection-context.ts';
import { WillsAndExpiry } from './wills-and-expiry.ts';
import { SessionSweep } from './session-sweep.ts';
import { MqttHandler } from './mqtt-handler.ts';
import { liveBoundsOf, sessionLimitsOf, unannouncedLimitsOf, type MqttOptions } from './options.ts';
import { REPLAY_BATCH } from './retained-sender.ts';
import type { MqttContext, ReplayBatchLimits } from './context.ts';

export type MqttProtocolDeps = Readonly<{
  options: MqttOptions;
  memory: SharedBudget;
  /** Returns the label of this pair (see `pairLabel`). Messages that have passed it are not published again. */
  pair: () => string;
  /** Returns `host:port` under which this client reaches the other server; null if not known. */
  peerReference: (connection: Connection) => string | null;
  self: SysInfoSource;
  admission: Admission;
  /** Size of the batches in which subscribers get retained messages. Normally the default. */
  replayBatch?: ReplayBatchLimits;
}>;

/** The server's own topics, except for those of the client side. */
export type SysInfoSource = Readonly<{
  version: string;
  heapBytes: () => number;
  /** Null if not known. */
  pair: () => SysPairView | null;
}>;

/** Makes the entry for `ConnectionsDeps.protocols`. */
export const mqttProtocol =
  (deps: MqttProtocolDeps) =>
  (context: ConnectionContext): Protocol =>
    new MqttProtocol(deps, context);

class MqttProtocol implements Protocol {
  readonly #deps: MqttProtocolDeps;
  /** For new connections. Each keeps the limits that it was told. */
  #context: MqttContext;
  /** The limits of earlier contexts, which connections may still have. */
  #earlierLimits: SessionLimits[] = [];
  readonly #sys: SysPublisher;
  readonly #sweep: SessionSweep;
  readonly #began: number;
  #heapMaximum = 0;
  /**
   * The windows of sessions. Those of durable sessions are kept while their clients are offline. The key is
   * the session itself, because a new session with the same name starts numbering at 0.
   */
  #windows = new WeakMap<Session, InflightWindow>();

  constructor(deps: MqttProtocolDeps, context: ConnectionContext) {
    const { options, pair, replayBatch, admission } = deps;
    const { clock, broker } = context;
    this.#deps = deps;
    this.#began = clock.now();
    this.#sys = new SysPublisher({
      clock,
      intervalMs: () => options.sysInterval,
      snapshot: () => this.#snapshot(),
      publish: (changed) => {
        for (const content of changed) broker.publishTransient(content, null);
      },
    });
    const isConnected = (clientId: string): boolean => context.clients.get(clientId) !== null;
    const willsAndExpiry = new WillsAndExpiry({ ...context, isConnected });
    this.#sweep = new SessionSweep({
      ...context,
      options,
      isConnected,
      disconnected: (clientId, disconnection, at) => willsAndExpiry.disconnected(clientId, disconnection, at),
    });
    this.#context = {
      ...context,
      options,
      pair,
      memory: deps.memory,
      admission,
      limits: sessionLimitsOf(options),
      queue: liveBoundsOf(options),
      publishCache: new PublishCache(),
      replayBatch: replayBatch ?? REPLAY_BATCH,
      willsAndExpiry,
      windowOf: (session, settings) => this.#windowOf(session, settings),
      sysMatching: (filter) => this.#sys.matching(filter),
    };
  }

  createHandler(connection: Connection): MqttHandler {
    return new MqttHandler(connection, this.#context, this.#deps.peerReference);
  }

  optionsChanged(): void {
    const { options } = this.#deps;
    this.#earlierLimits.push(this.#context.limits);
    for (const limits of this.#earlierLimits) Object.assign(limits, unannouncedLimitsOf(options));
    this.#context = { ...this.#context, limits: sessionLimitsOf(options) };
    this.#sweep.optionsChanged();
    this.#sys.intervalChanged();
  }

  begin(): void {
    this.#sys.begin();
  }

  claimed(): void {
    this.#context.willsAndExpiry.claimed();
    this.#sweep.start();
  }

  undrained(): void {
    this.#context.willsAndExpiry.undrained();
  }

  delivered(): void {
    this.#context.publishCache.clear();
  }

  end(): void {
    this.#windows = new WeakMap();
    this.#earlierLimits = [];
    this.#context.willsAndExpiry.clear();
    this.#sweep.clear();
    this.#sys.stop();
  }

  #windowOf(session: Session, settings: WindowSettings): InflightWindow {
    const previous = this.#windows.get(session);
    if (previous !== undefined) {
      previous.begin(settings);
      return previous;
    }
    const window = new InflightWindow(session, settings);
    this.#windows.set(session, window);
    return window;
  }

  #snapshot(): SysSnapshot {
    const { broker, clock, traffic } = this.#context;
    const { self } = this.#deps;
    const stats = broker.stats();
    const heap = self.heapBytes();
    this.#heapMaximum = Math.max(this.#heapMaximum, heap);
    return {
      version: self.version,
      uptimeMs: clock.now() - this.#began,
      clients: { disconnected: stats.detachedSessions, ...this.#context.countClients() },
      traffic,
      droppedMessages: broker.clientDrops.total() + traffic.discarded,
      subscriptions: stats.subscriptions,
      retainedMessages: stats.retainedMessages,
      stored: {
        messages: stats.retainedMessages + stats.queuedMessages,
        bytes: stats.retainedBytes + stats.queuedBytes,
      },
      heap: { current: heap, maximum: this.#heapMaximum },
      committed: broker.appliedSeq,
      pair: self.pair(),
    };
  }
}
