/**
 * Walks the command tree, and holds the rules that all commands share.
 *
 * @module-tag slow
 */
import type { Command } from 'commander';
import { expect, test } from 'vitest';
import { createProgram } from '../../src/cli/commands.ts';
import { withDefaultServer } from '../../src/cli/default-server.ts';
import { EXAMPLES } from '../../src/cli/help/examples.ts';

type Leaf = Readonly<{ name: string; command: Command; flags: readonly (string | undefined)[] }>;

const leavesOf = (command: Command, words: readonly string[] = []): Leaf[] =>
  command.commands.length === 0
    ? [{ name: words.join(' '), command, flags: command.options.map(({ long }) => long) }]
    : command.commands.flatMap((below) => leavesOf(below, [...words, below.name()]));

function helpOf(command: Command): string {
  let text = '';
  command.configureOutput({ writeOut: (more) => (text += more) }).outputHelp();
  return text;
}

const program = await createProgram();
const all = leavesOf(program);
const lacking = (leaves: readonly Leaf[], ...wanted: string[]): string[] =>
  leaves.filter(({ flags }) => !wanted.every((flag) => flags.includes(flag))).map(({ name }) => name);

/** These need the files or processes of a machine, or are MQTT clients. */
const LOCAL =
  /^(help|pub|sub|token|pairs?|init|options|certificates|server?|clear|restore|rebuild|drill|replace|simulate|explore|forward sql|profiles (check|diff|show)|(registry|witness|archive|import|container|salvage) .*)$/;

test('each command that only uses the API has the login flags', () => {
  const remote = all.filter(({ name }) => !LOCAL.test(name));
  expect(remote.length).toBeGreaterThan(80);
  expect(
    lacking(remote, '--servers', '--user', '--password-file', '--token-file', '--ca-file', '--fingerprint'),
  ).toEqual([]);
});

test('each command that lists or shows has --json', () => {
  const listing = all.filter(
    ({ name, command }) =>
      /^(list|show) /.test(command.description()) || /\b(list|show|browse|find|options)$/.test(name),
  );
  expect(listing.length).toBeGreaterThan(25);
  expect(lacking(listing, '--json')).toEqual([]);
});

test('each command that chooses queued messages has the same flags', () => {
  const choosing = all.filter(
    ({ name, command }) =>
      / (browse|skip)$/.test(name) || command.registeredArguments.some((one) => one.name() === 'numbers'),
  );
  expect(choosing.length).toBeGreaterThan(9);
  expect(
    lacking(
      choosing,
      '--id',
      '--selector',
      '--text',
      '--anywhere',
      '--older-than',
      '--newer-than',
      '--from',
      '--count',
    ),
  ).toEqual([]);
  expect(
    lacking(
      choosing.filter(({ name }) => name.startsWith('queue')),
      '--dead-letters',
    ),
  ).toEqual([]);
});

test.each(all)(
  'the help of $name has its own flags first, and a valid example',
  async ({ name, command }) => {
    const help = helpOf(command);
    const [first = ''] = help.split('\n\n').filter((part) => /^ {2}-/m.test(part));
    expect(first).toMatch(/^Options:/);
    expect(first).not.toMatch(/^ {2}--(pair|profile|kind|set|on|token-file) /m);
    const [, line = ''] = /\nExample:\n {2}lockstep (.*)/.exec(help) ?? [];
    const words = (line.match(/"[^"]*"|\S+/g) ?? []).map((word) => word.replaceAll('"', ''));
    const fresh = await createProgram(words[0]);
    const ran: string[] = [];
    for (const leaf of leavesOf(fresh)) leaf.command.action(() => void ran.push(leaf.name));
    if (
      command.options.some(({ long }) => long === '--on') &&
      !words.some((word, n) => /^(primary|secondary)$/.test(word) && words[n - 1] !== '--to')
    )
      words.push('--on', 'primary');
    await fresh.parseAsync(withDefaultServer(await createProgram(words[0]), words, undefined), {
      from: 'user',
    });
    expect(ran).toEqual([name]);
  },
);

test('each example belongs to a command', () => {
  expect(all.map(({ name }) => name)).toEqual(expect.arrayContaining(Object.keys(EXAMPLES)));
});

test.each(['operator add', 'operator token'])('`%s` accepts --yes, and its help leaves it out', (wanted) => {
  const [leaf] = all.filter(({ name }) => name === wanted);
  expect(leaf.flags).toContain('--yes');
  expect(helpOf(leaf.command)).not.toContain('--yes');
});
