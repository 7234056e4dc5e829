/** Connects the directory logins to a server: its profile, notes, clients and events. */
import { randomBytes } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import type { Clock, Log } from '../../base/index.ts';
import { LdapDirectory } from '../../io/ldap/index.ts';
import { NodeScrypt } from '../../io/passwords/index.ts';
import type { RunningProfile } from '../../profile/index.ts';
import { DirectoryService } from '../../runtime/access/index.ts';
import type { ServerCore } from '../../runtime/server/index.ts';
import type { MetadataUpdates } from '../metadata-updates.ts';
import type { EventRecorder } from '../monitoring/event-recorder.ts';

type Deps = Readonly<{
  running: RunningProfile;
  changes: MetadataUpdates;
  recorder: EventRecorder;
  time: () => number;
  clock: Clock;
  log: Log;
}>;

export function openDirectory(
  { access, broker, connections, metadata, pair }: ServerCore,
  { running, changes, recorder, time, clock, log }: Deps,
): DirectoryService {
  const hasDenials = (): boolean => broker.access.hasGroupDenials;
  const directory = new DirectoryService(
    {
      ...{ time, clock, log },
      notes: {
        read: (name) => metadata.read(name),
        write: (name, text) => changes.write(name, text),
        namesBelow: (prefix) => metadata.namesBelow(prefix),
      },
      isActive: () => pair.takesClients && !connections.isDraining,
      usersInUse: () => (pair.takesClients ? connections.users() : []),
      hashing: new NodeScrypt(),
      key: randomBytes(32),
      salt: () => randomBytes(16),
      onStatus: ({ state, why }) => void recorder.emit({ type: 'ldap', fields: { present: state, why } }),
    },
    running.current.ldap,
    new LdapDirectory(running.current.ldap, clock, hasDenials),
  );
  running.onChange(({ ldap }, previous) => {
    if (!isDeepStrictEqual(ldap, previous.ldap))
      directory.configure(ldap, new LdapDirectory(ldap, clock, hasDenials));
  });
  access.useDirectory(directory);
  directory.onChange(() => connections.reviewAccess());
  return directory;
}
