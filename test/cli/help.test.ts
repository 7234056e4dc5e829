/** `lockstep help`, with the real manual. */
import { spawnSync } from 'node:child_process';
import { readdir, readFile } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { addManualHints } from '../../src/base/index.ts';
import { isForMember } from '../../src/cli/default-server.ts';
import { manualLines } from '../../src/cli/help/help.ts';
import { readManual } from '../../src/io/system/index.ts';
import { Manual } from '../../src/manual/index.ts';
import { projectDirectory } from '../../src/profile/index.ts';
import { PROBLEM_CAUSES } from '../../src/core/verdict/index.ts';
import { builtFile } from '../support/built-files.ts';

const files = await readManual(projectDirectory, { readdir, readFile });
const manual = new Manual(files);
const help = (query: string, from = manual): string => manualLines(from, query).join('\n');

test.each([
  ['Emergency', /^Emergency: no server is active\n=+\n[^]*\nRestore a backup\n/],
  ['docs/setup/witness.md', /^Set up a pair/],
  ['manual', /^The Lockstep manual[^]*lockstep help setup\/witness/],
  ['[ls_lock_lost]', /^LS_LOCK_LOST\n +meaning: The server has lost the lock[^]*what to do: /],
  ['mqtt.qosMax=1', /^mqtt\.qosMax\n[^]*default: 2/],
  ['listeners.more.plant.host', /^listeners\.more\.<name>\.host\n/],
])('help %s', (query, expected) => expect(help(query)).toMatch(expected));

const small = new Manual({
  'docs/operate/pumps.md':
    '# Pumps\n\n## Start\n\nOpen the [valve](valves.md#open).\n\n### Cold\n\n1. Wait.\n\n       warm --up\n\n## Stop\n\nDrain it.\n',
  'docs/operate/valves.md': '# Valves\n\n## Open\n\nTurn the handle.\n',
});

test('a section comes with its subsections, and its links are commands', () =>
  expect(help('pumps#start', small)).toBe(
    'Start\n-----\n\nOpen the valve (lockstep help operate/valves#open).\n\nCold\n....\n\n1. Wait.\n\n       warm --up',
  ));

test('other words are searched for, also as a question or misspelt', () => {
  for (const query of ['how do I turn the handle?', 'handel turn', 'hand'])
    expect(help(query, small)).toMatch(
      /Valves: Open\n +Turn the handle\.\n +lockstep help operate\/valves#open$/,
    );
  expect(() => help('zebra', small)).toThrow('nothing in the manual matches "zebra"');
});

test('the path of each page becomes a command that shows it, but data stays as it is', () => {
  for (const subject of manual.subjects.filter((one) => /\/|emergency|queues/.test(one))) {
    const path = Object.keys(files).find((one) => one.toLowerCase() === `docs/${subject}.md`);
    expect(addManualHints(`(see ${path}).`)).toBe(`(see lockstep help ${subject}).`);
    expect(manual.placesNamed(subject)[0]?.subject).toBe(subject);
  }
  const data = '{"todo":"see docs/EMERGENCY.md"} /srv/docs/EMERGENCY.md docs/notes.md';
  expect(addManualHints(data)).toBe(data);
});

test('a member has the manual too', () => {
  expect(isForMember(['help', 'emergency'], 'member')).toBe(false);
  expect(isForMember(['help', 'service'], 'member')).toBe(true);
});

test('a command comes before its page, and an error names its help', { tags: ['slow'] }, () => {
  const run = (...words: string[]) =>
    spawnSync(process.execPath, [builtFile('main'), ...words], { encoding: 'utf8', cwd: '/' });
  expect(run('help', 'status', '--json')).toMatchObject({
    status: 0,
    stdout: expect.stringMatching(/^Usage: lockstep status [^]*\n {2}lockstep help operate\/status /),
  });
  expect(run('help', 'xqzzyxq')).toMatchObject({
    status: 2,
    stderr: expect.stringMatching(/^lockstep: .* \(see lockstep help LS_CLI_HELP\) \[LS_CLI_HELP\]\n$/),
  });
});

test('each problem leads to a section that exists, and not to the top of a page', () => {
  for (const { help } of PROBLEM_CAUSES.values()) {
    const [{ subject, anchor }] = manual.placesNamed(help);
    expect(anchor, help).toBe(help.split('#')[1]);
    expect(
      manual.page(subject).sections.map((one) => one.anchor),
      help,
    ).toContain(anchor);
  }
});
