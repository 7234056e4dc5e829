/**
 * Messages between a server and its warden, as JSON on the pipe between them. Both are of the same release,
 * because the server starts its warden.
 */
import { uptime } from 'node:os';
import type { ProcessExit } from '../../core/index.ts';
import type { InterfaceAddress, ProgramSpec } from '../../ports/index.ts';

export type ToWarden = Readonly<
  | {
      type: 'open';
      directory: string;
      undoable: readonly ProgramSpec[];
      addresses: readonly InterfaceAddress[];
    }
  /** `until`: in the time of `uptimeMs`. */
  | { type: 'allow'; until: Readonly<Record<string, number>> }
  | { type: 'hold'; until: number }
  | { type: 'begin'; program: ProgramSpec }
  | { type: 'end'; name: string; patienceMs: number }
  | { type: 'check'; id: number; program: ProgramSpec; msMax: number }
>;

export type FromWarden = Readonly<
  | { type: 'ready'; weakness: string | null }
  | { type: 'beat' }
  | { type: 'begun'; name: string }
  | { type: 'ended'; name: string; ending: ProcessExit }
  | { type: 'hangs'; name: string; why: string }
  | { type: 'checked'; id: number; why: string | null }
  | { type: 'address'; name: string; is: string; why: string }
  | { type: 'said'; name: string; line: string }
>;

/**
 * Milliseconds since this machine was started, including sleep. It is the same for all processes, and
 * advances in steps of 10.
 */
export const uptimeMs = (): number => uptime() * 1_000;

/**
 * Environment variable of a warden and its programs. It contains the warden's directory, so that the next
 * warden there finds processes that have outlived this one.
 */
export const WARDEN_VARIABLE = 'LOCKSTEP_WARDEN';
