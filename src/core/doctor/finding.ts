/** Defines the findings of the doctor, in sentences for operators. */

/** `repair`: the problem breaks a guarantee. `think`: it might, or could not be checked. `fine`: no problem. */
export type Gravity = 'repair' | 'think' | 'fine';

export type Check =
  | 'share'
  | 'witness'
  | 'lease'
  | 'gateway'
  | 'ports'
  | 'clients'
  | 'locks'
  | 'room'
  | 'services'
  | 'disk'
  | 'files'
  | 'certificates'
  | 'peer'
  | 'profiles'
  | 'clocks'
  | 'timeouts'
  | 'forwards'
  | 'server';

export type Finding = Readonly<{
  check: Check;
  gravity: Gravity;
  /** The problem and its consequences. */
  text: string;
  /** What to do; empty for `fine`. */
  remedy: string;
}>;

export const fine = (check: Check, text: string): Finding => ({ check, gravity: 'fine', text, remedy: '' });
export const think = (check: Check, text: string, remedy: string): Finding => ({
  check,
  gravity: 'think',
  text,
  remedy,
});
export const repair = (check: Check, text: string, remedy: string): Finding => ({
  check,
  gravity: 'repair',
  text,
  remedy,
});

/** Rounds a time for people: `0.15 ms`, `12 ms`, `3.5 s`, `95 s`. */
export function timeText(ms: number): string {
  if (ms < 10) return `${Number(ms.toPrecision(2))} ms`;
  if (ms < 1_000) return `${Math.round(ms)} ms`;
  return `${ms < 10_000 ? Number((ms / 1_000).toFixed(1)) : Math.round(ms / 1_000)} s`;
}

const GIB = 1024 ** 3;
export const bytesText = (bytes: number): string =>
  bytes < 10 * GIB ? `${Number((bytes / GIB).toFixed(1))} GiB` : `${Math.round(bytes / GIB)} GiB`;
