/** Defines the findings of the doctor, in sentences for operators. */

/** `repair`: the problem breaks a guarantee. `think`: it might, or could not be checked. `fine`: no problem. */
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
  | 'memory'
  | 'services'
  | 'disk'
  | 'files'
  | 'certificates'
  | 'peer'
  | 'line'
  | 'profiles'
  | 'clocks'
  | 'timeouts'
  | 'forwards'
  | 'triggers'
  | 'directory'
  | 'rules'
  | 'server';

export type Finding = Readonly<{
  check: DoctorCheck;
  gravity: Severity;
  /** The problem and its consequences. */
  text: string;
  /** What to do; empty for `fine`. */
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
