/**
 * Topic aliases: numbers that replace topic names for the duration of a connection. Source: MQTT 5.0
 * §3.3.2.3.4.
 */
import { unexpected } from '../errors.ts';
import type { Publish } from '../packet.ts';
import { REASON } from '../reasons.ts';

/** The aliases that the client has set. */
export class InboundAliases {
  readonly #max: number;
  readonly #topics = new Map<number, string>();

  constructor(max: number) {
    this.#max = max;
  }

  /** Returns the message's topic. Throws `MqttViolation`. */
  topicOf({ topic, alias }: Publish): string {
    if (alias === 0) return topic;
    if (alias > this.#max)
      throw unexpected(
        5,
        'MQTT-3.3.2-9',
        `topic alias ${alias}, but the maximum is ${this.#max}`,
        REASON.topicAliasInvalid,
      );
    if (topic !== '') {
      this.#topics.set(alias, topic);
      return topic;
    }
    const known = this.#topics.get(alias);
    if (known === undefined) throw unexpected(5, '3.3.4', 'an unknown topic alias');
    return known;
  }
}

/** `isNew`: the packet must contain the topic name too. */
export type TopicAlias = Readonly<{ number: number; isNew: boolean }>;

/** The aliases that this server sets, for the topics it sent last. */
export class OutboundAliases {
  readonly #max: number;
  /** Ordered by last use, most recent last. */
  readonly #numbers = new Map<string, number>();

  constructor(max: number) {
    this.#max = max;
  }

  /** Returns the alias for the next message of this topic; null if the client accepts none. */
  of(topic: string): TopicAlias | null {
    if (this.#max === 0) return null;
    const known = this.#numbers.get(topic);
    if (known !== undefined) return { number: known, isNew: false };
    if (this.#numbers.size < this.#max) return { number: this.#numbers.size + 1, isNew: true };
    const [oldest] = this.#numbers.values();
    return oldest === undefined ? null : { number: oldest, isNew: true };
  }

  /** Records that a message was sent with the alias. */
  sent(topic: string, { number, isNew }: TopicAlias): void {
    if (isNew && this.#numbers.size >= this.#max) {
      const [oldest] = this.#numbers.keys();
      if (oldest !== undefined) this.#numbers.delete(oldest);
    }
    this.#numbers.delete(topic);
    this.#numbers.set(topic, number);
  }
}
