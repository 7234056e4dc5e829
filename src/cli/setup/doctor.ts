/**
 * `lockstep doctor`: checks whether the pair would work reliably on these machines, and shows what to fix. Source:
 * docs/DOCTOR.md.
 */
import type { Command } from 'commander';
import { AdminFault } from '../../admin/index.ts';
import { errorText } from '../../base/index.ts';
import { think, type Examination, type ServerFinding } from '../../core/doctor/index.ts';
import { homeDirectory, storeWeakness, weaknessesOf, type Profile } from '../../profile/index.ts';
import { waitFindings } from './doctor-clients.ts';
import { clashFindings } from './doctor-pairs.ts';
import { doctorScreen, doctorVerdict, type DoctorVerdict } from './doctor-screen.ts';
import { exitCode, type Ending } from '../exit-codes.ts';
import { jsonText } from '../terminal/json-text.ts';
import { becomeServersUser } from '../servers-user.ts';
import {
  clientsOf,
  ownServer,
  profileFile,
  profileOf,
  type ServerName,
  type TargetOptions,
} from '../target.ts';

type DoctorOptions = TargetOptions & Readonly<{ on: ServerName } & Record<'all' | 'quick' | 'json', boolean>>;

const ENDINGS: Readonly<Record<DoctorVerdict, Ending>> = {
  READY: 'done',
  'NEARLY READY': 'thoughtful',
  'NOT READY': 'unfit',
};

export function addDoctor(program: Command): void {
  ownServer(program, 'doctor', 'check both machines, the share or the witness, and the network')
    .option('--all', 'also show the checks that passed', false)
    .option('--quick', 'check only this machine, in less than a second and without writing anything', false)
    .option('--json', 'print everything as one JSON object', false)
    .action(async ({ on, all, quick, json, ...options }: DoctorOptions) => {
      const weak = await weakFindings(on, options);
      const profile = await profileOf(on, options, 'look');
      const clashes = await clashFindings(profile, profileFile(on, options));
      const found = await examined(profile, quick, () => {
        becomeServersUser(homeDirectory(process.env), null);
        return profileOf(on, options, 'run').then(() => null, errorText);
      });
      const findings = [...found.findings, ...clashes];
      const isAlone = findings.some(({ check }) => check === 'server');
      const waits = quick || isAlone ? [] : await waitFindings(profile);
      const whole = { ...found, findings: [...findings, ...weak, ...waits] };
      // Weak secrets and slow clients don't change the verdict, so that scripts that check the exit code
      // continue to work.
      const verdict = doctorVerdict({ ...found, findings });
      const text = json ? jsonText({ verdict, ...whole }) : doctorScreen(whole, all, verdict);
      process.stdout.write(`${text}\n`, () => {
        // A call that hangs on the share must not keep the process running.
        process.exit(exitCode(ENDINGS[verdict]));
      });
    });
}

/** Checks the profile on this machine, which a running server does not read again. */
async function weakFindings(on: ServerName, options: TargetOptions): Promise<ServerFinding[]> {
  const profile = await profileOf(on, options, 'look');
  const weak = [
    ...(await weaknessesOf(profile, profileFile(on, options))),
    ...(await storeWeakness(profile)),
  ];
  return weak.map(({ text }) => {
    const [what = '', ...todo] = text.split(/(?<=\.) /);
    // Option keys keep their case.
    const sentence = what.replace(/^[a-z]+ /, (word) => word.charAt(0).toUpperCase() + word.slice(1));
    return { on, ...think('profiles', sentence, todo.join(' ')) };
  });
}

/** Runs the checks in the server on this machine or, if none is running, as far as possible in this process. */
async function examined(
  profile: Profile,
  isQuick: boolean,
  whyRefused: () => Promise<string | null>,
): Promise<Examination> {
  try {
    const found = await clientsOf(profile).own.post('/doctor', { isQuick });
    return found as Examination; // A later release may have further checks.
  } catch (error) {
    // The port may belong to another program, or to a release without these checks.
    const isUnable =
      error instanceof AdminFault &&
      ['LS_ADMIN_SILENT', 'LS_ADMIN_NO_TLS', 'LS_ADMIN_OLD'].includes(error.code);
    if (!isUnable) throw error;
  }
  const { examinedAlone } = await import('../../server/index.ts');
  return examinedAlone(profile, { isQuick, whyRefused, home: homeDirectory(process.env) });
}
