/**
 * Messages between a server and its side process. Both always belong to the same installation, so the
 * messages have no version.
 */
import { Stats, statSync } from 'node:fs';
import type { Calls } from './calls.ts';

export type ToSide = Readonly<
  | { type: 'call'; id: number; name: keyof Calls; words: readonly unknown[] }
  | { type: 'thread'; id: number; script: string }
  | { type: 'tell'; id: number; message: unknown }
>;

export type FromSide = Readonly<
  | { type: 'answer'; id: number; value: unknown; kind: Kind }
  | { type: 'refusal'; id: number; message: string; code: string }
  | { type: 'heard'; id: number; message: unknown }
  | { type: 'ended'; id: number; why: string }
>;

/** Types whose values lose their methods when they are sent. */
const METHODS = {
  stats: Stats.prototype as object,
  largeStats: Object.getPrototypeOf(statSync('/', { bigint: true })) as object,
} as const;
type Kind = keyof typeof METHODS | 'plain';

export function valueKindOf(value: unknown): Kind {
  if (typeof value !== 'object' || value === null) return 'plain';
  const methods: unknown = Object.getPrototypeOf(value);
  return methods === METHODS.stats ? 'stats' : methods === METHODS.largeStats ? 'largeStats' : 'plain';
}

/** Restores a value to what it was before it was sent. */
export const revive = (value: unknown, kind: Kind): unknown =>
  kind === 'plain' ? value : Object.setPrototypeOf(value, METHODS[kind]);

export function serialiseError(error: unknown): Readonly<{ message: string; code: string }> {
  if (!(error instanceof Error)) return { message: String(error), code: '' };
  return { message: error.message, code: 'code' in error ? String(error.code) : '' };
}

export const deserialiseError = ({ message, code }: ReturnType<typeof serialiseError>): Error =>
  code === '' ? new Error(message) : Object.assign(new Error(message), { code });
