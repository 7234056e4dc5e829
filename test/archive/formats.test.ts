/**
 * The archive of each format can be restored. To make one, start `lockstep pair --temporary --archive`, retain `first` and then `second` on
 * the topic `state`, and pack the archive's directory.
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
  verifyTimeline,
  type Before,
} from '../../src/archive/index.ts';
import { withRestoredState } from '../../src/archive/restored-state.ts';

test.each(Array.from({ length: FORMAT }, (_, n) => n + 1))(
  'an archive of format %i gives each moment',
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
  },
);
