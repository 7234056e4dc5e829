/**
 * Tells the true times since which clients are away from those that only stand in for them. A server that becomes
 * active counts all clients that were connected as away from then on. After an outage, they have left earlier, at a
 * time that no server has stored. So both servers keep the times of such starts in a note.
 */
import type { ReplicatedMetadata } from '../../runtime/metadata/index.ts';

const METADATA_KEY = 'starts after outages';
const STARTS_MAX = 200;
/** Times are shown to the minute, so a shorter outage leaves them true. */
const OUTAGE_MS_MIN = 30_000;

export type AwayTimesDeps = Readonly<{
  metadata: Pick<ReplicatedMetadata, 'read' | 'write'>;
  /** For how long no server was active before this one; null if it does not know. */
  outageMs: () => number | null;
  isAnyClientAway: () => boolean;
}>;

export class AwayTimes {
  readonly #deps: AwayTimesDeps;
  #isActive = false;
  /** The claim that still has to be judged, once the length of the outage is known. */
  #claimedAt: number | null = null;

  constructor(deps: AwayTimesDeps) {
    this.#deps = deps;
  }

  onClaimed(at: number): void {
    this.#claimedAt = at;
    this.update(this.#isActive);
  }

  /** Must be called after each step of the pair. */
  update(isActive: boolean): void {
    const { metadata, outageMs, isAnyClientAway } = this.#deps;
    const at = this.#claimedAt;
    this.#isActive = isActive;
    if (!isActive || at === null) return;
    this.#claimedAt = null;
    if ((outageMs() ?? Infinity) < OUTAGE_MS_MIN || !isAnyClientAway()) return;
    metadata.write(METADATA_KEY, [...this.#starts(), at].slice(-STARTS_MAX).join(' '), null, () => undefined);
  }

  /** True if a client whose session counts as unused from `at` has left at some earlier time. */
  isUnknown(at: number | null): boolean {
    return at !== null && this.#starts().includes(String(at));
  }

  #starts(): readonly string[] {
    return this.#deps.metadata.read(METADATA_KEY)?.split(' ') ?? [];
  }
}
