/** A simulated pair whose entries go into a real archive, which is not running. */
import { trace, type TraceReport } from '../../src/archive/index.ts';
import type { TraceQuery } from '../../src/archive/trace/search.ts';
import { traceLines } from '../../src/cli/archive/trace-lines.ts';
import type { Entry } from '../../src/core/replication/index.ts';
import { AmqpPair, type AmqpPairOptions } from '../support/memory/amqp-pair.ts';
import { ArchiveFixture } from './archive-fixture.ts';

export class TracedPair {
  pair!: AmqpPair;
  archive!: ArchiveFixture;
  /** Committed, and not archived yet. */
  readonly unarchived: Entry[] = [];

  static async start(options: AmqpPairOptions = {}): Promise<TracedPair> {
    const traced = new TracedPair();
    let last = 0;
    const onCommit = ({ me }, { seq }): void => {
      const { disk } = pair.machines[me];
      const { entries } = disk.contentOf(disk.current).journal;
      traced.unarchived.push(...entries.filter((entry) => entry.seq > last && entry.seq <= seq));
      last = Math.max(last, seq);
    };
    const events = { onCommit, onLog() {}, onTransition() {}, onExit() {} };
    const pair = (traced.pair = new AmqpPair({ trail: () => ({ excluded: [] }), events, ...options }));
    for (const machine of [pair.primary, pair.secondary]) machine.start();
    await pair.waitForStates('ACTIVE/PASSIVE');
    await pair.until(() => pair.primary.port.isOpen, 60_000);
    traced.archive = await ArchiveFixture.create(traced.unarchived.shift());
    return traced;
  }

  /** Waits as long as a note may. */
  async catchUp(): Promise<void> {
    await this.pair.run(1_000);
    await this.archive.adopt(this.unarchived.splice(0), this.pair.server.connections.now());
  }

  async report(query: string | Partial<TraceQuery>): Promise<TraceReport> {
    await this.catchUp();
    return this.search(query);
  }

  search(query: string | Partial<TraceQuery>): Promise<TraceReport> {
    const given = typeof query === 'string' ? { value: query } : query;
    return trace(this.archive.directory, { conditions: {}, count: 20, withBody: false, ...given });
  }

  /** The events as the command prints them, without times, addresses and entries. */
  async lines(query: string | Partial<TraceQuery>): Promise<string[]> {
    return eventLines(await this.report(query));
  }
}

export const eventLines = (report: TraceReport): string[] =>
  [...traceLines(report, { format: 'auto', isLookup: true })]
    .filter((line) => /^(\d{4}-| {25})/.test(line))
    .map((line) =>
      line
        .slice(25)
        .replaceAll(/\(\S+, (\w+)\)/g, '($1)')
        .replace(/, entry \d+/, ''),
    );
