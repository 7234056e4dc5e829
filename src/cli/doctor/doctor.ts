/**
 * `lockstep doctor`: checks whether the pair would work reliably on these machines, and shows what to fix. Source:
 * docs/operate/doctor.md.
 */
import type { Command } from 'commander';
import { AdminError } from '../../admin/index.ts';
import { errorText, type ServerName } from '../../base/index.ts';
import { errorFinding, warningFinding } from '../../core/doctor/index.ts';
import { homeDirectory, storePermissionWarnings, securityWarnings } from '../../profile/index.ts';
import { serversOf, type ReachedPair } from '../access/servers.ts';
import type { DoctorReport, ServerFinding } from '../../reports/index.ts';
import { clientWaitFindings } from './doctor-clients.ts';
import { conflictFindings } from './doctor-pairs.ts';
import { doctorScreen, doctorVerdict, type DoctorVerdict } from './doctor-screen.ts';
import { exitCode, type ExitReason } from '../exit-codes.ts';
import { jsonText } from '../terminal/json-text.ts';
import { dropPrivileges } from '../drop-privileges.ts';
import { ownServerCommand, profileFile, profileOf, type TargetOptions } from '../target-options.ts';
import { isCopy } from '../copied-profile.ts';
import { upgradeAdvice } from './upgrade-advice.ts';

type DoctorOptions = TargetOptions & Readonly<{ on: ServerName } & Record<'all' | 'quick' | 'json', boolean>>;

const EXIT_REASONS: Readonly<Record<DoctorVerdict, ExitReason>> = {
  READY: 'done',
  'NEARLY READY': 'thoughtful',
  'NOT READY': 'unfit',
};

export function addDoctorCommand(program: Command): void {
  ownServerCommand(program, 'doctor', 'check both machines, the share or the witness, and the network')
    .option('--all', 'also show the checks that passed', false)
    .option('--quick', 'check only this machine, in less than a second and without writing anything', false)
    .option('--json', 'print everything as one JSON object', false)
    .action(async ({ on, all, quick, json, ...options }: DoctorOptions) => {
      const servers = await serversOf(on, options);
      const { profile } = servers;
      const warnings = profile === null ? [] : await securityFindings(on, options);
      const ofFiles =
        profile === null
          ? []
          : [
              ...(await conflictFindings(profile, profileFile(on, options))),
              ...(await editFindings(on, options)),
            ];
      if (profile === null)
        console.error("To check a server's files and secrets too, run lockstep doctor on its machine.");
      const found = await runChecks(servers, quick, () => {
        dropPrivileges(homeDirectory(process.env), null);
        return profileOf(on, options, 'run').then(() => null, errorText);
      });
      const findings = [...found.findings, ...ofFiles];
      const isAlone = findings.some(({ check }) => check === 'server');
      const waits = quick || isAlone ? [] : await clientWaitFindings(servers);
      const report = { ...found, findings: [...findings, ...warnings, ...waits] };
      // Weak secrets and slow clients don't change the verdict, so that scripts that check the exit code
      // continue to work.
      const verdict = doctorVerdict({ ...found, findings });
      const text = json ? jsonText({ verdict, ...report }) : doctorScreen(report, all, verdict);
      process.stdout.write(`${text}\n`, () => {
        // A call that hangs on the share must not keep the process running.
        process.exit(exitCode(EXIT_REASONS[verdict]));
      });
    });
}

/** Reports errors in the saved profile, which the running server does not mind until its next start. */
const editFindings = (on: ServerName, options: TargetOptions): Promise<ServerFinding[]> =>
  profileOf(on, options, 'check').then(
    () => [],
    (error: unknown) => {
      const text = `The server would not start with its profile: ${errorText(error)}`;
      return [{ on, ...errorFinding('profiles', text, 'Correct the profile, then run lockstep apply.') }];
    },
  );

/** Checks the profile on this machine, which a running server does not read again. */
async function securityFindings(on: ServerName, options: TargetOptions): Promise<ServerFinding[]> {
  const profile = await profileOf(on, options, 'look');
  const warnings = [
    ...(await securityWarnings(profile, profileFile(on, options))),
    ...(await storePermissionWarnings(profile)),
  ];
  const findings = warnings.map(({ text }) => {
    const [what = '', ...todo] = text.split(/(?<=\.) /);
    // Option keys keep their case.
    const sentence = what.replace(/^[a-z]+ /, (word) => word.charAt(0).toUpperCase() + word.slice(1));
    return warningFinding('profiles', sentence, todo.join(' '));
  });
  return [...findings, ...(await upgradeAdvice(profile, options))].map((finding) => ({ on, ...finding }));
}

/** Runs the checks in the server on this machine or, if none is running, as far as possible in this process. */
async function runChecks(
  { own, profile }: ReachedPair,
  isQuick: boolean,
  whyRefused: () => Promise<string | null>,
): Promise<DoctorReport> {
  try {
    const found = await own.post('/doctor', { isQuick });
    return found;
  } catch (error) {
    // The port may belong to another program, or to a release without these checks.
    const isUnavailable =
      error instanceof AdminError &&
      ['LS_ADMIN_SILENT', 'LS_ADMIN_NO_TLS', 'LS_ADMIN_OLD'].includes(error.code);
    if (!isUnavailable || profile === null || isCopy(profile)) throw error;
  }
  const { examineWithoutServer } = await import('../../server/index.ts');
  return examineWithoutServer(profile, { isQuick, whyRefused, home: homeDirectory(process.env) });
}
