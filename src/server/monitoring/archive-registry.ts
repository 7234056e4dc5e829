/** The archives of the profile: their keys, their last reports, and the one stream of the journal that each may have. */
import { archiveKey } from '../../admin/index.ts';
import type { Clock } from '../../base/index.ts';
import type { Profile, RunningProfile } from '../../profile/index.ts';
import type { ArchiveReport, ArchiveStatus } from '../../reports/index.ts';

type Archive = { key: string; heardAt: number; report: ArchiveReport | null; endStream: (() => void) | null };

export class ArchiveRegistry {
  readonly #clock: Clock;
  #archives = new Map<string, Archive>();

  constructor({ running, clock }: Readonly<{ running: RunningProfile; clock: Clock }>) {
    this.#clock = clock;
    this.#follow(running.current);
    running.onChange((next) => this.#follow(next));
  }

  get keys(): ReadonlyMap<string, string> {
    return new Map(Array.from(this.#archives, ([name, { key }]) => [name, key]));
  }

  statuses(): ArchiveStatus[] {
    const now = this.#clock.now();
    return Array.from(this.#archives, ([name, { heardAt, report }]) => ({
      name,
      silentMs: Math.round(now - heardAt),
      report,
    }));
  }

  onReport(name: string, report: ArchiveReport): void {
    const archive = this.#archives.get(name);
    if (archive !== undefined) Object.assign(archive, { heardAt: this.#clock.now(), report });
  }

  /** Ends the archive's previous stream, whose connection may be dead. */
  onStream(name: string, end: () => void): void {
    const archive = this.#archives.get(name);
    archive?.endStream?.();
    if (archive !== undefined) archive.endStream = end;
  }

  #follow({ archives }: Profile): void {
    const added = { heardAt: this.#clock.now(), report: null, endStream: null };
    this.#archives = new Map(
      Object.entries(archives).map(([name, { secret }]) => [
        name,
        { ...(this.#archives.get(name) ?? added), key: archiveKey(name, secret) },
      ]),
    );
  }
}
