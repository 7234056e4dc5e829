/** Files that commands write to a path given by an operator. */
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { reportPage } from '../../../src/cli/status/report-page.ts';
import { reportOf, REPORT_START } from '../../../src/cli/status/report.ts';
import { writeOutput } from '../../../src/cli/terminal/output-file.ts';
import { scratchDirectory } from '../../support/scratch-directory.ts';

test('a report replaces a former report and an empty file, and nothing else', async () => {
  const directory = await scratchDirectory('output');
  const file = join(directory, 'report.md');
  const from = Date.parse('2026-10-01');
  const began = { at: from, server: 'primary', type: 'state', fields: { from: 'WAITING', to: 'STANDALONE' } };
  const served = reportOf('plant a', { events: [began] as never, missing: [] }, { from, to: from + 1e6 });
  const silent = reportOf('plant a', { events: [], missing: [] }, { from, to: from + 1e6 });
  await writeFile(file, '');
  const texts = [reportPage(silent), reportPage(served), `${JSON.stringify(served, null, 2)}\n`];
  for (const text of [...texts, ...texts]) {
    await writeOutput(file, text, REPORT_START);
    expect(await readFile(file, 'utf8')).toBe(text);
  }
  for (const text of ['# Shift notes\n\nThe pump is loud.\n', '{ "pair": "of shoes" }', '\u0000binary']) {
    await writeFile(file, text);
    await expect(writeOutput(file, 'new', REPORT_START)).rejects.toMatchObject({ code: 'LS_CLI_FILE_THERE' });
    expect(await readFile(file, 'utf8')).toBe(text);
  }
});
