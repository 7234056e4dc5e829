/** Encodes forwarded messages as PUBLISH packets, and knows which ones the other broker would not take. */
import { NO_PROPERTIES, type Queued } from '../../../core/broker/index.ts';
import { positionText, topicFor, whyNotTaken, type Dialect } from '../../../core/forwards/index.ts';
import {
  encodePublish,
  pairsPassed,
  publishSize,
  withPair,
  type Connack,
  type Level,
  type PublishContent,
  type PublishMarks,
  type Sending,
} from '../../../core/mqtt/index.ts';
import type { LinkParts } from '../link.ts';

/** A message that has passed this many pairs goes no further. */
const PAIRS_MAX = 8;
/** Upper limit of the bytes that forwarding adds to a message. */
const ADDED_MAX = 1_024;

export type PublicationsParts = Readonly<{
  link: Pick<LinkParts, 'target' | 'pair' | 'positionOf' | 'now'>;
  level: Level;
  dialect: Dialect;
  terms: Pick<Connack, 'packetSizeMax' | 'isRetainAvailable' | 'receiveMax'>;
}>;

export class Publications {
  readonly #parts: PublicationsParts;
  /** The last second that was formatted, and its text up to the milliseconds. */
  #second = { from: NaN, text: '' };

  constructor(parts: PublicationsParts) {
    this.#parts = parts;
  }

  /** How many unacknowledged messages the broker accepts. */
  get receiveMax(): number {
    return Math.max(1, this.#parts.terms.receiveMax);
  }

  /** `sending`: for a message of the forward's queue. */
  packet(queued: Queued, sending: Pick<Sending, 'packetId' | 'isDup'>): Buffer {
    return encodePublish(this.#parts.level, this.#contentOf(queued), this.#marksOf(queued, sending), true);
  }

  /** A retained message about the forward itself. */
  status(topic: string, payload: string): Buffer {
    const { level, terms } = this.#parts;
    const content = { address: topic, payload: Buffer.from(payload), properties: NO_PROPERTIES };
    const marks = { qos: 0, packetId: 0, isDup: false, ids: [], alias: null, expirySeconds: null } as const;
    return encodePublish(level, content, { ...marks, isRetained: terms.isRetainAvailable }, true);
  }

  /** Returns why the other broker would not take the message; null if it would. */
  whyNot(queued: Queued): string | null {
    const { level, link, dialect, terms } = this.#parts;
    const { address, payload, properties, bytes } = queued.message;
    if (pairsPassed(properties).length >= PAIRS_MAX) return `it has passed ${PAIRS_MAX} pairs`;
    const topic = topicFor(link.target.forward, address);
    if (topic === '') return 'its topic would be empty at the other broker';
    const why = whyNotTaken(dialect, topic, payload.length, this.#isRetained(queued));
    if (why !== null || bytes + 3 * topic.length + ADDED_MAX <= terms.packetSizeMax) return why;
    const marks = this.#marksOf(queued, { packetId: 1, isDup: false });
    return publishSize(level, this.#contentOf(queued), marks) <= terms.packetSizeMax
      ? null
      : `the other broker takes packets of up to ${terms.packetSizeMax} bytes`;
  }

  #contentOf({ message }: Queued): PublishContent {
    const { level, link } = this.#parts;
    const { arrivedAt, payload } = message;
    const address = topicFor(link.target.forward, message.address);
    if (level !== 5) return { address, payload, properties: NO_PROPERTIES };
    const properties = withPair(message.properties, link.pair, {
      'lockstep-id': `${link.pair}/${positionText(link.positionOf(message))}`,
      'lockstep-time': arrivedAt === undefined ? undefined : this.#timeText(arrivedAt),
    });
    return { address, payload, properties };
  }

  /** Like `toISOString`, which takes too long to call for each message. */
  #timeText(at: number): string {
    const ms = at % 1000;
    if (at - ms !== this.#second.from)
      this.#second = { from: at - ms, text: new Date(at).toISOString().slice(0, -4) };
    return `${this.#second.text}${String(ms).padStart(3, '0')}Z`;
  }

  #isRetained({ isRetained }: Queued): boolean {
    const { link, terms } = this.#parts;
    return isRetained && terms.isRetainAvailable && link.target.forward.retained !== 'none';
  }

  #marksOf(queued: Queued, { packetId, isDup }: Pick<Sending, 'packetId' | 'isDup'>): PublishMarks {
    const { link } = this.#parts;
    const {
      message: { expiresAt },
      qos,
    } = queued;
    const left = expiresAt === null ? 0 : Math.ceil((expiresAt - link.now()) / 1000);
    return {
      qos,
      packetId,
      isDup,
      isRetained: this.#isRetained(queued),
      ids: [],
      alias: null,
      // None if it has expired and is sent anyway.
      expirySeconds: left > 0 ? left : null,
    };
  }
}
