/**
 * `lockstep witness` and its commands, with the file that `lockstep init` writes. Source:
 * docs/operate/replace.md.
 *
 * @module-tag integration
 */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { expect, onTestFinished, test } from 'vitest';
import { requestWitnessInfo } from '../../src/io/witness-client/index.ts';
import { witnessFile, witnessPairIn } from '../../src/setup/index.ts';
import { scratchDirectory } from '../support/scratch-directory.ts';

const MAIN = new URL('../../dist/cli/main.js', import.meta.url).pathname;

test('a pair is added to a running witness, gets a new key, and is removed', async () => {
  const root = await scratchDirectory('witness');
  const own = { XDG_CONFIG_HOME: root, LOCKSTEP_HOME: root, LOCKSTEP_WITNESS_DIRECTORY: join(root, 'w') };
  const options = { cwd: root, env: { ...process.env, ...own } };
  const lockstep = (line: string, input = ''): string => {
    const ran = spawnSync(process.execPath, [MAIN, ...line.split(' ')], { ...options, input });
    return `${ran.status}: ${String(ran.stdout)}${String(ran.stderr)}`;
  };
  const witness = spawn(
    process.execPath,
    [MAIN, ...'witness serve --host 127.0.0.1 --port 0'.split(' ')],
    options,
  );
  onTestFinished(() => void witness.kill('SIGKILL'));
  const [first] = (await once(createInterface(witness.stdout), 'line')) as [string];
  const port = Number(/listening on port (\d+)/.exec(first)?.[1]);
  const answerTo = async (text: string): Promise<string> => {
    const { name, key } = witnessPairIn('f', text);
    const access = { host: '127.0.0.1', port, pair: name, key };
    return (await requestWitnessInfo(access, { timeoutMs: 60_000, measures: false })).kind;
  };

  const servers = '--primary 127.0.0.2 --secondary 127.0.0.3 --on primary --tls no';
  expect(lockstep(`init --directory lockstep --name a ${servers} --witness 127.0.0.1:${port}`)).toContain(
    `lockstep witness serve --port ${port}`,
  );
  const text = await readFile(join(root, 'lockstep/for-witness.yaml'), 'utf8');
  expect(lockstep('witness file')).toMatch(/^0: Wrote/);
  expect(await readFile(join(root, 'for-witness.yaml'), 'utf8')).toBe(text);
  expect((await stat(join(root, 'for-witness.yaml'))).mode & 0o777).toBe(0o600);

  expect(lockstep('witness add for-witness.yaml')).toMatch(/^0: Added the pair a\..*is running/s);
  expect(await answerTo(text)).toBe('answered');
  expect(lockstep('witness add -', text)).toMatch(/^0: .*Nothing was changed/);
  const other = witnessFile('f', { name: 'a', secret: 'another' }).text;
  expect(lockstep('witness add -', other)).toMatch(/^5: .*--replace-key.*LS_WITNESS_PAIR_TAKEN/);
  expect(lockstep('witness add - --replace-key', other)).toMatch(/^0: Replaced/);
  expect([await answerTo(text), await answerTo(other)]).toEqual(['refused', 'answered']);

  expect(lockstep('witness')).toMatch(/^0: a +the lock is free, no record yet +never asked\n$/);
  // Without the profiles of init, the machine is only a witness.
  Object.assign(options.env, { XDG_CONFIG_HOME: join(root, 'none'), LOCKSTEP_HOME: join(root, 'none') });
  expect(lockstep('--short')).toMatch(/^0: WITNESS .* is running\.\na +the lock is free.*\nDo now: nothing/);
  expect(lockstep('witness remove a')).toMatch(/^5: .*--yes/s);
  expect(lockstep('witness remove a --yes')).toMatch(/^0: .*Removed/s);
  expect(await answerTo(other)).toBe('refused');

  expect(lockstep('witness add -', '#'.repeat(2 * 1024 ** 2))).toMatch(
    /more than the maximum of 1048576 bytes/,
  );
  const odd = 'a\u001b[31m\tb\nc';
  const quoted = `pair: ${JSON.stringify(odd)}\nkey: "${'0'.repeat(64)}"`;
  expect(lockstep('witness add -', quoted)).toMatch(/^0: Added the pair a \[31m b c\.\n/);
  expect(lockstep(`witness remove ${odd} --yes`)).toMatch(/Removed the pair a \[31m b c\.\n/);

  witness.kill('SIGTERM');
  expect(await once(witness, 'exit')).toEqual([0, null]);
  const stopped = lockstep('witness --json');
  expect([stopped[0], JSON.parse(stopped.slice(2))]).toMatchObject(['6', { isRunning: false, pairs: [] }]);
});
