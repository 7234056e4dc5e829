/** Why a channel or a connection of AMQP 0-9-1 is closed. Some clients read the texts, so their starts are RabbitMQ's. */
import { visibleText } from '../../../base/index.ts';
import { REPLY, replyOfCode, type ReplyName } from '../../../core/amqp091/index.ts';
import { Refusal, type RefusalReason } from '../jms/errors.ts';

/** A refusal with its own reply code. */
class Reply extends Refusal {
  readonly reply: ReplyName;

  constructor(code: string, reply: ReplyName, text: string) {
    super(code, reply === 'NOT_FOUND' ? 'notFound' : 'invalid', text);
    this.reply = reply;
  }
}

/** The state of a queue, an exchange or the channel does not allow the method. */
export const refused = (reply: ReplyName, text: string): Refusal =>
  new Reply('LS_AMQP091_REFUSED', reply, text);

export const failedPrecondition = (text: string): Refusal => refused('PRECONDITION_FAILED', text);

/** The client's library has sent something that it must not. */
export const violation = (reply: ReplyName, text: string): Refusal =>
  new Reply('LS_AMQP091_METHOD', reply, text);

export const withReply = (reply: ReplyName, { code, text }: Refusal): Refusal => new Reply(code, reply, text);

const BY_REASON: Partial<Record<RefusalReason, ReplyName>> = {
  denied: 'ACCESS_REFUSED',
  notFound: 'NOT_FOUND',
};

const replyOf = (why: Refusal): ReplyName =>
  why instanceof Reply
    ? why.reply
    : (replyOfCode(why.code) ?? BY_REASON[why.reason] ?? 'PRECONDITION_FAILED');

/** Returns the fields of a `close`. */
export const closeFor = (why: Refusal): Readonly<{ code: number; text: string }> => ({
  code: REPLY[replyOf(why)],
  text: `${replyOf(why)} - ${why.description}`,
});

/** A lack of space concerns only the channel that has published. */
export const endsConnection = (why: Refusal): boolean =>
  REPLY[replyOf(why)] >= 500 && replyOf(why) !== 'RESOURCE_ERROR';

/** A client's text, short enough to leave space for the rest of a reply. */
export const inQuotes = (text: string): string =>
  `'${visibleText(text.length > 80 ? `${text.slice(0, 77)}...` : text)}'`;

export const BEHIND = (queue: string): string =>
  `was disconnected, because its exclusive queue ${inQuotes(queue)} is full and would hold up the publishers. Consume faster, or give the queue x-max-length`;
