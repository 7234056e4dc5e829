/**
 * Tests of a share in separate processes: when it counts as not responding, and when the machine is only
 * busy. Source: docs/operate/doctor.md.
 *
 * @module-tag slow
 */
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { DiskProbe } from '../../../src/io/arbitration/index.ts';
import { builtFile } from '../../support/built-files.ts';

const PROGRAM = [process.execPath, builtFile('disk-probe-main')];

function directory(): string {
  const path = mkdtempSync(join(tmpdir(), 'lockstep-trial-'));
  onTestFinished(() => rmSync(path, { recursive: true, force: true }));
  return path;
}

function trial(words: readonly string[], deps: ConstructorParameters<typeof DiskProbe>[1]): DiskProbe {
  const made = new DiskProbe(words, deps);
  onTestFinished(() => made.kill());
  return made;
}

test('a machine that needs longer to start a process than a share may be silent is no share that hangs', async () => {
  const slow = ['/bin/sh', '-c', 'sleep 2; exec "$@"', 'sh', ...PROGRAM];
  const said = await trial(['speed', directory(), '3'], { program: slow, responseTimeoutMs: 1_900 }).next();
  expect(said).toMatchObject({ usualMs: expect.any(Number) });
});

test('one that never begins says so, and one that begins and is silent says nothing', async () => {
  const idle = ['/bin/sh', '-c', 'cat'];
  expect(await trial([], { program: idle, startMs: 100 }).next()).toMatchObject({
    isBusy: true,
    why: expect.stringMatching(/too busy: no test could start within 0\.1 s/),
  });
  const hanging = ['/bin/sh', '-c', `echo '{"begins":true}'; cat`];
  expect(await trial([], { program: hanging, responseTimeoutMs: 100 }).next()).toBeNull();
});

test('a lock is held for longer than an answer may take, until its holder is killed', async () => {
  const at = directory();
  const holder = trial(['hold', at, '.doctor-a'], { program: PROGRAM, responseTimeoutMs: 2_000 });
  expect(await holder.next()).toEqual({ isHeld: true });
  const taker = trial(['take', at, '.doctor-a'], {
    program: ['/bin/sh', '-c', 'sleep 2.5; exec "$@"', 'sh', ...PROGRAM],
  });
  expect(await taker.next()).toEqual({ sees: true, isHeld: false });
  holder.kill();
  expect(await taker.next()).toEqual({ isFree: true });
  expect(readdirSync(at)).toEqual([]);
});
