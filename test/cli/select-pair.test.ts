/**
 * Which pair of a machine a command applies to, and the hints that name it. Source:
 * docs/setup/several-pairs.md.
 */
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Command } from 'commander';
import { afterAll, expect, test } from 'vitest';
import { addInstanceToHints } from '../../src/base/index.ts';
import { selectPair } from '../../src/cli/select-pair.ts';
import { createProgram } from '../../src/cli/commands.ts';
import { listInstances } from '../../src/cli/server-env.ts';

const root = mkdtempSync(join(tmpdir(), 'lockstep-chosen-'));
afterAll(() => rmSync(root, { recursive: true }));
const [FIRST, FURTHER] = [join(root, 'lockstep'), join(root, 'lockstep/pairs/line-2')];
for (const [name, directory] of Object.entries({ 'plant-a': FIRST, 'line-2': FURTHER })) {
  mkdirSync(join(directory, 'primary'), { recursive: true });
  writeFileSync(join(directory, 'primary/peer.yaml'), `pair: { name: ${name} }\n`);
  writeFileSync(
    join(directory, 'server.env'),
    `LOCKSTEP_SERVER=primary\nLOCKSTEP_PROFILE="${directory}"\nLOCKSTEP_HOME="/data/${name}"\n`,
  );
}

symlinkSync(FURTHER, join(root, 'link'));

async function chosen(line: string, variables: NodeJS.ProcessEnv = {}): Promise<unknown[]> {
  const environment: NodeJS.ProcessEnv = { XDG_CONFIG_HOME: root, ...variables };
  await selectPair(
    line.replace('FURTHER', FURTHER).replace('LINK', join(root, 'link')).split(' '),
    environment,
    [FIRST],
  );
  return [environment['LOCKSTEP_HOME'], environment['LOCKSTEP_INSTANCE']];
}

const IN_FURTHER = { LOCKSTEP_INSTANCE: 'line-2', LOCKSTEP_HOME: '/data/line-2' };

test.each<[string, NodeJS.ProcessEnv]>([
  ['status', {}],
  ['user add -- --pair line-2', {}],
  ['status --pair plant-a', IN_FURTHER],
  ['init --name line-3', IN_FURTHER],
])('%s with %j applies to the first pair', async (line, variables) => {
  expect(await chosen(line, variables)).toEqual(['/data/plant-a', undefined]);
});

test.each<[string, NodeJS.ProcessEnv]>([
  ['--pair line-2 status', {}],
  ['status --pair=LINE-2', { LOCKSTEP_HOME: '/data/plant-a' }],
  ['status', { LOCKSTEP_INSTANCE: 'line-2' }],
  ['serve --profile FURTHER/', {}],
  ['serve --profile LINK', {}],
  ['serve', { LOCKSTEP_PROFILE: FURTHER }],
])('%s with %j applies to the further pair', async (line, variables) => {
  expect(await chosen(line, variables)).toEqual(['/data/line-2', 'line-2']);
});

test.each<[string, NodeJS.ProcessEnv, string]>([
  ['stop --pair line2', {}, 'no pair "line2". Its pairs: plant-a, line-2'],
  ['stop --pair=', {}, 'no pair ""'],
  ['stop --pair ..', {}, 'no pair ".."'],
  ['stop', { LOCKSTEP_INSTANCE: 'gone' }, 'no pair "gone"'],
  ['stop --pair line-2 --pair plant-a', {}, 'more than one pair'],
  ['stop --pair line-2 --profile mine', {}, 'more than one pair'],
  ['serve --pair plant-a', { LOCKSTEP_INSTANCE: 'plant-a' }, 'its unit is lockstep'],
])('%s with %j is refused', async (line, variables, error) => {
  await expect(chosen(line, variables)).rejects.toThrow(error);
});

test('an empty LOCKSTEP_INSTANCE counts as not set', async () => {
  const variables = { LOCKSTEP_INSTANCE: '', LOCKSTEP_HOME: '/mine' };
  expect(await chosen('init --name line-3', variables)).toEqual(['/mine', undefined]);
});

test('a directory that is both the user’s and the machine’s has each pair once', () => {
  expect(listInstances([FIRST, FIRST]).map(({ instance }) => instance)).toEqual([null, 'line-2']);
});

test('hints name the pair in exactly the commands that take --pair', async () => {
  const takesPair = (command: Command): boolean =>
    command.commands.length === 0
      ? command.options.some(({ long }) => long === '--pair')
      : command.commands.every(takesPair);
  const { commands } = await createProgram();
  const hinted = commands.filter((one) =>
    addInstanceToHints('x', `run lockstep ${one.name()}`).includes('--pair x'),
  );
  expect(hinted.map((one) => one.name())).toEqual(commands.filter(takesPair).map((one) => one.name()));
});

test.each([
  [
    'line-2',
    "the pair's log: `lockstep log` isn't long",
    "the pair's log: `lockstep --pair line-2 log` isn't long",
  ],
  ['line-2', 'run systemctl restart lockstep.', 'run systemctl restart lockstep@line-2.'],
  ['a.mount', 'journalctl -u lockstep', 'journalctl -u lockstep@a.mount.service'],
])('a hint for %s: %s', (name, text, hinted) => {
  expect(addInstanceToHints(name, text)).toBe(hinted);
  expect(addInstanceToHints(name, hinted)).toBe(hinted);
  expect(addInstanceToHints(undefined, text)).toBe(text);
});

test.each([
  'systemctl enable --now lockstep-witness',
  'lockstep profiles check --profile mine',
  String.raw`QoS 1  try/it  'it'\''s lockstep status'`,
  JSON.stringify({ payload: 'a "b" lockstep status' }),
])('%s stays as it is', (text) => {
  expect(addInstanceToHints('line-2', text)).toBe(text);
});
