/** The errors in the frames of STOMP clients. Each text continues the sentence "The client …". */
import { WireError } from '../../base/index.ts';

const stompErrors = {
  LS_STOMP_FRAME: (what: string, remedy: string) => `sent ${what}. ${remedy}`,
  LS_STOMP_PROTOCOL: (what: string, remedy: string) =>
    `uses ${what}, but this port is for STOMP 1.0 to 1.2. ${remedy}`,
  LS_STOMP_LIMIT: (what: string, limit: string) => `sent ${what}, but ${limit}. Send less in one frame`,
} as const;

const errorWith =
  (code: keyof typeof stompErrors) =>
  (what: string, more: string): WireError =>
    new WireError(code, stompErrors[code](what, more));

export const badFrame = errorWith('LS_STOMP_FRAME');
export const otherProtocol = errorWith('LS_STOMP_PROTOCOL');
export const overLimit = errorWith('LS_STOMP_LIMIT');
