/** Decides from the archive's progress whether a planned move can start, and where the first site's journal has ended. */
import { archiveError } from './errors.ts';
import { obedienceOf } from './first-site.ts';
import type { ArchiveProgress } from './status.ts';

/** Clients wait while the archive catches up. */
const LAG_MS_MAX = 30_000;

export type JournalEnd = Readonly<{ seq: number; chain: number }>;

/** Throws unless both servers can be retired now. Returns what the move would leave behind. */
export function checkMove({ servers, stopped, lagMs }: ArchiveProgress): string[] {
  const all = servers.map((server) => obedienceOf(server, { state: 'moving', retirement: '' }));
  const refusal = all.find(({ is }) => is === 'refused') ?? all.find(({ is }) => is === 'silent');
  const isActive = servers.some(({ answer }) => answer?.isActive);
  const why =
    refusal?.text ??
    (stopped === null ? null : `the archive can't store entries: ${stopped}`) ??
    (isActive && lagMs > LAG_MS_MAX ? 'the archive is behind. Wait until its status is CURRENT' : null);
  if (why !== null) throw archiveError('LS_ARCHIVE_MOVE', why);
  return [...new Set(servers.flatMap(({ answer }) => answer?.retirement?.warnings ?? []))];
}

/**
 * Returns the last entry once both servers are retired and the archive has it; until then, what is missing. The newer
 * journal has everything that was acknowledged. Throws if a server refuses.
 */
export function endOfMove(
  { servers, entry, stopped }: ArchiveProgress,
  retirement: string,
): JournalEnd | string {
  const all = servers.map((server) => obedienceOf(server, { state: 'moving', retirement }));
  const refusal = all.find(({ is }) => is === 'refused');
  if (refusal !== undefined) throw archiveError('LS_ARCHIVE_FIRST_SITE', refusal.text);
  const pending = all.find(({ is }) => is !== 'done');
  if (pending !== undefined) return pending.text;
  const [end] = servers
    .flatMap(({ answer }) => answer?.retirement?.end ?? [])
    .sort((a, b) => b.epoch - a.epoch || b.seq - a.seq);
  if (end?.isFinal !== true) return 'neither server is known to have all messages. Run lockstep there';
  return entry === end.seq
    ? end
    : `the archive has entry ${entry} of ${end.seq}${stopped === null ? '' : `: ${stopped}`}`;
}
