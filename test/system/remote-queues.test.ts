/**
 * Commands on a machine without a profile.
 *
 * @module-tag integration
 */
import { execFile } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { authority, certificateSettings } from '../support/processes/pair-certificate.ts';
import { protectedPair } from '../support/processes/traffic.ts';
import { scratchDirectory } from '../support/scratch-directory.ts';

async function administrator(sets: readonly string[]) {
  const { pair, active, passive } = await protectedPair(sets);
  const cwd = await scratchDirectory('laptop');
  await pair.run(
    'operator add --on',
    active,
    ['ann', '--role', 'decide', '--password-stdin'],
    'a pässword: long\n',
  );
  const token = await pair.run('operator token --on', active, ['robot', '--role', 'look']);
  const files = {
    password: '\uFEFFa pässword: long\r\n',
    'orders.jsonl': '{"body":"a pump"}\n',
    wrong: 'a typo',
    token: token.output.split(/\s/).at(-1),
    'ca.crt': authority.certificate,
  };
  for (const [name, text = ''] of Object.entries(files)) await writeFile(join(cwd, name), text);
  const servers = `https://127.0.0.1:${pair.ports[passive].admin}/, 127.0.0.1:${pair.ports[active].admin}`;
  const env = { LOCKSTEP_HOME: cwd, LOCKSTEP_PROFILE: join(cwd, 'none') };
  const lockstep = (line: string): Promise<string> =>
    new Promise((resolve) => {
      const args = [pair.hosts.primary.main, ...line.split(' '), '--servers', servers];
      execFile(process.execPath, args, { cwd, env }, (error, out, err) =>
        resolve(`${error?.code ?? 0}: ${out}${err}`),
      );
    });
  return { pair, active, passive, lockstep, queue: (line: string) => lockstep(`queue ${line}`) };
}

const ANN = '--user ann --password-file password';

test(
  "with a CA file, every command reaches the active server under the operator's name and role",
  { tags: ['long'] },
  async () => {
    const { pair, active, queue } = await administrator(await certificateSettings());
    const lines = [
      'create q --yes',
      'set q --keep-order --yes',
      'pause q',
      'resume q',
      'list',
      'show q',
      'browse q',
      'return q',
      'create r',
      'import q orders.jsonl',
      'find q --text pump',
      'copy q --text pump --to r --yes',
      'move q --text pump --to r --yes',
      'export r --file all.jsonl',
      'remove r --text pump --yes',
      'purge q --yes',
    ];
    for (const line of lines) expect(await queue(`${line} ${ANN} --ca-file ca.crt`), line).toMatch(/^0: /);
    expect((await pair.client(active).events())?.map(({ fields }) => fields)).toContainEqual(
      expect.objectContaining({ why: 'pause q', by: 'ann' }),
    );
    expect(await queue('pause q --token-file token --ca-file ca.crt')).toMatch(
      /^5: .*robot has the role look.*LS_ADMIN_ROLE/,
    );
    expect(await queue('list --user ann --password-file wrong --ca-file ca.crt')).toMatch(
      /^5: .*the login failed/,
    );
    expect(await queue(`list ${ANN}`)).toMatch(/^5: .*--fingerprint .*\[LS_ADMIN_UNTRUSTED/);
    expect(await queue('list')).toMatch(/^2: .*needs --user or --token-file/);
  },
);

test('with fingerprints, the commands follow a failover from a server that hangs', async () => {
  const { pair, active, passive, queue, lockstep } = await administrator([]);
  const found = await Promise.all([active, passive].map((name) => pair.client(name).get('/certificate')));
  const trust = `${ANN} --fingerprint ${found[0]?.fingerprint} --fingerprint ${found[1]?.fingerprint.replaceAll(':', '').toLowerCase()}`;
  expect(await queue(`create q --yes ${ANN} --fingerprint ${'0'.repeat(64)}`)).toMatch(
    /^5: .*LS_ADMIN_FINGERPRINT/,
  );
  expect(await queue(`create q --yes ${trust}`)).toMatch(/^0: [^]*created q/);
  expect(await lockstep(`pub --operator $queue/q pump ${trust}`)).toBe('0: ');
  pair.server(active).kill('SIGSTOP');
  await pair.waitForState(passive, 'STANDALONE');
  expect(await queue(`delete q --yes ${trust}`)).toMatch(/^0: [^]*deleted q/);
});

test('the other commands work with the same login', { tags: ['long'] }, async () => {
  const { active, passive, lockstep } = await administrator(await certificateSettings());
  const run = (line: string): Promise<string> => lockstep(`${line} ${ANN} --ca-file ca.crt`);
  const changes = [
    '--short',
    'web',
    'log',
    'wait protected',
    'backup',
    'user add bob --generate',
    'group add sales bob --yes',
    'rule add allow bob both #',
    'operator remove robot',
    'retained delete a --yes',
    'clients list',
    `reload ${passive}`,
  ];
  for (const line of changes) expect(await run(line), line).toMatch(/^0: /);
  const lists = [
    'user',
    'group',
    'rule',
    'operator',
    'clients',
    'forward',
    'trigger',
    'service',
    'repository',
    'retained',
  ].map((name) => `${name} list`);
  for (const line of [...lists, 'status', 'problems', 'report', 'store check', `apply ${active}`])
    expect(await run(`${line} --json`), line).toMatch(/^0: \{[^]*\}\n$/);
  expect(await run('rule list --for bob')).toMatch(/^0: allow bob/);
  expect(await run('doctor --quick')).toContain('READY');
  expect(await run('stop')).toMatch(/^2: .*primary or secondary/);
  expect(await run('switchover')).toContain(`0: ${passive} is now active`);
  expect(await run(`stop ${active}`)).toMatch(new RegExp(`^0: ${active} has stopped .*${passive} is active`));
});
