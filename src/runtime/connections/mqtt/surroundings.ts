/** The context of an MQTT connection: what it needs from the server, in addition to what every connection needs. */
import type { Content, QueueBounds, Session } from '../../../core/broker/index.ts';
import type {
  PublishCopies,
  SessionLimits,
  SessionParts,
  Window,
  WindowTerms,
} from '../../../core/mqtt/index.ts';
import type { Surroundings } from '../surroundings.ts';
import type { Absentees } from './absentees.ts';
import type { MqttOptions } from './options.ts';

/**
 * The sizes of a replay. `messages`: maximum number per batch. `bytes`: a batch ends with the first message
 * that exceeds this size, including topics. `found`: number of topics to look up in advance. A client that
 * stops reading keeps this many in memory. Looking up the next ones takes less time than sending these.
 */
export type PieceSizes = Readonly<{ messages: number; bytes: number; found: number }>;

export interface MqttSurroundings extends Surroundings {
  readonly options: MqttOptions;
  /** As in `MqttParts`. */
  readonly pair: () => string;
  readonly queueRefusal: SessionParts['queueRefusal'];
  /** The limits for clients, some of which they are told. */
  readonly limits: SessionLimits;
  /** The limits for the queue of a client. */
  readonly queue: QueueBounds;
  /** Encoded packets of the messages that are being sent. */
  readonly copies: PublishCopies;
  /** Size of the batches in which subscribers get retained messages. */
  readonly pieces: PieceSizes;
  /** Size of the messages that wait for disk space, for all connections together. */
  readonly parked: { bytes: number };
  readonly absentees: Absentees;
  /**
   * Returns the window of the session for a new connection. It is new unless this server has sent from the
   * session before.
   */
  windowOf(session: Session, terms: WindowTerms): Window;
  /** Returns the server's own topics that match this filter. */
  sysMatching(filter: string): readonly Content[];
}
