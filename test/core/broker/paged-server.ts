/** A broker with a store, and random page sizes, checkpoints and crashes for it. */
import * as fc from 'fast-check';
import { expect } from 'vitest';
import { Broker, type KeyChange, type Op, type PagingSizes } from '../../../src/core/broker/index.ts';
import { Committer, MemoryStore } from '../../support/memory/broker-harness.ts';

export const sizes = fc.record({
  pageMessages: fc.integer({ min: 1, max: 5 }),
  pageBytes: fc.constantFrom(1, 120, 400, 600, 1e6),
  memoryBytes: fc.constantFrom(0, 700, 3000),
  cleanupCostMax: fc.constantFrom(1, 20, 1000),
});

/** Events other than operations, which affect only the paged broker. */
type Event = 'begin' | 'evaluate' | 'finish' | 'crash' | 'look';
export const event = fc.constantFrom<Event>(
  'begin',
  'begin',
  'evaluate',
  'finish',
  'finish',
  'crash',
  'look',
);

/**
 * A paged broker with its store, a checkpoint that can be in progress, and the entries since the last durable
 * one, as in a server.
 */
export class PagedServer {
  readonly store = new MemoryStore();
  readonly #sizes: PagingSizes;
  committer: Committer;
  #journal: Readonly<{ seq: number; ops: readonly Op[] }>[] = [];
  #underWay: Readonly<{ changes: readonly KeyChange[]; seq: number }> | null = null;

  constructor(of: PagingSizes) {
    this.#sizes = of;
    this.committer = this.#loaded(0);
  }

  commit(ops: readonly Op[]): unknown {
    const outcomes = this.committer.commit(...ops);
    this.#journal.push({ seq: this.committer.seq, ops });
    return outcomes;
  }

  happens(what: Event): void {
    const { broker, seq } = this.committer;
    if (what === 'begin') this.#underWay ??= { changes: broker.changes(), seq };
    if (what === 'finish') this.finish();
    if (what === 'crash') this.crash();
    if (what === 'look') void broker.digest();
    // The store has started to read the values.
    const changes = this.#underWay?.changes ?? [];
    if (what === 'evaluate') changes.slice(0, Math.ceil(changes.length / 2)).forEach(({ value }) => value);
  }

  finish(): void {
    if (this.#underWay === null) return;
    const { changes, seq } = this.#underWay;
    this.#underWay = null;
    this.store.take(changes);
    this.committer.broker.markStored();
    this.#journal = this.#journal.filter((entry) => entry.seq > seq);
  }

  /** Loses the checkpoint in progress. Then loads the last one and applies the later journal entries. */
  crash(): void {
    this.#underWay = null;
    this.committer = this.#loaded(this.committer.seq - this.#journal.length);
    for (const { ops } of this.#journal) this.committer.commit(...ops);
  }

  checkpoint(): void {
    this.happens('begin');
    this.finish();
  }

  /** Continues until nothing of the removed queues is left in the store. */
  tidy(): void {
    for (let left = 1000; this.committer.broker.hasOrphanedPages; left -= 1) {
      expect(left).toBeGreaterThan(0);
      this.checkpoint();
    }
  }

  #loaded(seq: number): Committer {
    const broker = new Broker(this.#sizes);
    broker.load(this.store);
    return new Committer(broker, seq);
  }
}
