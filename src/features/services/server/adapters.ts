/** Creates the adapters that servers and members both need for services. */
import { randomUUID } from 'node:crypto';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { DirectoryInbox } from '../io/inbox/index.ts';
import { WardenPrograms, wardenProgram } from '../io/programs/index.ts';
import { DatabaseRegistry, type DatabaseKind } from '../io/registry/index.ts';
import type { Profile } from '../../../profile/index.ts';
import { InboxPrograms, type InboxProgramsDeps } from '../runtime/index.ts';

/** The warden creates it at its first start. */
export const wardenDirectory = ({ store }: Profile): string => join(store.path, 'services');

export const servicePrograms = (
  profile: Profile,
  leaseMs: number,
  deps: Omit<InboxProgramsDeps, 'programs' | 'inboxOf'>,
): InboxPrograms =>
  new InboxPrograms({
    ...deps,
    programs: new WardenPrograms({
      directory: wardenDirectory(profile),
      heartbeatTimeoutMs: leaseMs / 2,
      program: wardenProgram(),
    }),
    inboxOf: ({ folder, settleTime }) => new DirectoryInbox(folder, settleTime),
  });

/** `pair`: the name of the server's pair; empty for a member. */
export const databaseRegistry = (
  { admin, registry: { url, passwordFile, caFile, heartbeat, lease } }: Profile,
  kind: DatabaseKind,
  { name, pair }: Readonly<{ name: string; pair: string }>,
): DatabaseRegistry =>
  new DatabaseRegistry({
    kind,
    url,
    passwordFile,
    caFile,
    name,
    run: randomUUID(),
    location: { host: hostname(), port: admin.port, pair },
    heartbeatMs: heartbeat,
    leaseMs: lease,
  });
