/** The context of an MQTT connection: what it needs from the server, in addition to what every connection needs. */
import type { MessageContent, QueueBounds, Session } from '../../../core/broker/index.ts';
import type {
  PublishCache,
  SessionLimits,
  InflightWindow,
  WindowSettings,
} from '../../../core/mqtt/index.ts';
import type { Admission } from '../admission.ts';
import type { ConnectionContext } from '../connection-context.ts';
import type { SharedBudget } from '../memory-budget.ts';
import type { WillsAndExpiry } from './wills-and-expiry.ts';
import type { MqttOptions } from './options.ts';

/**
 * The sizes of a replay. `messages`: maximum number per batch. `bytes`: a batch ends with the first message
 * that exceeds this size, including topics. `prefetch`: number of topics to look up in advance. A client that
 * stops reading keeps this many in memory. Looking up the next ones takes less time than sending these.
 */
export type ReplayBatchLimits = Readonly<{ messages: number; bytes: number; prefetch: number }>;

export interface MqttContext extends ConnectionContext {
  readonly options: MqttOptions;
  readonly memory: SharedBudget;
  /** As in `MqttProtocolDeps`. */
  readonly pair: () => string;
  readonly admission: Admission;
  /** The limits for clients, some of which they are told. */
  readonly limits: SessionLimits;
  /** The limits for the queue of a client. */
  readonly queue: QueueBounds;
  /** Encoded packets of the messages that are being sent. */
  readonly publishCache: PublishCache;
  /** Size of the batches in which subscribers get retained messages. */
  readonly replayBatch: ReplayBatchLimits;
  readonly willsAndExpiry: WillsAndExpiry;
  /**
   * Returns the window of the session for a new connection. It is new unless this server has sent from the
   * session before.
   */
  windowOf(session: Session, settings: WindowSettings): InflightWindow;
  /** Returns the server's own topics that match this filter. */
  sysMatching(filter: string): readonly MessageContent[];
}
