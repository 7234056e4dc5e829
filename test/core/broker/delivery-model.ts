/** The rule of "Order of delivery" in docs/reference/queues.md, slow and obvious. */

export type ModelConsumer = {
  readonly selector: string | null;
  readonly selects: (message: ModelMessage) => boolean;
  readonly sizeMax: number;
  credit: number;
};

export type ModelMessage = {
  readonly id: number;
  readonly priority: number;
  readonly group: string | null;
  readonly size: number;
  readonly deliverAt: number;
  readonly expiresAt: number;
  /** The end of its backoff. */
  retryAt: number;
  failures: number;
  heldBy: ModelConsumer | null;
};

export class DeliveryModel {
  /** In the order of their arrival. */
  messages: ModelMessage[] = [];
  consumers: ModelConsumer[] = [];
  now = 1_000;
  isPaused = false;
  keepsOrder = false;
  /** By selector and group. */
  readonly owners = new Map<string, ModelConsumer>();
  /** The groups that the rule allows to move, at a moment that it leaves open. */
  readonly movable = new Set<string>();

  /** Returns the messages that the consumer may have, the next one first. `ifMovable`: whether such groups count. */
  allowed(consumer: ModelConsumer, ifMovable: boolean): ModelMessage[] {
    const waiting = this.messages.filter(({ retryAt }) => retryAt > this.now);
    if (this.isPaused || (this.keepsOrder && waiting.length > 0)) return [];
    const ready = this.#ready(consumer);
    return ready.filter((message) => {
      if (message.size > consumer.sizeMax || waiting.includes(message)) return false;
      if (message.group === null) return true;
      const isOfGroup = ({ group }: ModelMessage): boolean => group === message.group;
      if (waiting.some(isOfGroup) || ready.find(isOfGroup) !== message) return false;
      const isWithOther = ({ heldBy }: ModelMessage): boolean =>
        heldBy !== consumer && heldBy?.selector === consumer.selector;
      if (this.messages.filter(isOfGroup).some(isWithOther)) return false;
      const key = keyOf(consumer, message);
      return this.movable.has(key) ? ifMovable : (this.owners.get(key) ?? consumer) === consumer;
    });
  }

  /** Notes the groups whose next message is too large for their owner. */
  findMovable(): void {
    for (const [key, owner] of this.owners) {
      const next = this.#ready(owner).find((message) => keyOf(owner, message) === key);
      if (next !== undefined && next.size > owner.sizeMax) this.movable.add(key);
    }
  }

  deliver(message: ModelMessage, consumer: ModelConsumer): void {
    const hasOthers = this.messages.some(
      ({ group, heldBy }) => group === message.group && heldBy === consumer,
    );
    message.heldBy = consumer;
    consumer.credit -= 1;
    if (message.group === null) return;
    this.owners.set(keyOf(consumer, message), consumer);
    if (!hasOthers) this.movable.delete(keyOf(consumer, message));
  }

  remove(message: ModelMessage): void {
    this.messages = this.messages.filter((other) => other !== message);
  }

  leave(consumer: ModelConsumer): void {
    this.consumers = this.consumers.filter((other) => other !== consumer);
    for (const message of this.messages) if (message.heldBy === consumer) message.heldBy = null;
    for (const [key, owner] of this.owners) if (owner === consumer) this.owners.delete(key);
  }

  #ready({ selects }: ModelConsumer): ModelMessage[] {
    return this.messages
      .filter(
        ({ heldBy, deliverAt, expiresAt }) =>
          heldBy === null && deliverAt <= this.now && this.now < expiresAt,
      )
      .filter(selects)
      .sort((a, b) => b.priority - a.priority);
  }
}

const keyOf = ({ selector }: ModelConsumer, { group }: ModelMessage): string => `${selector} ${group}`;
