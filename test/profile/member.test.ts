/**
 * The short profile of a member. Options that members don't have are refused with their line. Source:
 * docs/features/services.md.
 */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { addressesIn, loadProfile, InvalidProfileError, type Profile } from '../../src/profile/index.ts';
import { scratchDirectory } from '../support/scratch-directory.ts';

const HEAD = `kind: member
registry:
  url: 10.0.0.1:8301, 10.0.0.2:8301      # both servers
  passwordFile: /etc/lockstep/token
`;

const overMariadb = (url: string): string =>
  `kind: member\nregistry: { kind: mariadb, url: "${url}" }\nservices: { a: {} }\n`;

async function load(text: string): Promise<Profile> {
  const home = await scratchDirectory('member');
  const file = join(home, 'member.yaml');
  await writeFile(file, text);
  return loadProfile({ file, server: 'primary', home, sets: [], purpose: 'run' });
}

const faults = (text: string): Promise<string[]> =>
  load(text).then(
    () => [],
    (error: unknown) =>
      error instanceof InvalidProfileError
        ? error.issues.map(({ where, text: why }) => `${where.replace(/^.*\.yaml:/, '')} ${why}`)
        : Promise.reject(error as Error),
  );

test('a registry and a service are enough; each service runs on one of all', async () => {
  const profile = await load(`${HEAD}services: { scan: { command: [/bin/sleep, "9"] }, nightly: {} }\n`);
  expect(profile).toMatchObject({
    kind: 'member',
    services: { scan: { run: 'one' }, nightly: { run: 'one' } },
  });
  expect(profile.store.path).toMatch(/\/member$/);
  expect(addressesIn(profile.registry.url)).toEqual([
    { host: '10.0.0.1', port: 8301 },
    { host: '10.0.0.2', port: 8301 },
  ]);
  expect(addressesIn('https://[::1]:8301/ srv-b.example.org:1')).toEqual([
    { host: '::1', port: 8301 },
    { host: 'srv-b.example.org', port: 1 },
  ]);
});

test.each([
  [
    'a section of a broker',
    `${HEAD}services: { a: {} }\nlisteners: {}\n`,
    /^6:1 listeners: a member has no such section, because it has no broker/,
  ],
  [
    'a service of the server that serves',
    `${HEAD}services: { a: { run: active } }\n`,
    /^5:\d+ services\.a\.run: /,
  ],
  ['no service', HEAD, /services: found none/],
  ['a repository', `${HEAD}services: { a: { needs: scripts } }\n`, /services\.a\.needs: found "scripts"/],
  [
    'no registry',
    'kind: member\nservices: { a: {} }\n',
    /registry\.url: found none, expected the admin ports/,
  ],
  [
    'a database without its address',
    'kind: member\nregistry: { kind: postgres }\nservices: { a: {} }\n',
    /registry\.url: .*the address of the database/,
  ],
  [
    'the address of another database',
    `${overMariadb('postgres://me:sesame@db/site')}`,
    /^2:\d+ registry\.url: found "postgres:\/\/", expected .*mariadb:\/\/.*; or registry\.kind: postgres$/,
  ],
  [
    'the address that programs in Java have',
    overMariadb('jdbc:mariadb://me:sesame@db/site'),
    /registry\.url: found "jdbc:mariadb:\/\/", expected the address of the database, for example mariadb:/,
  ],
  [
    'no database at that address',
    overMariadb('mysql://me:sesame@db'),
    /registry\.url: .*@db\.example\.org\/site/,
  ],
  [
    'a word about TLS that nobody knows',
    overMariadb('mysql://me:sesame@db/site?ssl-mode=MAYBE'),
    /registry\.url: .*\?ssl-mode=REQUIRED/,
  ],
  [
    'a password with signs that mean something there',
    overMariadb('mysql://me:ses%ame@db/site'),
    /registry\.url: .*the password in registry\.passwordFile/,
  ],
  [
    'a certificate for a number',
    overMariadb('mysql://me:sesame@10.0.0.5/site?ssl-mode=VERIFY_IDENTITY'),
    /registry\.url: .*the host name instead of the IP address/,
  ],
])('refused with its line: %s', async (_, text, fault) => {
  const found = await faults(text);
  expect(found).toContainEqual(expect.stringMatching(fault));
  expect(found.join()).not.toContain('sesame');
});

test.each([
  'mysql://me@db/site',
  'mariadb://me@db.example.org:3307/site?ssl-mode=verify_identity&ssl-ca=/etc/lockstep/database.crt',
])('MariaDB and MySQL are found at %s', async (url) => expect(await faults(overMariadb(url))).toEqual([]));
