/** The shipped profiles, for tests that edit them. */
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { parse } from 'yaml';
import { SERVERS, type ServerName } from '../../src/base/index.ts';
import { fullProfileText, projectDirectory } from '../../src/profile/index.ts';

export const shippedProfile = (server: ServerName, name = 'haprofile1', kind = 'peer'): Promise<string> =>
  readFile(join(projectDirectory, 'profiles', name, server, `${kind}.yaml`), 'utf8');

/** Turns off the listeners whose fixed ports would keep tests from running at the same time. */
export const withoutJmsListeners = (text: string): string =>
  text.replace(/(?<=(?:amqp|openwire|stomp): \{ enabled: )true/g, 'false');

/** The same settings with a line for every key, as `lockstep profiles show` prints them. */
export const fullProfile = async (server: ServerName): Promise<string> =>
  fullProfileText('A test.', parse(withoutJmsListeners(await shippedProfile(server))));

export async function writeFullProfiles(directory: string): Promise<void> {
  for (const server of SERVERS) {
    await mkdir(join(directory, server), { recursive: true });
    await writeFile(join(directory, server, 'peer.yaml'), await fullProfile(server));
  }
}
