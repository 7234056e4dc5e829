/** A timeline of a simulated archive, in memory: a base backup, and the entries after it. */
import { Broker } from '../../../core/broker/index.ts';
import {
  keyValuesIn,
  positionAfter,
  type Entry,
  type JournalPosition,
} from '../../../core/replication/index.ts';
import type { SimDisk } from '../disk/sim-disk.ts';
import { SimState } from '../disk/sim-state.ts';
import { StateContent } from '../disk/state-content.ts';

export type SimBase = Readonly<{ pairId: string; origin: JournalPosition; chunks: readonly Uint8Array[] }>;

export class SimTimeline {
  readonly pairId: string;
  position: JournalPosition;
  readonly #disk: SimDisk;
  /** Has the entries before `#unapplied`. */
  readonly #broker: Broker;
  #unapplied: Entry[] = [];

  /** `disk`: any, because a state that is only read does not use it. */
  constructor(base: SimBase, disk: SimDisk) {
    this.pairId = base.pairId;
    this.position = base.origin;
    this.#disk = disk;
    this.#broker = this.#load(base);
  }

  /** Returns why the entry does not follow the last one; null if it does. */
  append(entry: Entry): string | null {
    const next = positionAfter(this.position, entry);
    if (typeof next === 'string') return next;
    this.position = next;
    this.#unapplied.push(entry);
    return null;
  }

  /** The digest after this entry, which must not be lower than in the last call. */
  digestAt(seq: number): string {
    for (const entry of this.#unapplied)
      if (entry.seq <= seq && entry.kind === 'batch') this.#broker.apply(entry.body, entry.seq);
    this.#unapplied = this.#unapplied.filter((entry) => entry.seq > seq);
    return this.#broker.digest();
  }

  digestOf(base: SimBase): string {
    return this.#load(base).digest();
  }

  #load({ chunks }: SimBase): Broker {
    const [content, broker] = [new StateContent(), new Broker()];
    content.change(keyValuesIn(Buffer.concat(chunks)));
    broker.load(new SimState(this.#disk, content));
    broker.headers.epochs = () => this.position.epochs;
    return broker;
  }
}
