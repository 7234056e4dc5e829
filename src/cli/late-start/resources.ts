/** Remembers the addresses and mounts with which a start has succeeded, and finds those that are missing now. */
import { once } from 'node:events';
import { mkdir, readFile, realpath, stat } from 'node:fs/promises';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join, relative } from 'node:path';
import { errorCode, mountContaining, parseMounts, type MountEntry } from '../../base/index.ts';
import { unresolvedName, type Obstacle } from '../../core/verdict/index.ts';
import {
  mkdirRecursive,
  readMountTable,
  removeUnlessInUse,
  writeFileDurably,
} from '../../io/platform/index.ts';
import { isRecord } from '../../profile/index.ts';

/** `hosts`: where it listens. `data`: its directory. `files`: other paths without which it can't start. */
export type Resources = Readonly<{ hosts: readonly string[]; data: string; files: readonly string[] }>;

export type Start = Readonly<{
  name: 'primary' | 'secondary' | 'witness';
  /** The file with the note, and one for a copy in case the first is itself on a mount. */
  notes: readonly [string, string];
  /** By the current configuration, so that an edit ends a wait. */
  resources: () => Promise<Resources>;
  /** True if another process runs with this directory. A second start must fail as usual. */
  isRunning: (data: string) => Promise<boolean>;
  logFormat: () => Promise<'text' | 'json'>;
}>;

/** `inode`: that of `point`, while it is mounted. */
type UsedMount = Readonly<{ path: string; point: string; inode: string }>;
type Note = Readonly<{ hosts: readonly string[]; mounts: readonly UsedMount[] }>;

const ALWAYS_THERE = ['', '0.0.0.0', '127.0.0.1'];

/** Never rejects, because a start needs no note. `isCopyOnly`: for root, before it gives up its permissions. */
export async function rememberResources(
  { notes: [first, copy], resources }: Start,
  isCopyOnly = false,
): Promise<void> {
  const [{ hosts, data, files }, table] = await Promise.all([resources(), mountTable()]);
  const pointOf = async (path: string): Promise<string> =>
    mountContaining(await realpath(path).catch(() => path), table)?.point ?? '/';
  // These are mounted before anything starts.
  const early = ['/', await pointOf(tmpdir())];
  const mounts: UsedMount[] = [];
  for (const path of new Set([data, ...files])) {
    const point = await pointOf(path);
    if (!early.includes(point)) mounts.push({ path, point, inode: await inodeOf(point) });
  }
  const needsCopy = ![...early, await pointOf(dirname(copy))].includes(await pointOf(dirname(first)));
  await Promise.allSettled([
    isCopyOnly
      ? null
      : writeNote(first, {
          hosts: [...new Set(hosts)].filter((host) => !ALWAYS_THERE.includes(host)),
          mounts,
        }),
    writeNote(copy, { hosts: [], mounts: needsCopy ? mounts : [] }),
  ]);
}

/** Returns null if nothing is missing that has worked before and is still needed. `note`: the file that names it. */
export async function missingResource(start: Start): Promise<(Obstacle & Readonly<{ note: string }>) | null> {
  // A mount that appears meanwhile brings the first note with it.
  for (const note of start.notes.toReversed()) {
    const used = await readNote(note);
    if (used.hosts.length + used.mounts.length === 0) continue;
    const needed = await start.resources();
    const found = (await missingMount(used, needed, note)) ?? (await missingHost(used, needed));
    if (found !== null)
      return (await start.isRunning(needed.data).catch(() => false)) ? null : { ...found, note };
  }
  return null;
}

async function missingMount(
  { mounts }: Note,
  { data, files }: Resources,
  note: string,
): Promise<Obstacle | null> {
  for (const { path, point, inode } of mounts) {
    // Data that is there without its mount is not the same data, whereas a file may have been moved.
    if (path !== data && !(files.includes(path) && (await inodeOf(path)) === '')) continue;
    // This also triggers an automatic mount.
    if ((await inodeOf(`${point}/.`)) === inode || (await mountTable()).some((one) => one.point === point))
      continue;
    return {
      why: `${point} is not mounted, and ${path} was on that mount at the last start`,
      todo: `Mount ${point}. If you have removed that mount on purpose, delete ${note}.`,
    };
  }
  return null;
}

async function missingHost(used: Note, { hosts }: Resources): Promise<Obstacle | null> {
  for (const host of used.hosts.filter((one) => hosts.includes(one))) {
    const server = createServer((socket) => socket.destroy());
    const code = await once(server.listen({ host, port: 0 }), 'listening').then(() => null, errorCode);
    server.close();
    if (code === 'ENOTFOUND' || code?.startsWith('EAI_') === true)
      return unresolvedName(host, 'this machine');
    if (code === 'EADDRNOTAVAIL' || code === 'EAFNOSUPPORT')
      return {
        why: `this machine does not have the address ${host}, which it had at the last start`,
        todo: 'Check its network. If the address has changed, correct the configuration.',
      };
  }
  return null;
}

/** Leaves out the directories that systemd mounts onto themselves for a service, because those are never missing. */
async function mountTable(): Promise<MountEntry[]> {
  const all = parseMounts(await readMountTable()).filter(({ type }) => type !== 'autofs');
  return all.filter(({ device, root, point }) => {
    const outer = point === '/' ? null : mountContaining(dirname(point), all);
    return outer?.device !== device || join(outer.root, relative(outer.point, point)) !== root;
  });
}

/** Returns an empty text if the path is missing. */
const inodeOf = (path: string): Promise<string> =>
  stat(path, { bigint: true }).then(
    ({ ino }) => String(ino),
    () => '',
  );

async function writeNote(file: string, note: Note): Promise<void> {
  if (note.hosts.length + note.mounts.length === 0) return removeUnlessInUse(file);
  await mkdirRecursive(dirname(file), mkdir);
  await writeFileDurably(file, `${JSON.stringify(note)}\n`);
}

/** A missing or damaged note counts as empty. */
async function readNote(file: string): Promise<Note> {
  try {
    // Another form throws here, or matches no resource.
    const { hosts, mounts } = JSON.parse(await readFile(file, 'utf8')) as Note;
    return { hosts: hosts.map(String), mounts: mounts.filter((mount) => isRecord(mount)) };
  } catch {
    return { hosts: [], mounts: [] };
  }
}
