/** The reply codes, and the errors for bytes that can't be used. Source: AMQP 0-9-1 §4.8. */
import { WireError } from '../../base/index.ts';

/** From 500 on, and with 320, the whole connection ends. */
export const REPLY = {
  NO_ROUTE: 312,
  CONNECTION_FORCED: 320,
  ACCESS_REFUSED: 403,
  NOT_FOUND: 404,
  RESOURCE_LOCKED: 405,
  PRECONDITION_FAILED: 406,
  FRAME_ERROR: 501,
  SYNTAX_ERROR: 502,
  COMMAND_INVALID: 503,
  CHANNEL_ERROR: 504,
  RESOURCE_ERROR: 506,
  NOT_ALLOWED: 530,
  NOT_IMPLEMENTED: 540,
} as const;

export type ReplyName = keyof typeof REPLY;

const REPORT = 'Update its library, or report this to its makers';

export const badFrame = (what: string, remedy = REPORT): WireError =>
  new WireError('LS_AMQP091_FRAME', `sent ${what}. ${remedy}`);

export const badField = (what: string, remedy = REPORT): WireError =>
  new WireError('LS_AMQP091_FIELD', `sent ${what}. ${remedy}`);

/** Returns the reply for the code of such an error; null for another code. */
export const replyOfCode = (code: string): ReplyName | null =>
  code === 'LS_AMQP091_FRAME' ? 'FRAME_ERROR' : code === 'LS_AMQP091_FIELD' ? 'SYNTAX_ERROR' : null;
