/** The refusals of the JMS layer. A code that AMQP clients have always had is the same in every protocol. */
import { countWithNoun, isRoutedAddress, LIMITS, shownAddress, WireError } from '../../../base/index.ts';
import type { Refused, SubmitOutcome } from '../../../core/broker/index.ts';
import type { DestinationRefusal } from '../destinations.ts';
import { amqpOptions } from './options.ts';

/** A client's text, short and quoted. */
export const quoted = (text: string): string =>
  JSON.stringify(text.length > 100 ? `${text.slice(0, 97)}...` : text);

export const jmsErrors = {
  LS_AMQP_SILENT: (ms: number, isOpen: boolean) =>
    isOpen
      ? `was disconnected, because it sent nothing for ${ms} ms (twice amqp.idleTimeout, or amqp.workTimeout). If its program needs longer for a message, raise amqp.workTimeout. Otherwise check the client and its network`
      : `was disconnected, because it did not log in and send open within ${ms} ms (mqtt.connectTimeout)`,
  LS_AMQP_SASL: (why: string) => `could not log in, because ${why}`,
  LS_JMS_UNSUPPORTED: (what: string, instead: string) => `Lockstep does not support ${what}. ${instead}`,
  LS_JMS_SILENT: (ms: number, isOpen: boolean) =>
    isOpen
      ? `was disconnected, because it sent nothing for ${ms} ms, not even a heartbeat. Check the client and its network`
      : `was disconnected, because it did not log in within ${ms} ms (mqtt.connectTimeout)`,
  LS_JMS_LOGIN: (why: string) => `${why}. The server's log has the details`,
  LS_OPENWIRE_REPEAT: (name: string) =>
    `has rejected a message of ${quoted(name)} because it had it before, so it is a dead letter. Its program has probably processed it. Check that before you return it`,
  LS_STOMP_UNKNOWN_ID: (command: string, id: string) =>
    `sent ${command} for ${quoted(id)}, which it does not have, so that was ignored. Answer each message once, on the connection that delivered it, and not with ack:auto`,
  LS_JMS_PLAIN: (listener: string) =>
    `sent a password without TLS, but amqp.plainWithoutTls is deny. Connect it to listeners.${listener}`,
  LS_JMS_BLOCKED: (why: string) => `is not read any more, because too many of its messages wait: ${why}`,
  LS_JMS_UNSTORED: (count: number, outlook: string) =>
    `is gone, and ${countWithNoun(count, 'message')} that it sent without waiting ${outlook}`,
  LS_AMQP_CONTAINER: (why: string) => `the client ID ${why}`,
  LS_AMQP_DENIED: (action: 'publish' | 'subscribe', address: string) =>
    `no rule allows it to ${action} to ${quoted(address)}. See \`lockstep rule list\``,
  LS_AMQP_LITERAL: (what: string, why: string) => `uses ${what}, which may not do what was meant: ${why}`,
  LS_AMQP_DESTINATION: (why: string) => why,
  LS_AMQP_FULL: (why: string) => why,
  LS_AMQP_ANNOTATIONS: (why: string) =>
    `has added annotations to a message, which were not stored, because ${why}`,
  LS_AMQP_TOO_LARGE: (address: string, size: number, max: number) =>
    `does not get a message of ${size} bytes from ${quoted(address)}, because the max-message-size of its link is ${max}. Raise it in the client`,
  LS_AMQP_STOLEN: (name: string) =>
    `the link ${quoted(name)} was attached again with the same client ID. Give each client its own ID, and each link its own name`,
  LS_AMQP_TRANSACTION: (why: string) => `the transaction ${why}`,
  LS_XA_INCOMPLETE: (why: string) => `some of its work may be missing, because ${why}. Repeat it`,
  LS_XA_UNKNOWN: () => 'the pair does not know this XA branch. It has ended, or was never begun',
  LS_XA_STATE: (state: string, remedy: string) => `the XA branch is ${state}. ${remedy}`,
  LS_XA_HEURISTIC: (outcome: string) =>
    `the XA branch has been ${outcome} already. \`lockstep log --orders\` shows if an operator did that. Check its work in the other systems`,
  LS_XA_RECOVERY: (count: number) =>
    `has asked for XA branches to recover, and was not shown ${countWithNoun(count, 'branch of another user', 'branches of other users')}. If it should finish them, add its user to amqp.xaRecoveryUsers`,
  LS_XA_DENIED: () =>
    'the XA branch belongs to another user. Connect as that user, or add this one to amqp.xaRecoveryUsers',
} as const;

/** Each protocol has its own word for these, such as a condition or a class of exception. */
export type RefusalReason =
  | 'denied'
  | 'invalid'
  | 'notFound'
  | 'limit'
  | 'inUse'
  | 'illegalState'
  | 'timeout'
  | 'deleted'
  | 'unknownTransaction'
  | 'rolledBack'
  | 'unsupported'
  | 'replaced';

const PASSING: readonly RefusalReason[] = ['limit', 'denied', 'inUse', 'illegalState', 'timeout'];

type Texts = typeof jmsErrors;

/** Why a connection, link, message or transaction is refused. `text` is for both the client and the log. */
export class Refusal {
  readonly code: string;
  readonly reason: RefusalReason;
  readonly text: string;
  /** The work itself is the cause, so it would be refused again. That is not so for a lack of space or of a right. */
  readonly isPermanent: boolean;

  constructor(code: string, reason: RefusalReason, text: string, isPermanent = !PASSING.includes(reason)) {
    this.isPermanent = isPermanent;
    this.code = code;
    this.reason = reason;
    this.text = text;
  }

  /** The text with its code. */
  get description(): string {
    return `${this.text} [${this.code}]`;
  }
}

