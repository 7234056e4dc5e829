/** Writes and reads the file with the addresses of the pair and the key of one archive. */
import { randomBytes } from 'node:crypto';
import { hostname } from 'node:os';
import { resolve } from 'node:path';
import { stringify } from 'yaml';
import * as z from 'zod';
import { archiveKey } from '../../admin/index.ts';
import type { ArchiveAccess } from '../../archive/index.ts';
import { errorText, type ServerName } from '../../base/index.ts';
import {
  hostAndPortText,
  isLoopbackHost,
  parseHostAndPort,
  profileOptions,
  readTextFile,
  type Profile,
} from '../../profile/index.ts';
import { parsePasted, setupErrors, SetupError, writePrivate } from '../../setup/index.ts';
import { CliError, cliErrors } from '../errors.ts';
import { exitCode } from '../exit-codes.ts';
import { savedProfileOf, type TargetOptions } from '../target-options.ts';
import { refuseForeign } from '../terminal/output-file.ts';

const HEAD = [
  '# For the archive. On its machine, run: lockstep archive serve <this file>',
  "# Keep it private: its key can read all of the pair's messages. With secondSite, it can also retire the pair.",
];

export async function writeAccessFile(
  name: string,
  to: string,
  server: ServerName,
  options: TargetOptions,
): Promise<void> {
  const profile = await savedProfileOf(server, options);
  const file = accessFile(resolve(to), name, profile);
  if (to === '-') return void process.stdout.write(file.text);
  await refuseForeign(file.path, /^# For the archive\./);
  await writePrivate(file);
  console.log(`Wrote ${file.path} for the archive ${name}.`);
  console.log(
    isLoopbackHost(profile.admin.host)
      ? 'It works only on this machine, because admin.host is a loopback address.'
      : `The archive's machine must reach ${addressesOf(profile).join(' and ')}. If it knows them by other addresses, edit the file.`,
  );
  console.log('Start the archive with: lockstep archive serve <file>');
}

/** Throws if the profile has no such archive. */
export function accessFile(path: string, name: string, profile: Profile) {
  const { archives, pair } = profile;
  const secret = Object.hasOwn(archives, name) ? archives[name]?.secret : undefined;
  if (secret === undefined) {
    const text = cliErrors.LS_CLI_ARCHIVE(name, Object.keys(archives), randomBytes(18).toString('hex'));
    throw new CliError('LS_CLI_ARCHIVE', text, exitCode('refused'));
  }
  const servers = addressesOf(profile).join(', ');
  const values = { pair: pair.name, archive: name, key: archiveKey(name, secret), servers };
  return { path, text: `${HEAD.join('\n')}\n${stringify(values, { lineWidth: 0 })}`, mode: 0o600 };
}

const addressesOf = (profile: Profile): string[] =>
  [
    { host: ownHost(profile), port: profile.admin.port },
    { host: profile.peer.host, port: profile.peer.adminPort },
  ].map(hostAndPortText);

const ownHost = ({ admin, backchannel }: Profile): string =>
  [admin.host, backchannel.host].find((host) => !['0.0.0.0', '::', ''].includes(host)) ?? hostname();

/** A later release may add keys. */
const form = z.object({
  pair: z.string().min(1),
  archive: z.string().min(1),
  key: z.string().regex(/^[0-9a-f]{64}$/),
  servers: z.union([z.string(), z.array(z.string()).transform((all) => all.join(','))]),
});

/** Rejects with a `SetupError` that never quotes the key. */
export async function readAccessFile(file: string): Promise<ArchiveAccess> {
  try {
    const found = form.safeParse(parsePasted(await readTextFile(file))).data;
    const servers = (found?.servers.match(/[^\s,;]+/g) ?? []).map((typed) =>
      parseHostAndPort(typed, profileOptions.admin.port.default),
    );
    if (found === undefined || servers.length !== 2)
      throw new Error('it needs pair, archive, key and two servers. Run lockstep archive file on a server');
    return { ...found, servers };
  } catch (error) {
    throw new SetupError(
      'LS_SETUP_FILE',
      setupErrors.LS_SETUP_FILE(file, `can't be used: ${errorText(error)}`),
    );
  }
}
