/**
 * The archive of each format can be restored and traced. To make one, start `lockstep pair --temporary --archive`, and retain `first`
 * and then `second` on the topic `state`. Import a message with the ID A-4711 into a queue and consume it, and then one with A-4712 and
 * purge it. When both have a trace, pack `archive.format` and the timeline.
 *
 * @module-tag slow
 */
import { execFileSync } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { FORMAT } from '../../src/archive/directory.ts';
import {
  findTarget,
  readTimelines,
  requireArchive,
  trace,
  verifyTimeline,
  type Before,
} from '../../src/archive/index.ts';
import { withRestoredState } from '../../src/archive/restored-state.ts';

test.each(Array.from({ length: FORMAT }, (_, n) => n + 1))(
  'an archive of format %i gives each moment and each trace',
  async (format) => {
    const directory = await mkdtemp(join(tmpdir(), 'lockstep-archive-'));
    onTestFinished(() => rm(directory, { recursive: true }));
    execFileSync('tar', ['-C', directory, '-xzf', join(import.meta.dirname, `format-${format}.tar.gz`)]);
    await requireArchive(directory);
    const timelines = await readTimelines(directory);
    for await (const { failure } of verifyTimeline(directory, timelines[0])) expect(failure).toBeNull();
    const stateAt = async (before: Before) => {
      const { timeline, through } = await findTarget(timelines, { before });
      return withRestoredState(
        { timeline, through, base: timeline.bases[0], scratch: directory },
        ({ broker }) => {
          const message = broker.retainedAt('state');
          return { text: Buffer.from(message.payload).toString(), entry: message.opId.seq };
        },
      );
    };
    const last = await stateAt(null);
    expect([last.text, (await stateAt({ entry: last.entry })).text]).toEqual(['second', 'first']);

    const expectTraces = async (): Promise<void> => {
      for (const [value, ...types] of [
        ['A-4711', 'sent', 'queued', 'delivered', 'acknowledged'],
        ['A-4712', 'sent', 'queued', 'purged'],
      ]) {
        const { messages } = await trace(directory, { value, conditions: {}, count: 2, withBody: false });
        expect(messages.map(({ events }) => events.map(({ type }) => type))).toEqual([types]);
      }
    };
    await expectTraces();
    // That has used the stored index. Without it, the traces come from the trail.
    const { indexes } = timelines[0];
    expect((await readTimelines(directory))[0].indexes).toEqual(indexes);
    for (const { path } of indexes) await rm(path);
    await expectTraces();
  },
);
