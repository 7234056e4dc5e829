/** Creates profiles and a file of users and rules from a Mosquitto configuration. Changes nothing else. */
import { join, resolve } from 'node:path';
import type { Command } from 'commander';
import { errorText, pluralText, SERVERS, shellQuote, type ServerName } from '../../base/index.ts';
import { readTextFile, parseYaml } from '../../profile/index.ts';
import {
  accessText,
  setupErrors,
  SetupError,
  importedProfileText,
  importMosquittoConf,
  writeNewFiles,
} from '../../setup/index.ts';
import { profileFile, savedProfileOf, withProfiles, type TargetOptions } from '../target-options.ts';

type ImportOptions = TargetOptions & Readonly<{ directory: string }>;

export function addImportCommand(program: Command): void {
  const all = program.command('import').description('import the configuration of another broker');
  withProfiles(
    all
      .command('mosquitto')
      .description('create profiles and a file of users and rules from a mosquitto.conf')
      .argument('<conf>', 'path of the file, for example /etc/mosquitto/mosquitto.conf'),
  )
    .option('--directory <path>', 'directory for the new files', 'from-mosquitto')
    .action(importMosquitto);
}

async function importMosquitto(conf: string, options: ImportOptions): Promise<void> {
  const imported = await importMosquittoConf(resolve(conf)).catch((error: unknown) => {
    throw new SetupError('LS_SETUP_MOSQUITTO', setupErrors.LS_SETUP_MOSQUITTO(errorText(error)));
  });
  const directory = resolve(options.directory);
  const profiles = await Promise.all(
    SERVERS.map(async (server) => ({
      path: join(directory, server, 'peer.yaml'),
      text: importedProfileText(server, await valuesOf(server, options), imported),
      mode: 0o600,
    })),
  );
  const access = join(directory, 'access.yaml');
  const add = `lockstep access add ${shellQuote(access)} --profile ${shellQuote(directory)}`;
  const head = [`Users and rules from ${conf}. To add them to the pair once it is running: ${add}`];
  await writeNewFiles([...profiles, { path: access, text: accessText(imported.access, head), mode: 0o600 }], {
    directory,
    home: directory,
  });
  const { users, rules } = imported.access;
  console.log(
    [
      ...imported.notes.map(({ where, text }) => `${where}: ${text}`),
      ...(imported.notes.length === 0 ? [] : ['']),
      `Created the profiles of both servers in ${directory}, with ${pluralText(users.length, 'user')} and ${pluralText(rules.length, 'rule')}.`,
      ...(imported.sections['mqtt']?.['packetSizeMax'] === undefined
        ? [
            'Mosquitto accepted messages of any size. The pair accepts up to 1 MiB; to change this, set mqtt.packetSizeMax.',
          ]
        : []),
      `Check the profiles:  lockstep profiles check --profile ${shellQuote(directory)}`,
      'Start both servers with them, then add the users and rules:',
      `  ${add}`,
    ].join('\n'),
  );
}

/** Returns the values of a valid profile as they are written. */
async function valuesOf(server: ServerName, options: TargetOptions): Promise<Record<string, unknown>> {
  await savedProfileOf(server, { ...options, set: [] });
  const { tree } = parseYaml(await readTextFile(profileFile(server, options)), '`server: primary`');
  return { ...Object(tree) } as Record<string, unknown>; // The profile has just been loaded.
}
