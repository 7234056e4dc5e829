/** The MQTT protocol in one server: the data that its connections share, and the clients that are offline. */
import type { Session } from '../../../core/broker/index.ts';
import { PublishCopies, Window, type SessionParts, type WindowTerms } from '../../../core/mqtt/index.ts';
import { SysTopics, type PairSight, type SysSnapshot } from '../../sys/index.ts';
import type { Connection } from '../connection.ts';
import type { Protocol } from '../conversation.ts';
import type { Surroundings } from '../surroundings.ts';
import { Absentees } from './absentees.ts';
import { LongSessions } from './long-sessions.ts';
import { MqttConversation } from './mqtt-conversation.ts';
import { boundsOf, limitsOf, type MqttOptions } from './options.ts';
import { PIECES } from './recaller.ts';
import type { MqttSurroundings, PieceSizes } from './surroundings.ts';

export type MqttParts = Readonly<{
  options: MqttOptions;
  /** Returns the label of this pair (see `pairLabel`). Messages that have passed it are not published again. */
  pair: () => string;
  /** Returns `host:port` under which this client reaches the other server; null if not known. */
  peerReference: (connection: Connection) => string | null;
  self: SelfKnowledge;
  queueRefusal: SessionParts['queueRefusal'];
  /** Size of the batches in which subscribers get retained messages. Normally the default. */
  pieces?: PieceSizes;
}>;

/** The server's own topics, except for those of the client side. */
export type SelfKnowledge = Readonly<{
  version: string;
  heapBytes: () => number;
  /** Null if not known. */
  pair: () => PairSight | null;
}>;

/** Makes the entry for `ConnectionsParts.protocols`. */
export const speakMqtt =
  (parts: MqttParts) =>
  (around: Surroundings): Protocol =>
    new Mqtt(parts, around);

class Mqtt implements Protocol {
  readonly #parts: MqttParts;
  readonly #around: MqttSurroundings;
  readonly #sys: SysTopics;
  readonly #longSessions: LongSessions;
  readonly #began: number;
  #heapMaximum = 0;
  /**
   * The windows of sessions. Those of durable sessions are kept while their clients are offline. The key is
   * the session itself, because a new session with the same name starts numbering at 0.
   */
  #windows = new WeakMap<Session, Window>();

  constructor(parts: MqttParts, around: Surroundings) {
    const { options, pair, pieces, queueRefusal } = parts;
    const { clock, broker } = around;
    this.#parts = parts;
    this.#began = clock.now();
    this.#sys = new SysTopics({
      clock,
      intervalMs: options.sysInterval,
      snapshot: () => this.#snapshot(),
      publish: (changed) => {
        for (const content of changed) broker.pass(content, null);
        around.deliverReady();
      },
    });
    const isConnected = (clientId: string): boolean => around.clients.get(clientId) !== null;
    const absentees = new Absentees({ ...around, isConnected });
    this.#longSessions = new LongSessions({
      ...around,
      secondsMax: options.sessionExpiryMax,
      isConnected,
      departed: (clientId, departure) => absentees.departed(clientId, departure),
    });
    this.#around = {
      ...around,
      options,
      pair,
      queueRefusal,
      limits: limitsOf(options),
      queue: boundsOf(options),
      copies: new PublishCopies(),
      pieces: pieces ?? PIECES,
      parked: { bytes: 0 },
      absentees,
      windowOf: (session, terms) => this.#windowOf(session, terms),
      sysMatching: (filter) => this.#sys.matching(filter),
    };
  }

  converse(connection: Connection): MqttConversation {
    return new MqttConversation(connection, this.#around, this.#parts.peerReference);
  }

  begin(): void {
    this.#sys.begin();
  }

  claimed(): void {
    this.#around.absentees.claimed();
    this.#longSessions.shorten();
  }

  undrained(): void {
    this.#around.absentees.undrained();
  }

  delivered(): void {
    this.#around.copies.clear();
  }

  end(): void {
    this.#windows = new WeakMap();
    this.#around.absentees.clear();
    this.#longSessions.clear();
    this.#sys.stop();
  }

  #windowOf(session: Session, terms: WindowTerms): Window {
    const former = this.#windows.get(session);
    if (former !== undefined) {
      former.begin(terms);
      return former;
    }
    const window = new Window(session, terms);
    this.#windows.set(session, window);
    return window;
  }

  #snapshot(): SysSnapshot {
    const { broker, clients, clock, traffic } = this.#around;
    const { self } = this.#parts;
    const stats = broker.stats();
    const heap = self.heapBytes();
    this.#heapMaximum = Math.max(this.#heapMaximum, heap);
    return {
      version: self.version,
      uptimeMs: clock.now() - this.#began,
      clients: {
        connected: clients.size,
        disconnected: stats.detachedSessions,
        maximum: clients.maximum,
      },
      traffic,
      droppedMessages: broker.droppedMessages,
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
