/**
 * The latest events of both servers, including those of machines that were replaced. It is a set of lines, so
 * two servers can exchange theirs in any order and any number of times. Lines of later releases are kept too.
 */
import { textHash, SERVERS, type ServerName } from '../../base/index.ts';
import { parseEvent, parseJson, subjectOf } from './event.ts';

/** For each server: as much as its own event log holds. */
const SIZE_MAX = 3_000_000;
/** Lines are dropped in portions of this share of the maximum. */
const SLACK = 0.2;
const HOUR_MS = 3_600_000;
/** The history needs the last event of these types, however old it is. */
const LASTING_TYPES: readonly string[] = ['server', 'state', 'peer', 'need', 'verdict'];

type Entry = Readonly<{
  /** Without its line feed. */
  line: string;
  at: number;
  server: ServerName;
  /** Null unless it is one of `LASTING_TYPES`. */
  subject: string | null;
  /** Lines of one kind share their space: those of the history, of one command, or of another type. */
  kind: string;
}>;

/** A checksum of the lines of each server and hour. */
export type LogDigests = Readonly<Record<string, number>>;

export class PairLog {
  readonly #sizeMax: number;
  readonly #entries = new Map<string, Entry>();
  #sizes = { primary: 0, secondary: 0 };
  #digests: Record<string, number> = {};

  constructor(sizeMax = SIZE_MAX) {
    this.#sizeMax = sizeMax;
  }

  get digests(): LogDigests {
    return this.#digests;
  }

  /** Returns the lines that were new. Skips those that are not events. */
  add(lines: readonly string[]): string[] {
    return lines.filter((line) => {
      const entry = this.#entries.has(line) ? null : entryOf(line);
      if (entry !== null) this.#insert(entry);
      return entry !== null;
    });
  }

  /** If there are too many lines, drops the oldest of the kinds that take the most space. Returns true if it did. */
  trim(): boolean {
    if (SERVERS.every((server) => this.#sizes[server] <= this.#sizeMax * (1 + SLACK))) return false;
    const shares = { primary: this.#shareOf('primary'), secondary: this.#shareOf('secondary') };
    const kept = this.#latest(({ server, kind }) => [`${server} ${kind}`, shares[server]]);
    this.#entries.clear();
    this.#sizes = { primary: 0, secondary: 0 };
    this.#digests = {};
    for (const entry of kept) this.#insert(entry);
    return true;
  }

  /** Returns about `sizeMax` characters of each server's latest lines, sorted by time. */
  lines(sizeMax = Infinity): string[] {
    return this.#latest(({ server }) => [server, sizeMax]).map(({ line }) => line);
  }

  /** Returns the lines of each hour for which a log with these digests has other lines, sorted by time. */
  differingFrom(digests: LogDigests): string[] {
    return this.#latest(({ server }) => [server, Infinity])
      .filter((entry) => digests[hourOf(entry)] !== this.#digests[hourOf(entry)])
      .map(({ line }) => line);
  }

  #insert(entry: Entry): void {
    const hour = hourOf(entry);
    this.#entries.set(entry.line, entry);
    this.#sizes[entry.server] += entry.line.length;
    this.#digests[hour] = ((this.#digests[hour] ?? 0) + textHash(entry.line)) | 0;
  }

  /** Returns the size that each kind of this server may keep, so that all fit. Smaller kinds leave their rest to the others. */
  #shareOf(server: ServerName): number {
    const sizes = new Map<string, number>();
    for (const entry of this.#entries.values())
      if (entry.server === server) sizes.set(entry.kind, (sizes.get(entry.kind) ?? 0) + entry.line.length);
    let rest = this.#sizeMax;
    for (const [n, size] of [...sizes.values()].sort((a, b) => a - b).entries()) {
      const share = rest / (sizes.size - n);
      if (size > share) return share;
      rest -= size;
    }
    return Infinity;
  }

  /** `budgetOf`: returns the name and the size of the budget that a line counts against. */
  #latest(budgetOf: (entry: Entry) => readonly [string, number]): Entry[] {
    const sizes = new Map<string, number>();
    const subjects = new Set<string>();
    const newestFirst = [...this.#entries.values()].sort((a, b) => a.at - b.at).reverse();
    return newestFirst
      .filter((entry) => {
        const { line, subject } = entry;
        const [budget, sizeMax] = budgetOf(entry);
        const size = sizes.get(budget) ?? 0;
        const fits = size < sizeMax;
        sizes.set(budget, size + line.length);
        if (subject === null || (!fits && subjects.has(subject))) return fits;
        // The conditions that applied before the first line that fits stay too.
        if (!fits) subjects.add(subject);
        return true;
      })
      .reverse();
  }
}

function entryOf(line: string): Entry | null {
  const value = parseJson(line);
  const { at, server } = (value ?? {}) as Readonly<{ at?: unknown; server?: unknown }>;
  if (typeof at !== 'number' || (server !== 'primary' && server !== 'secondary')) return null;
  const event = parseEvent(value);
  const isLasting = event !== null && LASTING_TYPES.includes(event.type);
  const kind = isLasting
    ? 'history'
    : event?.type === 'order'
      ? `order ${event.fields.order}`
      : (event?.type ?? '');
  return { line, at, server, kind, subject: isLasting ? `${server} ${subjectOf(event)}` : null };
}

const hourOf = ({ server, at }: Entry): string => `${server} ${Math.floor(at / HOUR_MS)}`;
