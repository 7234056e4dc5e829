/** Writes an archive without servers. Entry n retains a message on the topic t/n. */
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { FORMAT, FORMAT_FILE, readTimelines, type Timeline } from '../../src/archive/directory.ts';
import { findTarget, writeBackupAt, type Before } from '../../src/archive/index.ts';
import { TimelineWriter, type NewBase } from '../../src/archive/timeline-writer.ts';
import { ByteWriter } from '../../src/base/index.ts';
import { appendTrail, Broker, encodeOp, NO_PROPERTIES } from '../../src/core/broker/index.ts';
import { FORMATS } from '../../src/core/pair/index.ts';
import {
  journalStart,
  openEntry,
  positionAfter,
  sealEntry,
  type Entry,
} from '../../src/core/replication/index.ts';
import { openLmdbState } from '../../src/io/store/index.ts';
import { writeWithIncrementalSync } from '../../src/io/system/index.ts';
import { backupOf } from '../../src/rescue/index.ts';

export const SEGMENT_BYTES = 4_500;

export class ArchiveFixture {
  writer!: TimelineWriter;
  position = journalStart;
  /** Entry n is at index n - 1. */
  readonly entries: Entry[] = [];
  directory = '';

  /** Its first base backup is of the claim, entry 1, at the time 1,000. `claim`: that of a pair, whose entries `adopt` then takes. */
  static async create(claim?: Entry): Promise<ArchiveFixture> {
    const fixture = new ArchiveFixture();
    fixture.directory = await mkdtemp(join(tmpdir(), 'lockstep-archive-'));
    onTestFinished(async () => {
      await fixture.writer.close();
      await rm(fixture.directory, { recursive: true });
    });
    await writeFile(join(fixture.directory, FORMAT_FILE), `${FORMAT}\n`);
    if (claim === undefined) fixture.#seal('claim', (writer) => writer.raw(Buffer.from('first')));
    else fixture.skip([claim]);
    await fixture.startTimeline(1, 1_000);
    return fixture;
  }

  async startTimeline(number: number, at: number): Promise<void> {
    await this.writer?.close();
    const complete = { seq: this.position.last.seq, at: at - 1 };
    const gap = number === 1 ? null : { from: at - 1, to: at, why: 'of a test' };
    const facts = { gap, complete, formats: FORMATS, shortenedAt: null };
    this.writer = await TimelineWriter.create(
      this.directory,
      { number, facts },
      await this.#base(at),
      SEGMENT_BYTES,
    );
  }

  /** The pair commits an entry. Null: without a trail. */
  commit(at: number | null): Entry {
    return this.#seal('batch', (writer) => {
      const message = { payload: Buffer.from('x'), qos: 1, isRetained: true, properties: NO_PROPERTIES };
      encodeOp(writer, {
        type: 'publish',
        address: `t/${this.entries.length + 1}`,
        ...message,
        expiresAt: null,
        from: null,
      });
      if (at !== null) appendTrail(writer, at);
    });
  }

  /** Commits and archives an entry for each time. The archive is then complete until the last one. */
  async add(...times: (number | null)[]): Promise<void> {
    for (const at of times) await this.writer.append([this.commit(at)]);
    await this.writer.update({ complete: { seq: this.position.last.seq, at: times.at(-1) } });
  }

  /** Archives entries of a pair. */
  async adopt(entries: readonly Entry[], at: number): Promise<void> {
    this.skip(entries);
    for (const entry of entries) await this.writer.append([entry]);
    await this.writer.update({ complete: { seq: this.position.last.seq, at } });
  }

  /** The archive misses these entries, so only a new timeline can follow. */
  skip(entries: readonly Entry[]): void {
    for (const entry of entries) this.position = positionAfter(this.position, entry);
    this.entries.push(...entries);
  }

  /** The pair continues after this entry, with another claim. */
  fork(last: number): void {
    const kept = this.entries.splice(0).slice(0, last);
    this.position = journalStart;
    this.skip(kept);
    this.#seal('claim', (writer) => writer.raw(Buffer.from('fork')), this.position.last.epoch + 1);
  }

  /** `skipped`: an entry that the pair has not applied. */
  async addBase(at: number, skipped?: number): Promise<void> {
    await this.writer.startSegment();
    await this.writer.addBase(await this.#base(at, skipped));
  }

  async timeline(): Promise<Timeline> {
    return (await readTimelines(this.directory)).at(-1);
  }

  /** Returns the last entry of the backup. */
  async restore(before: Before): Promise<number> {
    const target = await findTarget(await readTimelines(this.directory), { before });
    const { head } = await writeBackupAt(target, { file: join(this.directory, 'out'), program: 'test' });
    return head.origin.last.seq;
  }

  #seal(
    kind: Entry['kind'],
    write: (writer: ByteWriter) => void,
    epoch = this.position.last.epoch || 1,
  ): Entry {
    const writer = new ByteWriter();
    openEntry(writer);
    write(writer);
    const { last, chain } = this.position;
    const entry = sealEntry(writer, {
      kind,
      epoch,
      seq: last.seq + 1,
      committed: last.seq,
      before: chain,
    });
    this.position = positionAfter(this.position, entry);
    this.entries.push(entry);
    return entry;
  }

  async #base(at: number, skipped?: number): Promise<NewBase> {
    const store = await openLmdbState(await mkdtemp(join(this.directory, 'pair-')));
    const broker = new Broker();
    broker.load(store);
    for (const { kind, body, seq } of this.entries)
      if (kind === 'batch' && seq !== skipped) broker.apply(body, seq);
    await store.checkpoint(broker.changes(), this.position.last.seq);
    const snapshot = store.snapshot(1 << 20);
    const chunks = [];
    for (let chunk = snapshot.next(); chunk !== null; chunk = snapshot.next()) chunks.push(chunk);
    snapshot.close();
    await store.close();
    const [path, origin] = [join(this.directory, 'base.new'), this.position];
    const head = { at, pair: 'p', server: 'primary', program: 'test', uses: FORMATS, pairId: 'p', origin };
    await writeWithIncrementalSync(path, backupOf(head, chunks));
    return { path, origin, at };
  }
}
