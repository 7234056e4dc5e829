/**
 * The messages that a consumer's client rejects because it has had them before. That is no acknowledgement, since its program
 * may not have finished them. If the consumer is transacted, they are certainly not committed. The client for C++ rejects
 * those of a transaction that a failover has interrupted, and takes them again once its program has rolled back.
 */
import type { Cancel } from '../../../base/index.ts';
import { ALREADY_RECEIVED, type QueueConsumer, type UnackedDelivery } from '../../../core/broker/index.ts';
import { ACK, type CommandOf } from '../../../core/openwire/index.ts';
import { jmsErrors } from '../jms/errors.ts';
import type { OpenWireHost } from './host.ts';

/** The pauses before a message is offered again, which double. */
const [PAUSE_MS_MIN, PAUSE_MS_MAX] = [500, 8_000] as const;
/** One session of the resource adapter may work on a message for this long, while the others commit and reject its repeats. */
const ADAPTER_WORK_MS = 60_000;
const REJECTED_MAX = 100_000;
/** The clients for C++ and .NET give their cause this class. Java's knows the messages of its transactions. */
const OTHER_CLIENTS = 'javax.jms.JMSException';

type Ack = CommandOf<'MessageAck'>;

/** The resource adapter knows nothing of the transactions that have its messages. */
const isFromAdapter = (cause: Ack['cause']): boolean =>
  cause?.message?.startsWith('Duplicate delivery to') === true;

export const isRepeat = ({ cause }: Ack): boolean =>
  cause?.message?.includes('Suppressing duplicate delivery') === true || isFromAdapter(cause);

export class Repeats {
  readonly #host: OpenWireHost;
  readonly #name: string;
  /** Only its acknowledgements tell. */
  #session: 'unknown' | 'transacted' | 'plain' = 'unknown';
  readonly #held: UnackedDelivery[] = [];
  /** For each `brokerSequenceId` that was rejected, the number of commits until then, and the time of its first rejection. */
  readonly #rejected = new Map<number, Readonly<{ commits: number; since: number }>>();
  #commits = 0;
  #pauseMs: number = PAUSE_MS_MIN;
  #cancel: Cancel | null = null;

  /** `name`: that of the consumer's destination. */
  constructor(host: OpenWireHost, name: string) {
    this.#host = host;
    this.#name = name;
  }

  /** True if the consumer is known to work without transactions. */
  get isPlainSession(): boolean {
    return this.#session === 'plain';
  }

  get isTransactedSession(): boolean {
    return this.#session === 'transacted';
  }

  /** Call this for each acknowledgement. */
  observe({ ackType, transactionId }: Ack): void {
    if (transactionId !== null) this.#session = 'transacted';
    else if (ackType === ACK.standard || ackType === ACK.individual) this.#session = 'plain';
  }

  /** Call this when a transaction has committed a message of the consumer. */
  onCommitted(): void {
    this.#commits += 1;
  }

  /** Makes the message a dead letter, unless the client may take it later. After a commit, it has no rollback to wait for. */
  add(member: QueueConsumer, unacked: UnackedDelivery, { cause, last }: Ack): void {
    const { client, replay } = this.#host;
    const sequence = last?.brokerSequence ?? 0;
    const now = client.context.clock.now();
    const { commits = Infinity, since = now } = this.#rejected.get(sequence) ?? {};
    const mayBeTransacted =
      this.#session === 'unknown'
        ? cause?.className === OTHER_CLIENTS || isFromAdapter(cause)
        : this.#session === 'transacted';
    const mayTakeLater = isFromAdapter(cause)
      ? replay.hasTransactions || now - since < ADAPTER_WORK_MS
      : commits >= this.#commits;
    if (!mayBeTransacted || !mayTakeLater) {
      this.#rejected.delete(sequence);
      client.context.traffic.repeats += 1;
      client.warn('LS_OPENWIRE_REPEAT', jmsErrors.LS_OPENWIRE_REPEAT(this.#name));
      return member.reject(unacked, ALREADY_RECEIVED);
    }
    if (this.#rejected.size >= REJECTED_MAX) this.#rejected.clear();
    this.#rejected.set(sequence, { commits: this.#commits, since });
    this.#held.push(unacked);
    this.#cancel ??= client.context.clock.after(this.#pauseMs, () => {
      this.#cancel = null;
      this.#pauseMs = Math.min(2 * this.#pauseMs, PAUSE_MS_MAX);
      for (const one of this.#held.splice(0)) member.fail(one, null);
    });
  }

  /** The messages return to their queue with the consumer's others. */
  stop(): void {
    this.#cancel?.();
  }
}
