/** The rules for each message that a client sends: its destination, the client's rights, the limits and its duplicate ID. */
import {
  QUEUES,
  shownAddress,
  STEP_BYTES,
  turnsOf,
  type Publication,
  type Random,
} from '../../../base/index.ts';
import { withPublication, type DuplicateId, type Submission } from '../../../core/broker/index.ts';
import {
  contentAt,
  delayOf,
  isMark,
  readAmqpMessage,
  rememberedId,
  fromJms,
  valueText,
  writtenText,
  type Destination,
  type DestinationKind,
  type IncomingMessage,
  type JmsMessage,
  type WrittenAddress,
} from '../../../core/translation/index.ts';
import { isQueue, temporaryQueueOf } from './addressing.ts';
import {
  admissionRefusal,
  destinationRefusal,
  EndedDestination,
  invalidAddress,
  Malformed,
  Refusal,
  messageTooLarge,
  notFound,
  orRefusal,
  tooLarge,
  unsupported,
  overLimit,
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
  /** Recognises a send that is repeated after a failover, even if the client did not wait for it. */
  resendId?: string | undefined;
  /** The mark that the message was delivered with, if the protocol has its own place for it. See `received-mark.ts`. */
  mark?: string | null;
  /** `lockstep move` brings it, which has its own receipts. So its `_AMQ_DUPL_ID` does not count. */
  isMoved?: boolean;
  /** It is stored even if it is not persistent. */
  mustBeStored?: boolean;
  /** Where it was published, if the message must remember that. */
  publication?: Publication | undefined;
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
    const { context, addressing, connection, userIdRule, sender } = this.#client;
    const { isAwaited, isTransacted, setsJmsHeaders = false, mustBeStored = false } = terms;
    const incoming = readAmqpMessage(sections, sentAt, {
      naming: addressing.storedNaming,
      needsTo: (resolved ?? this.#own) === null,
      setsJmsHeaders,
      userIdRule,
      clock: context.pairClock,
    });
    if (incoming instanceof Error) return new Malformed(incoming);
    const destination = resolved ?? this.#destinationOf(incoming);
    if (destination instanceof Refusal) return destination;
    const { address } = destination;
    const isStored =
      isAwaited || isTransacted || mustBeStored || incoming.header.isDurable || isQueue(destination);
    const { publication } = terms;
    const marked = publication
      ? { ...incoming, properties: withPublication(incoming.properties, publication) }
      : incoming;
    const sent = contentAt(marked, address, isStored ? 1 : 0, isQueue(destination) ? sentAt : undefined);
    const content = context.admission.admit(sent, '', sentAt, isStored, terms.isMoved);
    if ('reason' in content) return admissionRefusal(content, address);
    const duplicateId = duplicateIdOf(incoming, terms, isStored, context.random);
    if (duplicateId?.kind === 'explicit') {
      const why = context.whyNoMemory({ type: 'submit', sender, at: sentAt, content, duplicateId });
      if (why !== null) return overLimit(`its _AMQ_DUPL_ID can't be remembered, because ${why}`);
    }
    connection.traffic.admitted(shownAddress(address), content.arrivedAt !== undefined, sentAt);
    return { content, duplicateId };
  }

  /**
   * The same for a message that must be converted. It has a copy for each destination of a list such as `a,b`, which are
   * all admitted or none. `read` may throw `WireError`.
   */
  admitJms(
    to: WrittenAddress,
    read: () => JmsMessage,
    sentAt: number,
    terms: SendTerms,
  ): Submission[] | Refusal {
    const { addressing, context } = this.#client;
    const list = addressing.listAt(to);
    if (list instanceof Refusal) return list;
    if (list === null) {
      const only = this.#admitCopy(writtenText(to), read, sentAt, terms);
      return only instanceof Refusal ? only : [only];
    }
    const copies: Submission[] = [];
    let [message, bytes]: [JmsMessage | undefined, number] = [undefined, 0];
    const readOnce = (): JmsMessage => (message ??= { ...read(), originalDestination: to });
    for (const one of list) {
      const resendId = terms.resendId && `${terms.resendId} ${one}`;
      const copy = this.#admitCopy(one, readOnce, sentAt, { ...terms, resendId, mustBeStored: true });
      // A transaction would take that for a late reply, and commit without any copy.
      if (copy instanceof Refusal) return copy instanceof EndedDestination ? notFound(copy.text) : copy;
      const max = context.amqp.transactionSizeMax;
      if ((bytes += copy.content.payload.length) > max)
        return tooLarge(
          `its copies have too many bytes: amqp.transactionSizeMax is ${max}. Send to fewer destinations`,
        );
      copies.push(copy);
    }
    return copies;
  }

  #admitCopy(to: string, read: () => JmsMessage, sentAt: number, terms: SendTerms): Submission | Refusal {
    const { addressing, context, owner } = this.#client;
    const destination = this.#resolve(to, null);
    if (destination instanceof Refusal) return destination;
    const message = orRefusal(read);
    const max = context.amqp.messageSizeMax;
    const sections =
      message instanceof Refusal
        ? message
        : (whyScheduled(message) ?? fromJms(this.#withLogin(message), destination, addressing));
    // A few compressed bytes can be much work, even if they are refused.
    turnsOf(context.clock).count((sections instanceof Refusal ? max : sections.length) / STEP_BYTES);
    if (sections instanceof Refusal) return sections;
    if (sections.length > max) return messageTooLarge(sections.length, max);
    const isDelayedTopic = !isQueue(destination) && !(message instanceof Refusal) && delayOf(message) > 0;
    const admitted = this.admit(
      sections,
      sentAt,
      isDelayedTopic ? { ...terms, mustBeStored: true } : terms,
      destination,
    );
    return isDelayedTopic && !(admitted instanceof Refusal)
      ? context.destinations().sends.publishLater(admitted, owner.container)
      : admitted;
  }

  /** Only saves `admit` a copy of the whole message. */
  #withLogin(message: JmsMessage): JmsMessage {
    const rule = this.#client.userIdRule;
    return rule === null || rule.isTrusted || rule.user === message.userId
      ? message
      : { ...message, userId: rule.user };
  }

  /**
   * Delivers the message and returns true if it needs no journal. It must not overtake the client's earlier ones.
   * `mayGoDirect`: it was sent without waiting, in a protocol that marks non-persistent messages.
   */
  passTransient(submission: Submission, mayGoDirect: boolean): boolean {
    const { context, uncommitted, owner, sender } = this.#client;
    const { content, duplicateId } = submission;
    if (uncommitted > 0) return false;
    if (content.arrivedAt !== undefined)
      return (
        mayGoDirect &&
        content.header?.isDurable === false &&
        content.address.startsWith(QUEUES) &&
        duplicateId?.kind !== 'explicit' &&
        context.destinations().sends.deliverDirect(sender, submission)
      );
    if (content.qos !== 0 || duplicateId !== null) return false;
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

/** Qpid JMS sends a message again only if it waits for the outcome. No library does so into another transaction. */
function duplicateIdOf(
  { explicitId, jmsId, mark: annotated, wasDeadLetter }: IncomingMessage,
  { isAwaited, isTransacted, resendId, mark = annotated, isMoved = false }: SendTerms,
  isStored: boolean,
  random: Random,
): DuplicateId | null {
  if (explicitId !== null && !isMoved) {
    // A dead letter whose properties were copied into a new message has lost its mark. It repeats only its own send.
    const isCopy = wasDeadLetter && (mark === null || !isMark(mark));
    return {
      kind: 'explicit',
      text: rememberedId(explicitId, isCopy ? (resendId ?? jmsId ?? random.id()) : mark),
    };
  }
  const text = resendId ?? (isAwaited ? jmsId : null);
  return text !== null && isStored && !isTransacted ? { kind: 'resend', text } : null;
}
