/** Defines the findings of the doctor, in sentences for operators. */
import type { Finding } from '../../reports/index.ts';

export type Severity = Finding['gravity'];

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
