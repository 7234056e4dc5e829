/** The scheduler's entry for one service, and the rules that concern only this service. */
import type { ServiceOptions } from './service-options.ts';

/**
 * Time without changes before a restart, because repositories that are changed together arrive one after the
 * other.
 */
const FILES_DEBOUNCE_MS = 1_000;

/** An operator's command for a service. It applies on both servers until the next one. */
export type OperatorOverride = Readonly<{ is: 'started' | 'stopped'; by: string; why: string; at: number }>;

export type ServiceEntry = {
  readonly name: string;
  /** The settings of its process, if it has one. */
  readonly options: ServiceOptions;
  /** Set if the profile no longer has these settings. The entry is dropped when its process has ended. */
  outdated: 'changed' | 'removed' | null;
  phase: 'idle' | 'beginning' | 'running' | 'ending';
  /** Services that were running when it started, and were below it in the profile or removed. It does not use them. */
  unused: readonly ServiceEntry[];
  since: number;
  token: number | null;
  /** The term in which it has finished its work or was given up. */
  outcome: { token: number; state: 'done' | 'failed'; until: number } | null;
  /** Why it must stop or must not start; null if it may run. */
  stopReason: string | null;
  isStuck: boolean;
  /** The last reason for that. */
  whyStuck: string;
  /** It is being stopped so that it can restart. This counts as a failure. */
  isUnhealthy: boolean;
  /** The files with which it has started, and newer ones with the time they arrived. */
  files: string | null;
  newFiles: Readonly<{ are: string; at: number }> | null;
  why: string;
  failures: number[];
  /**
   * Why it was given up when this server last tried it; null if it may run here. This survives a switchover.
   */
  giveUpReason: string | null;
  /** The time of the last operator's command that was taken into account. */
  overrideAt: number | null;
  notBefore: number;
  checkAt: number;
  failedChecks: number;
};

export const newEntry = (name: string, options: ServiceOptions, now: number): ServiceEntry => ({
  name,
  options,
  outdated: null,
  phase: 'idle',
  unused: [],
  since: now,
  token: null,
  outcome: null,
  stopReason: null,
  isStuck: false,
  whyStuck: '',
  isUnhealthy: false,
  files: null,
  newFiles: null,
  why: '',
  failures: [],
  giveUpReason: null,
  overrideAt: null,
  notBefore: -Infinity,
  checkAt: Infinity,
  failedChecks: 0,
});

/** Compares the settings of an entry with those in the profile. */
export function outdatedBy(
  { options }: ServiceEntry,
  next: ServiceOptions | undefined,
): ServiceEntry['outdated'] {
  if (next === undefined) return 'removed';
  const isSame = Object.entries(options).every(
    ([key, value]) => JSON.stringify(value) === JSON.stringify(Reflect.get(next, key)),
  );
  return isSame ? null : 'changed';
}

/**
 * Takes a new command of an operator into account. It restarts a service that was given up or has finished
 * its work.
 */
export function applyOverride(entry: ServiceEntry, override: OperatorOverride | undefined): void {
  if (override === undefined || override.at === entry.overrideAt) return;
  entry.overrideAt = override.at;
  entry.outcome = null;
  entry.giveUpReason = null;
  entry.failures = [];
  entry.notBefore = -Infinity;
}

/**
 * Takes new files into account once all of them have arrived. They also restart a service that was given up
 * or has finished its work, because they may be what it needed.
 */
export function applyNewFiles(entry: ServiceEntry, files: string | null, now: number): void {
  if (files === null || files === entry.files) entry.newFiles = null;
  else if (files !== entry.newFiles?.are) entry.newFiles = { are: files, at: now };
  if (entry.outcome === null || !hasNewFiles(entry, now)) return;
  entry.outcome = null;
  entry.giveUpReason = null;
  entry.failures = [];
}

/** True if the service consists of an `up` command instead of a program that keeps running. */
export const isOneShot = ({ options: { up } }: ServiceEntry): boolean => up.length > 0;

export const hasNewFiles = ({ newFiles }: ServiceEntry, now: number): boolean =>
  newFiles !== null && now - newFiles.at >= FILES_DEBOUNCE_MS;

export const isWanted = (
  { options: { autostart } }: ServiceEntry,
  override: OperatorOverride | undefined,
): boolean => (override === undefined ? autostart : override.is === 'started');
