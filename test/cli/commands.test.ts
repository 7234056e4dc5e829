/**
 * Which server a command applies to: the one that is named, or the one on this machine.
 *
 * @module-tag slow
 */
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { withDefaultServer, isForMember, moveServerToFlag } from '../../src/cli/default-server.ts';
import { createProgram } from '../../src/cli/commands.ts';
import { parseServerName } from '../../src/cli/target-options.ts';
import { loadServerEnv } from '../../src/cli/server-env.ts';
import { scratchDirectory } from '../support/scratch-directory.ts';

const typed = async (line: string, own?: string): Promise<string> =>
  withDefaultServer(await createProgram(), line.split(' '), own).join(' ');

test.each([
  ['status primary --json', 'status primary --json'],
  ['status --json', 'status secondary --json'],
  ['status --on primary', 'status primary --on primary'],
  ['user add ann --generate', 'user add secondary ann --generate'],
  ['user add --set a=b ann', 'user add secondary --set a=b ann'],
  ['user add primary ann', 'user add primary ann'],
  ['rule add allow ann both #', 'rule add secondary allow ann both #'],
  ['options', 'options'],
  ['pair --profile haprofile2', 'pair --profile haprofile2'],
  ['status --help', 'status --help'],
])('on the secondary, "%s" is taken as "%s"', async (line, full) =>
  expect(await typed(line, 'secondary')).toBe(full),
);

test.each(['status', 'status primary --on secondary'])(
  '"%s", where nobody has said which server this machine is, asks for one',
  async (line) => {
    const program = await createProgram();
    for (const command of program.commands) command.configureOutput({ writeErr: () => undefined });
    const words = withDefaultServer(await createProgram(), line.split(' '), undefined);
    await expect(program.parseAsync(words, { from: 'user' })).rejects.toThrow(
      /Name primary or secondary once/,
    );
  },
);

test.each([
  ['serve member', undefined, true],
  ['service list --on member', 'primary', true],
  ['service list', 'member', true],
  ['user add member', 'primary', false],
  ['status primary --profile /mine', 'member', false],
  ['user list --on=primary', 'member', false],
  ['registry sql', 'member', false],
])('"%s" on %s is for the member: %s', (line, own, isSo) =>
  expect(isForMember(line.split(' '), own)).toBe(isSo),
);

test('the machine remembers which server it is, and the environment counts more', async () => {
  const directory = await scratchDirectory('machine');
  const file = join(directory, 'server.env');
  await writeFile(
    file,
    '# made by lockstep init\r\nLOCKSTEP_SERVER=secondary\r\n LOCKSTEP_PROFILE = "/etc/lock step"\nLOCKSTEP_HOME=\'/data\'\nPATH=/x\n',
  );
  const environment: NodeJS.ProcessEnv = { LOCKSTEP_HOME: '/mine' };
  loadServerEnv(environment, [join(directory, 'none'), file]);
  expect(environment).toEqual({
    LOCKSTEP_SERVER: 'secondary',
    LOCKSTEP_PROFILE: '/etc/lock step',
    LOCKSTEP_HOME: '/mine',
  });
});

test('a server may stand first, and in capital letters', () => {
  expect(moveServerToFlag(['Primary', 'status'])).toEqual(['status', '--on', 'primary']);
  expect(moveServerToFlag(['status', 'primary'])).toEqual(['status', 'primary']);
  expect(parseServerName('Secondary')).toBe('secondary');
});

test('the help groups the commands by task, and starts with the everyday ones', async () => {
  const help = (await createProgram()).helpInformation();
  expect(help).toMatch(/Run lockstep without a command[^]*\nEveryday work:\n +status /);
  expect(help).toMatch(/\nFor developers:\n +simulate /);
  expect(help).not.toContain('\nCommands:');
});

test('`lockstep start` leads to `serve`, not to `restart`', async () => {
  let text = '';
  const program = (await createProgram('start')).configureOutput({ writeErr: (more) => (text += more) });
  await expect(program.parseAsync(['start'], { from: 'user' })).rejects.toThrow(/unknown command/);
  expect(text).toContain('lockstep serve');
  expect(text).not.toContain('restart');
});

test('the tables of the registry are those of the database that the profile names', async () => {
  const directory = await scratchDirectory('registry');
  await mkdir(join(directory, 'primary'));
  const profile = await readFile('profiles/haprofile1/primary/peer.yaml', 'utf8');
  const over = (kind: string, url: string): string => `${profile}registry:\n  kind: ${kind}\n  url: ${url}\n`;
  const printed = async (words: readonly string[]): Promise<string> => {
    const told: string[] = [];
    const write = vi.spyOn(process.stdout, 'write').mockImplementation((text) => told.push(String(text)) > 0);
    try {
      await (await createProgram()).parseAsync(['registry', 'sql', ...words], { from: 'user' });
    } finally {
      write.mockRestore();
    }
    return told.join('');
  };
  const postgres = await printed([]);
  expect(postgres).toContain('generated always as identity');
  const file = join(directory, 'primary', 'peer.yaml');
  await writeFile(file, over('mariadb', 'mysql://lockstep@db/site'));
  const mariadb = await printed(['--profile', directory]);
  expect(mariadb).toContain('engine = InnoDB');
  expect(await printed(['postgres', '--profile', directory])).toBe(postgres);
  await writeFile(file, over('postgres', 'postgres://lockstep@db/site'));
  expect(await printed(['--profile', directory])).toBe(postgres);
  expect(await printed(['mariadb'])).toBe(mariadb);
});
