/** Decides when the next base backup is due, and what the archive deletes. */
import { checkPath, sizeOf, type Base, type Timeline } from './directory.ts';

const [HOUR_MS, DAY_MS] = [3_600_000, 86_400_000];

export type Limits = Readonly<{ keepMs: number; sizeMax: number }>;

/** `paths`: in the order of their deletion. `isEarly`: `keepMs` would have kept it. */
export type Deletion = Readonly<{ paths: readonly string[]; until: number; isEarly: boolean }>;

/** The pair's clock dates the files. So an archive whose pair is gone keeps what it has. */
export function isBaseDue(
  { bases, segments, indexes, facts }: Timeline,
  { keepMs, sizeMax }: Limits,
): boolean {
  const base = bases.at(-1);
  if (base === undefined) return true;
  if (base.check === null) return false;
  // Until the next one, the present state can't be restored.
  if (base.check.isChainBroken === true) return true;
  const intervalMs = Math.min(keepMs, base.check.failure === null ? DAY_MS : HOUR_MS);
  const later = [
    ...segments.filter(({ firstSeq }) => firstSeq > base.seq),
    ...indexes.filter(({ first }) => first > base.seq),
  ];
  const bytes = later.reduce((sum, file) => sum + file.bytes, 0);
  return Math.abs(facts.complete.at - base.at) >= intervalMs || bytes >= Math.max(sizeMax / 10, base.bytes);
}

/**
 * Returns the oldest base backup with its entries, if it must go. The newest one that has passed its check always stays,
 * with everything after it. `now`: the earlier of this machine's time and the pair's.
 */
export function nextDeletion(
  timelines: readonly Timeline[],
  { keepMs, sizeMax }: Limits,
  now: number,
): Deletion | null {
  const [oldest] = timelines;
  const isPassed = ({ check }: Base): boolean => check?.failure === null;
  const kept = timelines.flatMap(({ bases }) => bases).findLast(isPassed);
  if (oldest === undefined || kept === undefined) return null;
  const [first, second] = oldest.bases;
  // A crash may have interrupted the last deletion.
  const left = first === undefined ? [oldest.path] : filesBefore(oldest, first);
  if (left.length > 0) return { paths: left, until: first?.at ?? oldest.facts.complete.at, isEarly: false };
  if (first === undefined || first === kept) return null;
  const until = second?.at ?? oldest.facts.complete.at;
  const isEarly = until > now - keepMs;
  if (isEarly && sizeOf(timelines) <= sizeMax) return null;
  const rest = second === undefined ? [oldest.path] : filesBefore(oldest, second);
  return { paths: [checkPath(first), first.path, ...rest], until, isEarly };
}

/** The segments that a restore from this base backup does not need, and the index files that go with them. */
function filesBefore({ segments, indexes }: Timeline, { seq }: Base): string[] {
  const old = segments.filter((_, index) => (segments[index + 1]?.firstSeq ?? Infinity) <= seq + 1);
  const kept = segments[old.length]?.firstSeq ?? seq + 1;
  const outdated = indexes.filter(({ kind, last }) => last < (kind === 'entries' ? kept : seq));
  return [...outdated, ...old].map(({ path }) => path);
}
