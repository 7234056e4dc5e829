/**
 * Checks that the stores never diverge: no server applies an uncommitted entry, and no epoch has two claims. Rules
 * Tail, Fence.
 */
import type { Checker } from './checker.ts';

const DIVERGENCE_CODES = ['LS_STORE_DIVERGED', 'LS_PAIR_TWO_HISTORIES'];

export function noDivergence(): Checker {
  return {
    guarantee: 'the stores never diverge',
    onLog: ({ code, text }) => (code !== undefined && DIVERGENCE_CODES.includes(code) ? text : null),
  };
}
