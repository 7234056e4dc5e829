/** Measures how long the entries on the active server's disk wait for their commit, without the server's own clocks. */
import { SERVERS } from '../../../base/index.ts';
import type { Stamp } from '../../../core/pair/index.ts';
import type { LastingSample } from '../checkers/checker.ts';
import type { SimPair } from '../pair/sim-pair.ts';

export class CommitWatch {
  readonly #pair: SimPair;
  /** The end of the journal at each sample, as long as it is not committed. */
  #waiting: Readonly<{ seq: number; since: number }>[] = [];
  #committed = { seq: 0, at: 0 };

  constructor(pair: SimPair) {
    this.#pair = pair;
  }

  onCommit({ seq }: Stamp): void {
    this.#committed = { seq, at: this.#pair.clock.now() };
  }

  sample(): Pick<LastingSample, 'entryWaitMs' | 'stalledMs'> {
    const { clock, machines } = this.#pair;
    const now = clock.now();
    const disk = SERVERS.map((name) => machines[name]).find(({ port }) => port.isOpen)?.disk;
    const last = disk?.current == null ? 0 : disk.contentOf(disk.current).journal.lastSeq;
    this.#waiting = [...this.#waiting, { seq: last, since: now }].filter(
      ({ seq }) => seq > this.#committed.seq && seq <= last,
    );
    const entryWaitMs = now - (this.#waiting[0]?.since ?? now);
    return { entryWaitMs, stalledMs: Math.min(entryWaitMs, now - this.#committed.at) };
  }
}
