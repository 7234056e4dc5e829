/**
 * The console: the format of its lines, that they never contain secrets, and that losing the log file has no
 * other effects.
 *
 * @module-tag slow
 */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { readdir, readFile, rename, rm, stat, symlink, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { Writable } from 'node:stream';
import { expect, onTestFinished, test, vi } from 'vitest';
import { describeEvent } from '../../../src/core/events/index.ts';
import { openServerLog, type ServerLogOptions } from '../../../src/io/log/index.ts';
import { jsonLine, textLine } from '../../../src/io/log/line.ts';
import { scratchDirectory } from '../../support/scratch-directory.ts';

const style = { server: 'primary', secrets: ['hush'] };
const at = new Date(2026, 0, 5, 10, 4, 5, 60);

function sink(): { output: Writable; written: () => string } {
  let text = '';
  const output = new Writable({
    write: (chunk: Buffer, _encoding, done) => {
      text += chunk.toString();
      done();
    },
  });
  return { output, written: () => text };
}

const options = (more: Partial<ServerLogOptions>): ServerLogOptions => ({
  server: 'primary',
  level: 'info',
  format: 'text',
  file: '',
  fileSizeMax: 1024 * 1024,
  filesMax: 3,
  secrets: ['hush'],
  output: sink().output,
  ...more,
});

test('a text line is time, level where it matters, sentence and code', () => {
  expect(textLine({ level: 'info', text: 'Primary Server switched to ACTIVE' }, at, style)).toBe(
    '2026-01-05 10:04:05.060 Primary Server switched to ACTIVE',
  );
  expect(textLine({ level: 'warn', text: 'lock\nlost', code: 'LS_TEST' }, at, style)).toBe(
    '2026-01-05 10:04:05.060 WARN  lock / lost [LS_TEST]',
  );
});

test('what somebody typed does nothing to the terminal that shows it', () => {
  const typed = 'memory\u001b[2J\u009b2J\u0007';
  expect(textLine({ level: 'info', text: `ordered: ${typed} ü` }, at, style)).toBe(
    '2026-01-05 10:04:05.060 ordered: memory [2J 2J  ü',
  );
  const fields = { order: 'reload', why: typed, by: 'ann', outcome: 'done' };
  expect(describeEvent({ type: 'order', fields })).toBe(
    'got the command reload from ann (memory [2J 2J ); done',
  );
});

test('a name cannot change the writing direction of a log', () => {
  const text = 'pump\u202e7';
  const json = jsonLine({ level: 'info', text }, at, style);
  const event = describeEvent({
    type: 'order',
    fields: { order: 'queue', why: text, by: 'ann', outcome: 'done' },
  });
  expect(textLine({ level: 'info', text }, at, style) + json + event).not.toContain('\u202e');
  expect(JSON.parse(json)).toMatchObject({ text });
});

test('a JSON line is one object with the fields of its own, which can not replace the common ones', () => {
  const line = { level: 'info', text: 'up', fields: { epoch: 7, server: 'forged' } } as const;
  expect(JSON.parse(jsonLine(line, at, style))).toEqual({
    time: at.toISOString(),
    level: 'info',
    server: 'primary',
    text: 'up',
    epoch: 7,
  });
});

test('a secret never reaches a line', () => {
  const line = { level: 'info', text: 'the secret is hush', fields: { secret: 'hush' } } as const;
  expect(textLine(line, at, style)).toContain('the secret is (secret)');
  expect(jsonLine(line, at, style)).not.toContain('hush');
});

test('lines go to console and file; those below the level go to neither', async () => {
  const file = join(await scratchDirectory('console'), 'log', 'lockstep.log');
  const { output, written } = sink();
  const opened = openServerLog(options({ file, output }));
  opened.write({ level: 'debug', text: 'too fine' });
  opened.write({ level: 'info', text: 'all is well' });
  await opened.close();
  expect(written()).toMatch(/^\S+ \S+ all is well\n$/);
  expect(await readFile(file, 'utf8')).toBe(written());
});

test('the file is followed by a new one when it is full; no line is lost, however many come at once', async () => {
  const path = await scratchDirectory('console');
  const count = 3_000;
  const opened = openServerLog(
    options({ file: join(path, 'lockstep.log'), fileSizeMax: 20_000, filesMax: 100 }),
  );
  for (let line = 0; line < count; line += 1)
    opened.write({ level: 'info', text: `line ${line} ${'x'.repeat(80)}` });
  await opened.close();
  const files = (await readdir(path)).sort(
    (a, b) => Number(b.split('.')[2] ?? 0) - Number(a.split('.')[2] ?? 0),
  );
  const texts = await Promise.all(files.map((file) => readFile(join(path, file), 'utf8')));
  expect(files.length).toBeGreaterThan(10);
  expect(Math.max(...texts.map((text) => text.length))).toBeLessThanOrEqual(20_000);
  const numbers = [...texts.join('').matchAll(/ line (\d+) /g)].map((match) => Number(match[1]));
  expect(numbers).toEqual(Array.from({ length: count }, (_, line) => line));
});

test.each([
  [1, ['lockstep.log']],
  [3, ['lockstep.log', 'lockstep.log.1', 'lockstep.log.2']],
])('no more than %i files are kept, and a file of a former run is gone on with', async (filesMax, names) => {
  const path = await scratchDirectory('console');
  for (let run = 0; run < 3; run += 1) {
    const opened = openServerLog(options({ file: join(path, 'lockstep.log'), fileSizeMax: 1_000, filesMax }));
    for (let line = 0; line < 20; line += 1)
      opened.write({ level: 'info', text: `run ${run} line ${line} ${'x'.repeat(80)}` });
    await opened.close();
  }
  expect((await readdir(path)).sort()).toEqual(names);
  for (const name of names) expect((await stat(join(path, name))).size).toBeLessThanOrEqual(1_000);
  expect(await readFile(join(path, 'lockstep.log'), 'utf8')).toContain('run 2 line 19');
});

test("a log file that can't be opened does not stop the console", async () => {
  const path = await scratchDirectory('console');
  await writeFile(join(path, 'taken'), '');
  const { output, written } = sink();
  const opened = openServerLog(options({ file: join(path, 'taken', 'lockstep.log'), output }));
  opened.write({ level: 'info', text: 'still here' });
  await opened.close();
  expect(written()).toContain('still here');
});

test.each(['/proc/lockstep/lockstep.log', '/proc/lockstep.log', '/', 'PIPE'])(
  'no line waits for a log file that can never be opened: %s',
  async (name) => {
    const pipe = join(await scratchDirectory('console'), 'pipe');
    execFileSync('mkfifo', [pipe]);
    const { output, written } = sink();
    const opened = openServerLog(options({ file: name === 'PIPE' ? pipe : name, output }));
    for (let line = 0; line < 100; line += 1) opened.write({ level: 'info', text: `line ${line}` });
    await opened.close();
    expect(written()).toContain('line 99');
  },
);

test('what is no file is written to and never renamed', async () => {
  const path = join(await scratchDirectory('console'), 'null');
  await symlink('/dev/null', path);
  const opened = openServerLog(options({ file: path, fileSizeMax: 100, filesMax: 3 }));
  for (let line = 0; line < 20; line += 1)
    opened.write({ level: 'info', text: `line ${line} ${'x'.repeat(80)}` });
  await opened.close();
  expect(await readdir(dirname(path))).toEqual(['null']);
});

test('a file that was moved away or removed is followed by a new one of its name', async () => {
  const path = await scratchDirectory('console');
  const file = join(path, 'lockstep.log');
  const { output, written } = sink();
  const opened = openServerLog(options({ file, output }));
  const said = async (text: string): Promise<void> => {
    opened.write({ level: 'info', text });
    await expect.poll(() => readFile(file, 'utf8')).toContain(text);
  };
  await said('first');
  await rename(file, `${file}.old`);
  opened.reopenFile();
  await expect.poll(() => stat(file)).toBeDefined();
  await said('second');
  await rm(file);
  await said('third');
  await opened.close();
  expect(await readFile(`${file}.old`, 'utf8')).toMatch(/^\S+ \S+ first\n$/);
  expect(await readFile(file, 'utf8')).toMatch(/^\S+ \S+ third\n$/);
  expect(written().match(/first|second|third/g)).toEqual(['first', 'second', 'third']);
});

test('a reader that hangs holds up nobody; later it is told how many lines are missing, and the end waits for it', async () => {
  const taken: string[] = [];
  let next: (() => void) | null = null;
  let isHeld = true;
  const output = new Writable({
    write: (chunk: Buffer, _encoding, done) => {
      taken.push(chunk.toString());
      if (isHeld) next = done;
      else setImmediate(done);
    },
  });
  const opened = openServerLog(options({ output }));
  const count = 3_000;
  for (let line = 0; line < count; line += 1)
    opened.write({ level: 'info', text: `line ${line} ${'x'.repeat(1_000)}` });
  await expect.poll(() => output.writableLength).toBeGreaterThan(1024 * 1024);
  expect(output.writableLength).toBeLessThan(1.1 * 1024 * 1024);
  isHeld = false;
  (next as (() => void) | null)?.();
  opened.write({ level: 'info', text: 'the last line' });
  await opened.close();
  const text = taken.join('');
  const missing = Number(/(\d+) lines are missing here.*\[LS_CONSOLE_HELD\]/.exec(text)?.[1]);
  const shown = text.match(/ (line \d+ x|the last line)/g) ?? [];
  expect(missing).toBeGreaterThan(1_000);
  expect(shown.length + missing).toBe(count + 1);
});

test('the end does not wait for ever for a reader that hangs', async () => {
  const opened = openServerLog(options({ output: new Writable({ write: () => undefined }) }));
  opened.write({ level: 'info', text: 'nobody reads this' });
  await opened.close();
});

test('the level changes while the log is open, and new secrets are hidden besides the earlier ones', async () => {
  const { output, written } = sink();
  const log = openServerLog(options({ output }));
  log.write({ level: 'debug', text: 'first' });
  log.change({ level: 'debug', secrets: ['psst', ''] });
  log.write({ level: 'debug', text: 'second hush psst' });
  log.change({ level: 'warn', secrets: [] });
  log.write({ level: 'info', text: 'third' });
  await log.close();
  expect(written()).toMatch(/^[^\n]* second \(secret\) \(secret\)\n$/);
});

test('a line or a reopening after the close is dropped without an error', async () => {
  const { output, written } = sink();
  const log = openServerLog(options({ output, file: join(await scratchDirectory('log'), 'server.log') }));
  const closed = log.close();
  log.write({ level: 'info', text: 'late' });
  await closed;
  log.write({ level: 'info', text: 'later' });
  log.reopenFile();
  await new Promise(setImmediate);
  expect(written()).toBe('');
});

test('the last line is in the file at once, after those that were waiting', async () => {
  const file = join(await scratchDirectory('log'), 'server.log');
  const log = openServerLog(options({ file }));
  await new Promise(setImmediate);
  for (const text of ['first', 'second']) log.write({ level: 'info', text });
  log.writeLast({ level: 'error', text: 'last hush' });
  expect(readFileSync(file, 'utf8')).toMatch(/^.* first\n.* second\n.* last (?!hush).*\n$/);
  await log.close();
});

test('a log file that blocks does not keep the last line from returning', async () => {
  const file = join(await scratchDirectory('log'), 'pipe');
  execFileSync('mkfifo', [file]);
  const { output, written } = sink();
  const stderr = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  onTestFinished(() => stderr.mockRestore());
  openServerLog(options({ output, file })).writeLast({ level: 'error', text: 'last' });
  expect(written()).toContain('last');
  expect(stderr).toHaveBeenCalledWith(expect.stringContaining('LS_LOG_FILE'));
});
