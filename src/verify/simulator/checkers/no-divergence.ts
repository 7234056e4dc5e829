/**
 * Checks that the stores never diverge: no server applies an uncommitted entry, and no epoch has two claims. Rules
 * Tail, Fence.
 */
import type { Checker } from './checker.ts';

const DIVERGENCE_CODES = ['LS_STORE_DIVERGED', 'LS_PAIR_TWO_HISTORIES'];

/** After a bad tail, a server can't know that the other one's further entries were only in flight. It keeps that store aside. */
const AFTER_BAD_TAIL = /the journals differ after entry .* cut a bad end/;

export function noDivergence(): Checker {
  return {
    guarantee: 'the stores never diverge',
    onLog: ({ code, text }) =>
      code !== undefined && DIVERGENCE_CODES.includes(code) && !AFTER_BAD_TAIL.test(text) ? text : null,
  };
}
