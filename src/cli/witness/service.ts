/** Installs and removes the witness's service on Windows. Source: docs/setup/windows.md. */
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { errorText } from '../../base/index.ts';
import { platform, WindowsService } from '../../io/platform/index.ts';
import { listHostedPairs, startWitness, type WitnessSettings } from '../../io/witness/index.ts';
import { projectDirectory, version } from '../../profile/index.ts';
import { CliError, cliErrors, lockstepCodeOf } from '../errors.ts';
import { exitCode } from '../exit-codes.ts';
import { MACHINE_DIRECTORY } from './directory.ts';

type Settings = Pick<WitnessSettings, 'directory' | 'host' | 'port'>;

const START_SECONDS_MAX = 60;
const POLL_MS = 200;

const logIn = (directory: string): string => join(directory, 'witness.log');

export const installService = (settings: Settings): Promise<void> =>
  withService('installed', async (service) => {
    const { directory, host } = settings;
    if (service.exists())
      throw new Error('it exists already. To change or upgrade it, first run: lockstep witness uninstall');
    await refuseOtherFiles(directory);
    // Finds a port in use or a wrong address before anything is installed.
    const { port, close } = await startWitness({
      ...settings,
      release: version,
      log: { write: () => undefined },
    });
    await close();
    try {
      const options = [`--directory=${directory}`, `--host=${host}`, `--port=${port}`];
      await service.create(directory, logIn(directory), ['witness', 'serve', ...options]);
      await waitUntilRunning(directory);
    } catch (error) {
      await service.delete().catch(() => undefined);
      throw error;
    }
    console.log(nextSteps({ ...settings, port }));
  });

export const uninstallService = (): Promise<void> =>
  withService('removed', async (service) => {
    console.log(
      (await service.delete())
        ? `Removed the service lockstep-witness. Its pairs can't fail over until a witness is running again.\nIts directory stays, with their keys and records (default: ${MACHINE_DIRECTORY}).`
        : 'The service lockstep-witness is not installed.',
    );
  });

async function withService(what: string, act: (service: WindowsService) => Promise<void>): Promise<void> {
  try {
    const service = WindowsService.of(projectDirectory);
    if (service === null)
      throw new Error(
        'only the zip for Windows has it (docs/setup/windows.md). On Linux, the packages contain the service (docs/setup/witness.md)',
      );
    await act(service);
  } catch (error) {
    if (lockstepCodeOf(error) !== null) throw error;
    const text = cliErrors.LS_CLI_WITNESS_SERVICE(what, errorText(error));
    throw new CliError('LS_CLI_WITNESS_SERVICE', text, exitCode('refused'));
  }
}

async function refuseOtherFiles(directory: string): Promise<void> {
  const names = await readdir(directory).catch((): string[] => []);
  if (names.length > 0 && !names.includes('pairs'))
    throw new Error(
      `${directory} contains other files, whose permissions would be replaced. Choose a new directory`,
    );
}

async function waitUntilRunning(directory: string): Promise<void> {
  for (const end = Date.now() + START_SECONDS_MAX * 1000; Date.now() < end; await sleep(POLL_MS))
    if ((await listHostedPairs(directory)).isRunning) return;
  const log = await readFile(logIn(directory), 'utf8').catch(errorText);
  const lastLines = log.trimEnd().split(/\r?\n/).slice(-5).join('\n');
  throw new Error(
    `the witness did not start within ${START_SECONDS_MAX} s. ${logIn(directory)} ends with:\n${lastLines}`,
  );
}

const nextSteps = ({ directory, port }: Settings): string =>
  [
    `The service lockstep-witness is running on port ${port}, and starts with Windows. Its log is ${logIn(directory)}`,
    '',
    '1. Open the port in the firewall:',
    `     netsh advfirewall firewall add rule name=lockstep-witness dir=in action=allow protocol=TCP localport=${port}`,
    "2. Create the pair on its Linux primary, with this machine's address:",
    `     lockstep init --witness ADDRESS:${port}`,
    '3. Copy /etc/lockstep/for-witness.yaml from there, and run here:',
    `     lockstep witness add for-witness.yaml${directory === MACHINE_DIRECTORY ? '' : ` --directory ${platform.quote(directory)}`}`,
    '',
    'Windows is a preview: docs/setup/windows.md lists what is untested.',
  ].join('\n');
