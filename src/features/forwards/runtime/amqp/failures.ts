/** What it means for a forward if an AMQP broker refuses a login, a link or a message. Source: AMQP 1.0 §2.8, §3.4, §5.3. */
import { visibleText } from '../../../../base/index.ts';
import {
  CONDITION,
  amqpText,
  type AmqpError,
  type AmqpOutcome,
  type AmqpViolation,
  type OutboundEnd,
} from '../../../../core/amqp/index.ts';
import type { ForwardFailure } from '../../core/index.ts';
import { RABBITMQ, isRabbitQueue } from './rabbitmq.ts';

/** `isOfAddress`: the address is missing or forbidden. If each message has its own, others may pass. */
export type AmqpFailure = ForwardFailure & Readonly<{ isOfAddress?: boolean }>;

/** `product`: from the broker's open; null before that. */
export type RemoteBroker = Readonly<{
  where: string;
  product: string | null;
  redact: (text: string) => string;
}>;

const PERMISSIONS = 'Give the user of this forward the permission there';
const ADDRESS = 'Create the queue there, or correct amqp.address, fetch.from or amqp.virtualHost';
export const NEEDS_SPACE = 'Check that the queue there exists and has space';

const SETUP_ADVICE = new Map<string, string>([
  [CONDITION.unauthorizedAccess, PERMISSIONS],
  [CONDITION.notFound, ADDRESS],
  [CONDITION.resourceDeleted, ADDRESS],
]);
/** Also for the conditions that brokers have added, such as `com.microsoft:server-busy`. */
const TEMPORARY =
  /limit-exceeded|locked|forced|redirect|stolen|busy|full|quota|throttl|time-?out|disabled|unavailable/;
/** `failed`: ActiveMQ, for any exception. */
const UNCLEAR = new Set<string>([CONDITION.internalError, CONDITION.illegalState, 'failed']);
const BAD_MESSAGE = new Set<string>([CONDITION.messageSizeExceeded, CONDITION.decodeError]);
/** Only their texts show that waiting does not help: the size limit of RabbitMQ 3, and two limits of a pair. */
const BAD_MESSAGE_TEXT =
  /message size \d+ is larger|^the message is larger than the sizeMax|^the selectors of the subscribers/;

export const waitFailure = (why: string, todo = NEEDS_SPACE): ForwardFailure => ({
  kind: 'later',
  why,
  todo,
  isPause: true,
});

const refusal = (why: string, todo = ''): AmqpFailure => ({ kind: 'message', why, todo });

/** For any outcome but `accepted`. `address`: that of the link; null if each message has its own. */
export function outcomeFailure(
  broker: RemoteBroker,
  outcome: AmqpOutcome | null,
  address: string | null,
): AmqpFailure {
  const { where, product } = broker;
  if (outcome?.type === 'modified' && outcome.isUndeliverableHere)
    return refusal(`${where} has returned the message as undeliverable`);
  if (outcome?.type === 'released' && product === RABBITMQ && !isRabbitQueue(address))
    return refusal(
      `${where} has no queue for the message (released)`,
      'Bind a queue to the exchange there, or correct the routing key',
    );
  // Routers release what they can't route, and other brokers what they can't take now.
  if (outcome?.type === 'released' && address === null && product !== 'Lockstep')
    return { kind: 'unclear', why: `${where} has not taken a message (released)`, todo: '' };
  if (outcome?.type !== 'rejected')
    return waitFailure(`${where} has not taken a message (${outcome?.type ?? 'no outcome'})`);
  const { error } = outcome;
  const why = `${where} has rejected the message${reasonOf(broker, error)}`;
  // That is RabbitMQ's answer for a queue that is full or down.
  if (error === null) return product === RABBITMQ ? waitFailure(why) : refusal(why);
  const isUnclear = UNCLEAR.has(error.condition);
  return clearFailure(error, why) ?? (isUnclear ? { kind: 'unclear', why, todo: '' } : refusal(why));
}

/** `asked`: what the broker had not granted yet, such as `the connection`; null if the link was attached. */
export function endFailure(broker: RemoteBroker, end: OutboundEnd, asked: string | null): AmqpFailure {
  const { where, redact } = broker;
  switch (end.type) {
    case 'mechanisms':
      return {
        kind: 'setUp',
        why: `${where} offers no login that this forward can use (SASL: ${visibleText(redact(end.offered.join(', '))) || 'none'})`,
        todo: 'Set user and passwordFile, and allow PLAIN there, which may need amqps://. A login with certificateFile needs EXTERNAL there',
      };
    case 'login':
      return end.code === 'auth' || end.code === 'sys-perm'
        ? { kind: 'setUp', why: `${where} refuses the user or password`, todo: 'Check user and passwordFile' }
        : { kind: 'later', why: `${where} can't check the login now`, todo: '' };
    case 'violation':
      return violationFailure(where, end.violation);
    case 'closed': {
      const { error } = end;
      const why = `${where} ${asked === null ? 'has ended the link' : `refuses ${asked}`}${reasonOf(broker, error)}`;
      if (
        asked === 'the connection' &&
        /container-id|InvalidClientID|already connected/i.test(
          `${error?.description} ${amqpText(error?.info.get('invalid-field'))}`,
        )
      )
        return {
          kind: 'later',
          why,
          todo: 'Wait until that broker has noticed the end of the previous connection',
        };
      if (/amqp_address_v1_not_permitted/.test(error?.description ?? ''))
        return { kind: 'setUp', why, todo: 'Write the address as /queues/NAME or /exchanges/NAME/KEY' };
      const clear = error && clearFailure(error, why);
      if (asked === null) return clear ?? { kind: 'unclear', why, todo: '' };
      return clear === null || clear.kind === 'message' ? { kind: 'setUp', why, todo: ADDRESS } : clear;
    }
  }
}

function violationFailure(where: string, { code, condition, message }: AmqpViolation): ForwardFailure {
  if (code === 'LS_AMQP_HEADER')
    return {
      kind: 'setUp',
      why: `${where} does not answer in AMQP 1.0`,
      todo: 'Check the port, and whether it needs amqps://. RabbitMQ 3 needs its plugin rabbitmq_amqp1_0',
    };
  return condition === CONDITION.messageSizeExceeded
    ? {
        kind: 'setUp',
        why: `the next message at ${where} is too large for a pair`,
        todo: 'Remove it from its queue there',
      }
    : { kind: 'later', why: `${where} ${message}`, todo: '' };
}

/** Returns null unless the error has the same meaning wherever it occurs. */
function clearFailure({ condition, description }: AmqpError, why: string): AmqpFailure | null {
  if (BAD_MESSAGE.has(condition) || BAD_MESSAGE_TEXT.test(description ?? '')) return refusal(why);
  const todo = SETUP_ADVICE.get(condition);
  if (todo !== undefined) return { kind: 'setUp', why, todo, isOfAddress: true };
  if (condition === CONDITION.resourceLimitExceeded) return waitFailure(why, '');
  return TEMPORARY.test(condition) ? { kind: 'later', why, todo: '' } : null;
}

const reasonOf = ({ redact }: RemoteBroker, error: AmqpError | null): string =>
  error === null ? '' : `: ${visibleText(redact(`${error.condition} ${error.description ?? ''}`.trim()))}`;
