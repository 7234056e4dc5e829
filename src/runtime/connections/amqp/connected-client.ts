/** A connected AMQP client, from its open to its end: the names of its links, and the IDs of its transactions. */
import type {
  OutgoingLink,
  AmqpConnection,
  AmqpError,
  AmqpLink,
  AmqpOpen,
  IncomingLink,
} from '../../../core/amqp/index.ts';
import { JmsClient, type JmsClientDeps } from '../jms/jms-client.ts';
import { attachConsumer } from './attach-consumer.ts';
import { exceptionsFor, type ClientExceptions } from './client-exceptions.ts';
import { errorOf } from './conditions.ts';
import { Coordinator } from './coordinator.ts';
import { refusal, type Refusal } from '../jms/errors.ts';
import { transactionKey, type HostedLink, type LinkHost } from './link-host.ts';
import { workTimeoutOf } from '../jms/options.ts';
import { attachProducer } from './producer.ts';
import { Transactions } from '../jms/transactions.ts';

const DISCARDED = refusal('LS_AMQP_TRANSACTION', 'illegalState', 'has work on a link that has ended');

const NUMBER_BYTES = 6;

export type ConnectedClientDeps = JmsClientDeps &
  Readonly<{
    engine: Pick<AmqpConnection, 'hasUnfinished' | 'flush'>;
    open: AmqpOpen;
    /** Returns the clients with the same container ID, including this one. */
    siblings: () => readonly JmsClient[];
  }>;

const keyOf = ({ attach }: AmqpLink): string => `${attach.isReceiver ? '<' : '>'}${attach.name}`;

export class ConnectedClient extends JmsClient implements LinkHost {
  readonly exceptions: ClientExceptions;
  readonly #deps: ConnectedClientDeps;
  readonly #transactions: Transactions<string> = new Transactions(this);
  readonly #byKey = new Map<string, HostedLink>();
  #declared = 0;

  constructor(deps: ConnectedClientDeps) {
    super(deps);
    this.#deps = deps;
    this.exceptions = exceptionsFor(deps.open);
  }

  /** See `ProtocolHandler.workMs`. */
  get workMs(): number {
    const { silentMessagesMax, pausesWithProgram } = this.exceptions;
    const jobs = Math.min(Math.max(this.unsettled, pausesWithProgram ? 1 : 0), silentMessagesMax);
    return jobs * workTimeoutOf(this.context.amqp);
  }

  incomingLink(link: IncomingLink): void {
    const { engine } = this.#deps;
    const { target } = link.attach;
    const deps = { host: this, transactions: this.#transactions };
    if (target?.type === 'coordinator') return Coordinator.attach(link, { ...deps, engine });
    this.#steal(link);
    attachProducer(link, target, deps);
  }

  outgoingLink(link: OutgoingLink): void {
    // A link without a source must not disturb the subscription that it asks about.
    if (link.attach.source !== null) this.#steal(link);
    attachConsumer(link, { host: this, transactions: this.#transactions });
  }

  /** The engine has discarded work of this transaction, so it must not be committed. */
  transactionBroken(transactionId: Buffer): void {
    this.#transactions.find(transactionKey(transactionId))?.fail(DISCARDED);
  }

  nextTransactionId(): Buffer {
    const id = Buffer.alloc(2 * NUMBER_BYTES);
    id.writeUIntBE(this.sender.connection, 0, NUMBER_BYTES);
    id.writeUIntBE(this.#declared++, NUMBER_BYTES, NUMBER_BYTES);
    return id;
  }

  override add(hosted: HostedLink): void {
    super.add(hosted);
    this.#byKey.set(keyOf(hosted.link), hosted);
    this.#count(hosted, 1);
  }

  override remove(hosted: HostedLink): void {
    const key = keyOf(hosted.link);
    super.remove(hosted);
    if (this.#byKey.get(key) === hosted) this.#byKey.delete(key);
    this.#count(hosted, -1);
  }

  override report(refused: Refusal): AmqpError {
    super.report(refused);
    return errorOf(refused);
  }

  #count({ link }: HostedLink, sign: 1 | -1): void {
    if (!link.attach.isReceiver)
      this.sender = { ...this.sender, window: this.sender.window + sign * this.context.amqp.credit };
  }

  /** Container, name and direction identify a link, so a new one replaces the old. Source: AMQP 1.0 §2.6.1. */
  #steal(link: AmqpLink): void {
    const key = keyOf(link);
    for (const client of this.#deps.siblings()) {
      if (!(client instanceof ConnectedClient)) continue;
      const previous = client.owner.user === this.owner.user ? client.#byKey.get(key)?.link : undefined;
      if (previous?.isAttached === true)
        previous.close(client.report(refusal('LS_AMQP_STOLEN', 'replaced', link.attach.name)));
    }
  }
}
