/** The rules for each message that a client sends: its destination, the client's rights, the limits and its duplicate ID. */
import { STEP_BYTES, turnsOf } from '../../../base/index.ts';
import type { DuplicateId, Submission } from '../../../core/broker/index.ts';
import {
  contentAt,
  readAmqpMessage,
  fromJms,
  valueText,
  type Destination,
  type DestinationKind,
  type IncomingMessage,
  type JmsMessage,
} from '../../../core/translation/index.ts';
import { isQueue, temporaryQueueOf } from './addressing.ts';
import {
  admissionRefusal,
  destinationRefusal,
  invalidAddress,
  Malformed,
  Refusal,
  messageTooLarge,
  orRefusal,
  unsupported,
} from './errors.ts';
import type { JmsClient } from './jms-client.ts';
import type { LinkNode } from './link.ts';

const NO_ADDRESS = invalidAddress(
  'neither the link nor the message has an address. Set the address of the target, or the field `to`',
);

export type SendTerms = Readonly<{
  /** The client waits for the outcome. */
  isAwaited: boolean;
  isTransacted: boolean;
  /** See `IncomingTerms`. */
  setsJmsHeaders?: boolean;
  /** Replaces the message ID for recognising a send that is repeated after a failover. */
  resendId?: string | undefined;
  /** It is stored even if it is not persistent. */
  mustBeStored?: boolean;
}>;

/** For `LinkView.queue`. */
export const queueSentTo = ({ destination }: LinkNode): string | null =>
  destination !== null && isQueue(destination) ? destination.name : null;

export class SendRules {
  readonly #client: JmsClient;
  readonly #own: Destination | null;
  #last: Readonly<{ to: string; kind: DestinationKind | null; destination: Destination }> | null = null;

  /** `own`: the destination of all messages; null if each names one. */
  constructor(client: JmsClient, own: Destination | null) {
    this.#client = client;
    this.#own = own;
  }

  /** Checks the address of one message, and creates its queue if necessary. */
  #resolve(to: string, kind: DestinationKind | null): Destination | Refusal {
    const { addressing, context } = this.#client;
    const last = this.#last;
    const destination =
      last?.to === to && last.kind === kind
        ? (addressing.check(last.destination, 'send') ?? last.destination)
        : addressing.resolve(to, kind, 'send');
    if (destination instanceof Refusal) return destination;
    if (destination !== last?.destination) this.#last = { to, kind, destination };
    if (!isQueue(destination) || temporaryQueueOf(destination) !== null) return destination;
    const refused = context
      .destinations()
      .ensureQueue(destination.name, addressing.virtualTopicOf(destination));
    return refused === null ? destination : destinationRefusal(refused);
  }

  /** `sections`: the message in its stored form. `sentAt`: the pair time from which its ttl and delay count. */
  admit(sections: Buffer, sentAt: number, terms: SendTerms, resolved?: Destination): Submission | Refusal {
    const { context, addressing, connection } = this.#client;
    const { isAwaited, isTransacted, setsJmsHeaders = false, mustBeStored = false } = terms;
    const incoming = readAmqpMessage(sections, sentAt, {
      naming: addressing.storedNaming,
      needsTo: (resolved ?? this.#own) === null,
      setsJmsHeaders,
      clock: context.pairClock,
    });
    if (incoming instanceof Error) return new Malformed(incoming);
    const destination = resolved ?? this.#destinationOf(incoming);
    if (destination instanceof Refusal) return destination;
    const { address } = destination;
    const isStored =
      isAwaited || isTransacted || mustBeStored || incoming.header.isDurable || isQueue(destination);
    const sent = contentAt(incoming, address, isStored ? 1 : 0, isQueue(destination) ? sentAt : undefined);
    const content = context.admission.admit(sent, '', sentAt);
    if ('reason' in content) return admissionRefusal(content, address);
    if (content.arrivedAt !== undefined) connection.sentAddresses.count(address, sentAt);
    return { content, duplicateId: duplicateIdOf(incoming, terms) };
  }

  /** The same for a message that must be converted. `read` may throw `WireError`. */
  admitJms(to: string, read: () => JmsMessage, sentAt: number, terms: SendTerms): Submission | Refusal {
    const { addressing, context } = this.#client;
    const destination = this.#resolve(to, null);
    if (destination instanceof Refusal) return destination;
    const message = orRefusal(read);
    const max = context.amqp.messageSizeMax;
    const sections =
      message instanceof Refusal
        ? message
        : (whyScheduled(message) ?? fromJms(message, destination, addressing));
    // A few compressed bytes can be much work, even if they are refused.
    turnsOf(context.clock).count((sections instanceof Refusal ? max : sections.length) / STEP_BYTES);
    if (sections instanceof Refusal) return sections;
    return sections.length > max
      ? messageTooLarge(sections.length, max)
      : this.admit(sections, sentAt, terms, destination);
  }

  /** Publishes the message and returns true if it needs no journal. It must not overtake the client's earlier ones. */
  passTransient({ content, duplicateId }: Submission): boolean {
    const { context, uncommitted, owner } = this.#client;
    if (content.qos !== 0 || content.arrivedAt !== undefined || duplicateId !== null || uncommitted > 0)
      return false;
    context.broker.publishTransient(content, null, owner.container);
    return true;
  }

  #destinationOf({ to, toKind }: IncomingMessage): Destination | Refusal {
    if (this.#own !== null) return this.#client.addressing.check(this.#own, 'send') ?? this.#own;
    return to === null ? NO_ADDRESS : this.#resolve(to, toKind);
  }
}

function whyScheduled({ properties }: JmsMessage): Refusal | null {
  const name = ['AMQ_SCHEDULED_CRON', 'AMQ_SCHEDULED_REPEAT', 'AMQ_SCHEDULED_PERIOD'].find(
    (one) => !['', '0'].includes(valueText(properties.get(one) ?? '')),
  );
  return name === undefined
    ? null
    : unsupported(
        `repeated messages (${name})`,
        'Use AMQ_SCHEDULED_DELAY for one delay, or send from a timer',
      );
}

/** A library sends a message again only if it waits for the outcome, and never into another transaction. */
function duplicateIdOf(
  { duplicateId, isExplicitId }: IncomingMessage,
  { isAwaited, isTransacted, resendId }: SendTerms,
): DuplicateId | null {
  if (isExplicitId && duplicateId !== null) return { kind: 'explicit', text: duplicateId };
  const text = resendId ?? duplicateId;
  return text !== null && isAwaited && !isTransacted ? { kind: 'resend', text } : null;
}
