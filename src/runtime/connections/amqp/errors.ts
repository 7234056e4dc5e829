/** The errors of AMQP clients that concern the broker. `core/amqp/errors.ts` has those of the protocol itself. */
import {
  amqpError,
  CONDITION,
  type AmqpError,
  type AmqpFields,
  type AmqpViolation,
} from '../../../core/amqp/index.ts';
import { TRANSACTION_COPIES_MAX, type SubmitOutcome } from '../../../core/broker/index.ts';
import type { Refused } from '../admission.ts';
import type { DestinationRefusal } from '../destinations.ts';

/** A client's text, short and quoted. */
export const quoted = (text: string): string =>
  JSON.stringify(text.length > 100 ? `${text.slice(0, 97)}...` : text);

export const amqpConnectionErrors = {
  LS_AMQP_WAITS: (whyNot: string) => `AMQP clients are not served yet: ${whyNot}`,
  LS_AMQP_SILENT: (ms: number, isOpen: boolean) =>
    isOpen
      ? `was disconnected, because it sent nothing for ${ms} ms (twice amqp.idleTimeout, or amqp.workTimeout). If its program needs longer for a message, raise amqp.workTimeout. Otherwise check the client and its network`
      : `was disconnected, because it did not log in and send open within ${ms} ms (mqtt.connectTimeout)`,
  LS_AMQP_SASL: (why: string) => `could not log in, because ${why}`,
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
} as const;

const PASSING: readonly string[] = [
  CONDITION.resourceLimitExceeded,
  CONDITION.unauthorizedAccess,
  CONDITION.resourceLocked,
  CONDITION.illegalState,
  CONDITION.transactionTimeout,
];

type Texts = typeof amqpConnectionErrors;

/** Why a connection, link, message or transaction is refused. `text` is for both the client and the log. */
export class Refusal {
  readonly code: string;
  readonly condition: string;
  readonly text: string;
  /** The work itself is the cause, so it would be refused again. That is not so for a lack of space or of a right. */
  readonly isPermanent: boolean;

  constructor(code: string, condition: string, text: string, isPermanent = !PASSING.includes(condition)) {
    this.isPermanent = isPermanent;
    this.code = code;
    this.condition = condition;
    this.text = text;
  }

  toError(info?: AmqpFields): AmqpError {
    return amqpError(this.condition, `${this.text} [${this.code}]`, info);
  }
}

export function refusal<C extends keyof Texts>(
  code: C,
  condition: string,
  ...terms: Parameters<Texts[C]>
): Refusal {
  const text = amqpConnectionErrors[code] as (...given: Parameters<Texts[C]>) => string; // The text of this code.
  return new Refusal(code, condition, text(...terms));
}

export const violationRefusal = ({ code, condition, message }: AmqpViolation): Refusal =>
  new Refusal(code, condition, `the client ${message}`);

export const notFound = (why: string): Refusal => refusal('LS_AMQP_DESTINATION', CONDITION.notFound, why);

/** The refusal for a temporary destination that has ended. A transaction drops such a message instead. */
export class EndedDestination extends Refusal {
  constructor(address: string) {
    super(
      'LS_AMQP_DESTINATION',
      CONDITION.notFound,
      `the temporary destination ${quoted(address)} does not exist any more`,
    );
  }
}

export const overLimit = (why: string): Refusal =>
  refusal('LS_AMQP_FULL', CONDITION.resourceLimitExceeded, why);

/** The same for a limit that the work exceeds by itself. */
export const tooLarge = (why: string): Refusal =>
  new Refusal('LS_AMQP_FULL', CONDITION.resourceLimitExceeded, why, true);

export const TEMPORARY_DENIED = new Refusal(
  'LS_AMQP_DENIED',
  CONDITION.unauthorizedAccess,
  'a rule denies it temporary destinations ($queue/temp/… or $temp/…). See `lockstep rule list`',
);

export const DISK_FULL = overLimit(
  'a disk of the pair is nearly full. Consume messages or free some space, then send again',
);

const SELECTORS_TOO_COSTLY = tooLarge(
  'the selectors of the subscribers would take too long. Shorten the properties that they search with LIKE, or commit more often',
);

export const DELETED = refusal('LS_AMQP_DESTINATION', CONDITION.resourceDeleted, 'its queue was deleted');

const CONDITIONS: Readonly<Record<DestinationRefusal['refusal'], string>> = {
  invalid: CONDITION.invalidField,
  unknown: CONDITION.notFound,
  limit: CONDITION.resourceLimitExceeded,
  inUse: CONDITION.resourceLocked,
  notOwner: CONDITION.unauthorizedAccess,
};

export const destinationRefusal = ({ refusal: why, text }: DestinationRefusal): Refusal =>
  refusal('LS_AMQP_DESTINATION', CONDITIONS[why], text);

export function admissionRefusal({ reason, why }: Refused, address: string): Refusal {
  if (reason === 'tooLarge' || reason === 'selectors')
    return submitRefusal({ type: 'rejected', why: reason, address });
  return reason === 'diskFull' ? DISK_FULL : (reason === 'topic' ? tooLarge : overLimit)(why);
}

export function submitRefusal({ why, address }: Extract<SubmitOutcome, { type: 'rejected' }>): Refusal {
  switch (why) {
    case 'full':
      return overLimit(`a queue for ${quoted(address)} is full. Consume its messages, or raise its limits`);
    case 'tooLarge':
      return tooLarge(`the message is larger than the sizeMax of a queue for ${quoted(address)}`);
    case 'unknown':
      return notFound(`the queue ${quoted(address)} does not exist`);
    case 'copies':
      return tooLarge(
        `its subscribers would get more than ${TRANSACTION_COPIES_MAX} messages in all. Commit more often`,
      );
    case 'selectors':
      return SELECTORS_TOO_COSTLY;
    case 'gone':
      return new Refusal(
        'LS_AMQP_DESTINATION',
        CONDITION.notFound,
        'a message that it acknowledged has left its queue or its consumer',
        false,
      );
  }
}
