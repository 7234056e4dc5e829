/**
 * Creates a pair from Mosquitto's files with real passwords (mosquitto_passwd), two real servers, and
 * Mosquitto's own clients. Source: docs/setup/from-other-brokers.md.
 *
 * @module-tag integration
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { pbkdf2Sync } from 'node:crypto';
import { stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { PairUnderTest } from '../support/processes/pair.ts';
import { freshPair, protectedPair } from '../support/processes/traffic.ts';

const isThere = (program: string): boolean => spawnSync(program, ['--help']).error === undefined;
const isInstalled = isThere('mosquitto_pub') && isThere('mosquitto_passwd');
const REASON = isInstalled ? '' : ' (skipped: apt-get install mosquitto mosquitto-clients)';

/** Publishes one QoS 1 message. Returns 0 or the code of the CONNACK. */
const publishes = (
  pair: PairUnderTest,
  name: 'primary' | 'secondary',
  user: string,
  password: string,
): number | null =>
  spawnSync('mosquitto_pub', [
    ...['-h', '127.0.0.1', '-p', String(pair.ports[name].mqtt), '-q', '1', '-t', `plant/${user}`, '-m', 'm'],
    ...['-u', user, '-P', password],
  ]).status;

test.skipIf(!isInstalled)(
  `users of a Mosquitto log in with the passwords that they had, on either server${REASON}`,
  async () => {
    const pair = await freshPair();
    const file = (name: string): string => join(pair.home, name);
    execFileSync('mosquitto_passwd', ['-c', '-b', file('passwd'), 'ann', 'geheim ü'], { stdio: 'pipe' });
    execFileSync('mosquitto_passwd', ['-H', 'sha512', '-b', file('passwd'), 'bob', 'second'], {
      stdio: 'pipe',
    });
    await writeFile(file('acl'), 'user ann\ntopic readwrite plant/#\npattern write plant/%u\n');
    await writeFile(
      file('mosquitto.conf'),
      `listener 1883\nallow_anonymous false\npassword_file ${file('passwd')}\nacl_file ${file('acl')}\nmax_queued_messages 5000\n`,
    );
    const made = file('made');
    const main = pair.hosts.primary.main;
    execFileSync(
      process.execPath,
      [main, 'import', 'mosquitto', file('mosquitto.conf'), '--directory', made],
      {
        env: pair.environment,
        stdio: 'pipe',
      },
    );
    for (const name of ['primary', 'secondary'] as const) pair.start(name, ['--profile', made]);
    const { active, passive } = await pair.waitUntilProtected();
    // There are no users yet, and anonymous clients are not accepted.
    expect(publishes(pair, active, 'ann', 'geheim ü')).not.toBe(0);
    const added = await pair.run('access add', passive, [join(made, 'access.yaml')]);
    expect(added).toEqual({ code: 0, output: expect.stringContaining('Added: 2 users and 2 rules.') });
    const again = await pair.run('access add', active, [join(made, 'access.yaml')]);
    expect(again.output).toContain('2 users already existed and keep their passwords.');
    const tried = (name: 'primary' | 'secondary') => [
      publishes(pair, name, 'ann', 'geheim ü'),
      publishes(pair, name, 'bob', 'second'),
      publishes(pair, name, 'bob', 'geheim ü'),
    ];
    expect(tried(active)).toEqual([0, 0, 4]);
    pair.server(active).kill('SIGKILL');
    await pair.waitForState(passive, 'STANDALONE');
    expect(tried(passive)).toEqual([0, 0, 4]);
    // Its store contains the formats that it uses, and can be opened after a restart.
    pair.start(active, ['--profile', made]);
    await pair.waitUntilProtected();
  },
);

test(
  'a Mosquitto with 10,000 users is imported, and access add gives all of them to the pair',
  { tags: ['long'] },
  async () => {
    const { pair, active, passive } = await protectedPair();
    const file = (name: string): string => join(pair.home, name);
    const salt = Buffer.alloc(12, 7);
    const hash = pbkdf2Sync('geheim', salt, 101, 64, 'sha512');
    const password = `$7$101$${salt.toString('base64')}$${hash.toString('base64')}`;
    const names = Array.from({ length: 10_000 }, (_, n) => `machine-${n}`);
    await writeFile(file('passwd'), names.map((name) => `${name}:${password}\n`).join(''));
    expect((await stat(file('passwd'))).size).toBeGreaterThan(1024 * 1024);
    await writeFile(file('mosquitto.conf'), `listener 1883\npassword_file ${file('passwd')}\n`);
    const command = [pair.hosts.primary.main, 'import', 'mosquitto', file('mosquitto.conf')];
    execFileSync(process.execPath, [...command, '--directory', file('made')], {
      env: pair.environment,
      stdio: 'pipe',
    });
    const made = join(file('made'), 'access.yaml');
    expect((await stat(made)).size).toBeGreaterThan(1024 * 1024);
    const added = await pair.run('access add', passive, [made]);
    expect(added).toMatchObject({
      code: 0,
      output: expect.stringMatching(/Added: 10000 users and 0 rules\.$/),
    });
    expect((await pair.client(active).get('/access')).users.map(({ name }) => name).sort()).toEqual(
      names.sort(),
    );
    // A password that nobody has hashed yet.
    await writeFile(file('more.yaml'), 'users:\n  ann: her password\n');
    expect(await pair.run('access add', active, [file('more.yaml')])).toEqual({
      code: 0,
      output: 'Added: 1 user and 0 rules.',
    });
  },
);