export function refusal<C extends keyof Texts>(
  code: C,
  reason: RefusalReason,
  ...terms: Parameters<Texts[C]>
): Refusal {
  const text = jmsErrors[code] as (...given: Parameters<Texts[C]>) => string; // The text of this code.
  return new Refusal(code, reason, text(...terms));
}

/** The refusal for bytes that can't be read. AMQP passes on the `condition`. */
export class Malformed extends Refusal {
  readonly condition: string;

  constructor({ code, condition, message }: Readonly<Record<'code' | 'condition' | 'message', string>>) {
    super(code, 'invalid', `the client ${message}`);
    this.condition = condition;
  }
}

/** Returns the result of `read`, or the refusal for its `WireError`. */
export function orRefusal<T>(read: () => T): T | Refusal {
  try {
    return read();
  } catch (error) {
    if (error instanceof WireError) return new Refusal(error.code, 'invalid', `the client ${error.message}`);
    throw error;
  }
}

export const messageTooLarge = (bytes: number, max: number): Refusal =>
  tooLarge(
    `the message has ${bytes} bytes, but amqp.messageSizeMax is ${max}. ${max < amqpOptions.messageSizeMax.max ? 'Send less, or raise that limit' : 'That is its maximum, so send less'}`,
  );

export const unsupported = (what: string, instead: string): Refusal =>
  refusal('LS_JMS_UNSUPPORTED', 'unsupported', what, instead);

export const rolledBack = ({ text }: Refusal): Refusal =>
  refusal('LS_AMQP_TRANSACTION', 'rolledBack', `was rolled back: ${text}`);

export const invalidAddress = (why: string): Refusal => new Refusal('LS_AMQP_ADDRESS', 'invalid', why);

export const notFound = (why: string): Refusal => refusal('LS_AMQP_DESTINATION', 'notFound', why);

/** The refusal for a temporary destination that has ended. A transaction drops such a message instead. */
export class EndedDestination extends Refusal {
  constructor(address: string) {
    super(
      'LS_AMQP_DESTINATION',
      'notFound',
      `the temporary destination ${quoted(address)} does not exist any more`,
    );
  }
}

export const overLimit = (why: string): Refusal => refusal('LS_AMQP_FULL', 'limit', why);

export const tooManyWait = (obstacle: string, count: number, ms: number): Refusal =>
  overLimit(
    `${obstacle}. The server could not read from the client for ${ms} ms (amqp.transactionTimeout), so it refuses the ${countWithNoun(count, 'waiting message')} of this session`,
  );

/** Like `overLimit`, for a limit that the work exceeds by itself. */
export const tooLarge = (why: string): Refusal => new Refusal('LS_AMQP_FULL', 'limit', why, true);

export const TEMPORARY_DENIED = new Refusal(
  'LS_AMQP_DENIED',
  'denied',
  'a rule denies it temporary destinations ($queue/temp/… or $temp/…), or access.temporaryRights needs one that allows them. See `lockstep rule list`',
);

export const DISK_FULL = overLimit(
  'a disk of the pair is nearly full. Consume messages or free some space, then send again',
);

const SELECTORS_TOO_COSTLY = tooLarge(
  'the selectors of the subscribers would take too long. Shorten the properties that they search with LIKE, or commit more often',
);

const ROUTE_TOO_LONG = tooLarge(
  'it would take too long to match the bindings of its exchange. Use fewer # in their patterns, or fewer bindings with headers',
);

export const DELETED = refusal('LS_AMQP_DESTINATION', 'deleted', 'its queue was deleted');

const REASONS: Readonly<Record<DestinationRefusal['refusal'], RefusalReason>> = {
  invalid: 'invalid',
  unknown: 'notFound',
  limit: 'limit',
  inUse: 'inUse',
  notOwner: 'denied',
};

export const destinationRefusal = ({ refusal: why, text }: DestinationRefusal): Refusal =>
  refusal('LS_AMQP_DESTINATION', REASONS[why], text);

export function admissionRefusal({ reason, why }: Refused, address: string): Refusal {
  if (reason === 'tooLarge' || reason === 'selectors')
    return submitRefusal({ type: 'rejected', why: reason, address });
  return reason === 'diskFull' ? DISK_FULL : (reason === 'topic' ? tooLarge : overLimit)(why);
}

export function submitRefusal(rejection: Extract<SubmitOutcome, { type: 'rejected' }>): Refusal {
  const address = shownAddress(rejection.address);
  switch (rejection.why) {
    case 'full':
      return overLimit(
        `a queue for ${quoted(address)} is full, or its dead letters are. \`lockstep problems\` shows which, and what helps`,
      );
    case 'tooLarge':
      return tooLarge(`the message is larger than the sizeMax of a queue for ${quoted(address)}`);
    case 'unknown':
      return notFound(`the queue ${quoted(address)} does not exist`);
    case 'copies':
      return tooLarge(
        `its subscribers would get more than ${LIMITS.copiesPerTransaction} messages in all. Commit more often`,
      );
    case 'deadLetters':
      return tooLarge(
        `the messages that it rejects have more than ${LIMITS.rejectedBytesPerTransaction} bytes in all. Commit more often`,
      );
    case 'branches':
      return overLimit(
        `the pair has no space for another prepared XA branch: they may be ${LIMITS.xaBranches}, with ${LIMITS.xaBranchesBytes} bytes, if the memory allows it. See \`lockstep transaction list\``,
      );
    case 'selectors':
      return isRoutedAddress(rejection.address) ? ROUTE_TOO_LONG : SELECTORS_TOO_COSTLY;
    case 'gone':
      return new Refusal(
        'LS_AMQP_DESTINATION',
        'notFound',
        'a message that it acknowledged has left its queue or its consumer',
        false,
      );
  }
}
