/** The log of the simulated JMS programs: what they have sent, seen and been told. The checkers compare the servers with it. */
import { isDeadLetterQueue, type Broker } from '../../../core/broker/index.ts';
import { textOfStored } from './message-bytes.ts';

/** `moved`: a transaction sends it when it acknowledges `source`. `reply`: it answers the request `source`. */
type JmsMessageKind = 'plain' | 'moved' | 'request' | 'reply' | 'order';

export type JmsMessage = {
  readonly id: string;
  /** Its place among all messages of the run, from 1. */
  readonly number: number;
  /** Only for the programs of group-programs.ts. */
  readonly groupId?: string;
  readonly kind: JmsMessageKind;
  readonly to: string;
  readonly replyTo: string | null;
  readonly source: JmsMessage | null;
  /** One for each time that it was sent. */
  readonly copies: JmsCopy[];
  /** Its sender was told that it is stored. */
  isAccepted: boolean;
  /** A consumer has acknowledged it, or has tried to commit that. */
  isAcknowledged: boolean;
};

/** The copies of a message have the same ID but different bodies, so the checkers can tell which ones were stored. */
export type JmsCopy = {
  readonly message: JmsMessage;
  readonly text: string;
  readonly sender: string;
  /** A consumer has seen it, or a queue had it in the end. */
  isStored: boolean;
};

export type JmsTransaction = {
  readonly name: string;
  readonly copies: JmsCopy[];
  /** `inDoubt`: its commit got no answer. Without a commit, it must be rolled back. */
  outcome: 'rolledBack' | 'inDoubt' | 'committed';
};

/** A program has seen a message. `isMarked`: as `JMSRedelivered`. */
export type JmsDeliveryEvent = Readonly<{ clientId: string; copy: JmsCopy; isMarked: boolean }>;

export type JmsLogEvents = Readonly<{
  /** Adds everything to the trace. */
  note: (text: string) => void;
  onDelivery: (event: JmsDeliveryEvent) => void;
  /** Reports something that AMQP clients must never see. */
  reportViolation: (what: string) => void;
}>;

export class JmsLog {
  readonly events: JmsLogEvents;
  readonly messages: JmsMessage[] = [];
  readonly transactions: JmsTransaction[] = [];
  /** The temporary queues whose owner was away for so long that the servers may have deleted them. */
  readonly abandoned = new Set<string>();
  /** The address of the requester's temporary queue; null until it has one. */
  replyAddress: string | null = null;
  /** True from the moment when the durable subscription is known to exist. */
  isSubscribed = false;
  /** The number of messages when the last worker for groups had attached; Infinity while one is attaching, and groups may move. */
  workersSince = Infinity;
  /** Number of XA branches that were prepared. */
  prepared = 0;
  readonly #copies = new Map<string, JmsCopy>();
  readonly #moved = new Map<JmsMessage, JmsMessage>();

  constructor(events: JmsLogEvents) {
    this.events = events;
  }

  create(
    fields: Pick<JmsMessage, 'kind' | 'to'> & Partial<Pick<JmsMessage, 'replyTo' | 'source' | 'groupId'>>,
  ): JmsMessage {
    const id = `ID:${fields.kind}-${this.messages.length + 1}`;
    const message = {
      id,
      number: this.messages.length + 1,
      replyTo: null,
      source: null,
      copies: [],
      isAccepted: false,
      isAcknowledged: false,
      ...fields,
    };
    this.messages.push(message);
    return message;
  }

  /** Returns the same message for each attempt to move `source`. */
  movedFrom(source: JmsMessage, to: string): JmsMessage {
    const message = this.#moved.get(source) ?? this.create({ kind: 'moved', to, source });
    this.#moved.set(source, message);
    return message;
  }

  addCopy(message: JmsMessage, sender: string): JmsCopy {
    const copy = { message, sender, text: `${message.id}/${message.copies.length + 1}`, isStored: false };
    message.copies.push(copy);
    this.#copies.set(copy.text, copy);
    return copy;
  }

  wasAccepted(message: JmsMessage): void {
    this.events.note(`accepted ${message.id}`);
    message.isAccepted = true;
  }

  /** Notes that the copy with this body is stored, and returns it; null if nobody has sent it. */
  found(text: string): JmsCopy | null {
    const copy = this.#copies.get(text) ?? null;
    if (copy === null)
      this.events.reportViolation(`a queue had a message that was never sent: ${text.slice(0, 40)}`);
    else copy.isStored = true;
    return copy;
  }

  /** Notes the copies that are still queued, and returns where each of these messages is. `except`: the queues of other programs. */
  findQueued({ queues }: Pick<Broker, 'queues'>, except: readonly string[]): JmsQueued {
    const queued = new Map<JmsMessage, 'queued' | 'deadLetter'>();
    for (const { name, queue } of queues
      .all()
      .filter((one) => !except.includes(one.name) && one.terms?.declaration === undefined))
      for (const { message } of queue.since(0)) {
        const copy = message.header === undefined ? null : this.found(textOfStored(message.payload));
        if (copy !== null) queued.set(copy.message, isDeadLetterQueue(name) ? 'deadLetter' : 'queued');
      }
    return queued;
  }

  counts(): Readonly<Record<string, number>> {
    const { messages, transactions } = this;
    const ended = (wanted: JmsTransaction['outcome']): number =>
      transactions.filter(({ outcome }) => outcome === wanted).length;
    return {
      runs: 1,
      'messages accepted': messages.filter(({ isAccepted }) => isAccepted).length,
      'messages sent again': messages.filter(({ copies }) => copies.length > 1).length,
      replies: messages.filter(({ kind, isAcknowledged }) => kind === 'reply' && isAcknowledged).length,
      commits: ended('committed'),
      'commits without an answer': ended('inDoubt'),
      rollbacks: ended('rolledBack'),
      'prepared XA branches': this.prepared,
    };
  }
}

export type JmsQueued = ReadonlyMap<JmsMessage, 'queued' | 'deadLetter'>;

export const storedCopiesOf = ({ copies }: Readonly<{ copies: readonly JmsCopy[] }>): readonly JmsCopy[] =>
  copies.filter(({ isStored }) => isStored);
