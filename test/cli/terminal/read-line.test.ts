import { createReadStream } from 'node:fs';
import { Readable } from 'node:stream';
import { expect, test } from 'vitest';
import { cliErrors } from '../../../src/cli/errors.ts';
import { readLine } from '../../../src/cli/terminal/read-line.ts';

test('a line comes from a pipe, from a file, or not at all from /dev/null', async () => {
  expect(await readLine(Readable.from(['primary is off\nmore\n']))).toBe('primary is off');
  expect(await readLine(createReadStream('package.json'))).toBe('{');
  expect(await readLine(createReadStream('/dev/null'))).toBeNull();
});

test('who gave no line is told how to give one', () => {
  expect(cliErrors.LS_CLI_CONFIRM('primary is off', 'yes')).not.toContain('--confirm');
  expect(cliErrors.LS_CLI_CONFIRM('primary is off', null)).toContain('--confirm "primary is off"');
});
