/** Writes the two profiles of a temporary pair. They contain its `--set`s, so that other commands need only the directory. */
import { randomBytes } from 'node:crypto';
import { mkdir, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { JMS_PROTOCOLS, otherServer, SERVERS, type ServerName } from '../../../base/index.ts';
import {
  counterpartOf,
  InvalidProfileError,
  isFatalIssue,
  loadProfile,
  pairIssues,
  profileIn,
  profileKeys,
  shortProfileText,
  validateProfile,
  type Profile,
} from '../../../profile/index.ts';
import { profileFile } from '../../target-options.ts';
import { HOST, type PortBlock } from './ports.ts';

/** The start of the name of a temporary pair's directory. */
export const DIRECTORY_PREFIX = 'lockstep-temporary-';

/** Returns the primary's profile and the secondary's. Rejects with `InvalidProfileError` if a `--set` is wrong. */
export async function writeProfiles(
  directory: string,
  ports: PortBlock,
  sets: readonly string[],
): Promise<Profile[]> {
  const secret = randomBytes(24).toString('hex');
  const fileOf = (server: ServerName): string => profileFile(server, { profile: directory, kind: 'peer' });
  const requests = SERVERS.map(
    (server) => ({ file: fileOf(server), server, home: directory, sets: [], purpose: 'look' }) as const,
  );
  for (const request of requests) {
    const { server, file } = request;
    const own = Object.entries({ 'pair.secret': secret, ...valuesOf(server, directory, ports) });
    const checked = await validateProfile({
      ...request,
      text: `server: ${server}\n`,
      sets: [...own.map(([key, value]) => `${key}=${value}`), ...sets],
    });
    profileIn(checked, directory);
    // Nobody sees the servers' consoles, and both profiles get the same warnings.
    for (const { where, text, code } of server === 'primary' ? checked.issues : [])
      console.error(`Warning: ${where}: ${text} [${code}]`);
    await mkdir(dirname(file));
    await writeFile(file, shortProfileText(`The ${server} of a temporary pair.`, checked.source.values), {
      mode: 0o600,
    });
  }
  const issues = await pairIssues(fileOf, { home: directory, purpose: 'run' });
  // The files are removed in a moment, and only a `--set` can have caused an error.
  if (issues.some(isFatalIssue))
    throw new InvalidProfileError(issues.map((issue) => ({ ...issue, where: '--set' })));
  return Promise.all(requests.map((request) => loadProfile(request)));
}

/** Returns the values by their keys. They are those of a new trial, except for ports and paths. */
function valuesOf(
  server: ServerName,
  directory: string,
  ports: PortBlock,
): Record<string, boolean | number | string> {
  const peerPorts = Object.entries(ports.portsOf(otherServer(server))).flatMap(([key, port]) => {
    const peerKey = counterpartOf(key);
    return peerKey === null ? [] : [[peerKey, port] as const];
  });
  const hosts = profileKeys().filter(({ key }) =>
    /^(?:listeners\.\w+|peer|backchannel|gateway|admin|web)\.host$/.test(key),
  );
  return {
    'pair.name': 'temporary',
    'lock.file': join(directory, 'lock.lck'),
    'gateway.port': ports.gateway,
    'store.path': join(directory, server, 'store'),
    'log.file': join(directory, server, 'lockstep.log'),
    ...Object.fromEntries(hosts.map(({ key }) => [key, HOST])),
    ...ports.portsOf(server),
    ...Object.fromEntries(peerPorts),
    ...Object.fromEntries(JMS_PROTOCOLS.map((listener) => [`listeners.${listener}.enabled`, true])),
  };
}
