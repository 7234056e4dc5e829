/** Creates the adapters that servers and members both need for services. */
import { randomUUID } from 'node:crypto';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { DirectoryInbox } from '../../io/folders/index.ts';
import { WardenPrograms, wardenProgram } from '../../io/programs/index.ts';
import { DatabaseRegistry, type DatabaseKind } from '../../io/registry/index.ts';
import type { Profile } from '../../profile/index.ts';
import { FolderPrograms, type FolderProgramsParts } from '../../runtime/services/index.ts';

export const servicePrograms = (
  { store, services }: Profile,
  leaseMs: number,
  parts: Omit<FolderProgramsParts, 'programs' | 'services' | 'inboxOf'>,
): FolderPrograms =>
  new FolderPrograms({
    ...parts,
    programs: new WardenPrograms({
      directory: join(store.path, 'services'),
      silenceMsMax: leaseMs / 2,
      program: wardenProgram(),
    }),
    services,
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
    place: { host: hostname(), port: admin.port, pair },
    heartbeatMs: heartbeat,
    leaseMs: lease,
  });
