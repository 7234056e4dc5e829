/** Defines the findings of the doctor, in sentences for operators. */

/** `errorFinding`: the problem breaks a guarantee. `warningFinding`: it might, or could not be checked. `okFinding`: no problem. */
export type Severity = 'repair' | 'think' | 'fine';

export type DoctorCheck =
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
  check: DoctorCheck;
  gravity: Severity;
  /** The problem and its consequences. */
  text: string;
  /** What to do; empty for `okFinding`. */
  remedy: string;
}>;

export const okFinding = (check: DoctorCheck, text: string): Finding => ({
  check,
  gravity: 'fine',
  text,
  remedy: '',
});
export const warningFinding = (check: DoctorCheck, text: string, remedy: string): Finding => ({
  check,
  gravity: 'think',
  text,
  remedy,
});
export const errorFinding = (check: DoctorCheck, text: string, remedy: string): Finding => ({
  check,
  gravity: 'repair',
  text,
  remedy,
});

/** Rounds a time for people: `0.15 ms`, `12 ms`, `3.5 s`, `95 s`. */
export function roundedTimeText(ms: number): string {
  if (ms < 10) return `${Number(ms.toPrecision(2))} ms`;
  if (ms < 1_000) return `${Math.round(ms)} ms`;
  return `${ms < 10_000 ? Number((ms / 1_000).toFixed(1)) : Math.round(ms / 1_000)} s`;
}

const GIB = 1024 ** 3;
export const gibibytesText = (bytes: number): string =>
  bytes < 10 * GIB ? `${Number((bytes / GIB).toFixed(1))} GiB` : `${Math.round(bytes / GIB)} GiB`;
