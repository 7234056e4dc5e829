/**
 * Services in a profile: what is accepted. Services that could not run are refused with their line. Source:
 * docs/features/services.md.
 *
 * @module-tag slow
 */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { serviceLeaseMs } from '../../src/features/services/core/index.ts';
import { loadProfile, InvalidProfileError, type Profile } from '../../src/profile/index.ts';
import { scratchDirectory } from '../support/scratch-directory.ts';

const HEAD = `server: primary
pair: { name: test, secret: not-for-anybody-else }
peer: { host: 127.0.0.1 }
lock: { file: share/lock.lck }
gateway: { host: 127.0.0.1 }
store: { path: store }
`;

async function load(text: string, purpose: 'look' | 'run' = 'look'): Promise<Profile> {
  const home = await scratchDirectory('services');
  const file = join(home, 'peer.yaml');
  await writeFile(file, HEAD + text);
  return loadProfile({ file, server: 'primary', home, sets: [], purpose });
}

async function faults(text: string, purpose: 'look' | 'run' = 'look'): Promise<string[]> {
  const error: unknown = await load(text, purpose).then(
    () => null,
    (reason: unknown) => reason,
  );
  if (!(error instanceof InvalidProfileError)) throw new Error(`not refused: ${String(error)}`);
  return error.issues.map(({ where, text: why }) => `${where.replace(/^.*peer\.yaml:/, '')} ${why}`);
}

test('a service is a program, something done and undone, or only held', async () => {
  const { services, timing } = await load(`services:
  report: { command: [/opt/report, "--daily"], checkInterval: 30 s }
  archive: { up: [/bin/mount, /archive], down: [/bin/umount, /archive] }
  nightly: {}
`);
  expect(Object.keys(services)).toEqual(['report', 'archive', 'nightly']);
  expect(services['report']).toMatchObject({
    command: ['/opt/report', '--daily'],
    run: 'active',
    autostart: true,
  });
  expect(services['nightly']).toMatchObject({ command: [], stopTimeout: 10_000 });
  expect(serviceLeaseMs(timing)).toBe(6_000);
});

test('the words of a command reach the program as they were typed', async () => {
  const { services } = await load(
    'services: { sms: { command: [/opt/sms.sh, +491701234567, 01701234567, 3.10, yes, 0x10] } }\n',
  );
  expect(services['sms']?.command).toEqual([
    '/opt/sms.sh',
    '+491701234567',
    '01701234567',
    '3.10',
    'yes',
    '0x10',
  ]);
});

test('a lease too short to outlast the loss of the other server is a fault only where there are services', async () => {
  const short = 'timing: { serviceLease: 2 s }\n';
  expect((await load(short)).timing.serviceLease).toBe(2_000);
  expect(await faults(`${short}services: { nightly: {} }\n`)).toEqual([
    expect.stringMatching(/^7:\d+ timing\.serviceLease: found 2000, expected 0, or at least .*5000 ms/),
  ]);
});

test.each([
  ['a program without its path', 'a: { command: report.sh }', /services\.a\.command: .*the full path/],
  ['up without down', 'a: { up: /bin/mount }', /services\.a\.up: .*both up and down/],
  [
    'a command beside up',
    'a: { command: /x, up: /x, down: /x }',
    /services\.a\.up: .*no `up` or `down` together with a command/,
  ],
  [
    'a repository that there is not',
    'a: { command: /x, needs: scripts }',
    /services\.a\.needs: found "scripts"/,
  ],
  [
    'files to heed, and none',
    'a: { command: /x, whenChanged: restart }',
    /services\.a\.whenChanged: .*in `needs` the repositories/,
  ],
  [
    'a need of a later service',
    'a: { command: /x, needs: [b] }\n  b: {}',
    /services\.a\.needs: .*above this one/,
  ],
  [
    'a need of a service that may be elsewhere',
    'b: { run: one }\n  a: { needs: [b] }',
    /services\.a\.needs: /,
  ],
  [
    'a switchover for a service that does not follow it',
    'a: { command: /x, run: one, whenFailed: switchover }',
    /services\.a\.whenFailed: /,
  ],
  ['a user that is none', 'a: { command: /x, user: "-r" }', /services\.a\.user: .*the name of a system user/],
])('refused with its line: %s', async (_, service, fault) => {
  expect(await faults(`services:\n  ${service}\n`)).toEqual([expect.stringMatching(fault)]);
});

test.each([
  ['10.0.0.256/24', 'eth0', /addresses\.a\.address: .*an IPv4 address/],
  ['10.0.0.1', 'eth0', /addresses\.a\.address: .*an IPv4 address/],
  ['"2001:db8::10"', 'eth0', /addresses\.a\.address: .*an IPv6 address/],
  ['"2001:db8::10::1/64"', 'eth0', /addresses\.a\.address: .*an IPv6 address/],
  ['10.0.0.1/24', 'eth0; id', /addresses\.a\.interface: .*an interface/],
])('an address that no machine can have is refused: %s on %s', async (address, device, fault) => {
  expect(await faults(`addresses: { a: { address: ${address}, interface: "${device}" } }\n`)).toEqual([
    expect.stringMatching(fault),
  ]);
});

test('an address that moves along is one of IPv4 or of IPv6', async () => {
  const six = 'b: { address: "2001:db8::10/64", interface: eth0 }';
  const text = `addresses: { a: { address: 10.0.0.10/24, interface: eth0 }, ${six} }\n`;
  await expect(faults(text)).rejects.toThrow('not refused');
});

test('a program that is not there keeps the server from starting', async () => {
  expect(await faults('services: { a: { command: /no/such/program } }\n', 'run')).toContainEqual(
    expect.stringMatching(/services\.a\.command: .*an existing program/),
  );
});

test.each([
  [`'/bin/echo "Guten Tag" --day 1'`, /separate words: \[\/bin\/echo, "Guten Tag", --day, 1\]/],
  ['/bin/echo a && /bin/echo b', /no shell is used\. Put this line in a script/],
  ['"/bin/echo a\\n/bin/echo b\\n"', /no shell is used\. Put this line in a script/],
])('the command %s, in one text, is refused with what to write', async (command, wanted) => {
  expect(await faults(`services: { a: { command: ${command} } }\n`, 'run')).toContainEqual(
    expect.stringMatching(wanted),
  );
});

test('of a command, each word that is none is named, with its line', async () => {
  const command = 'services:\n  a:\n    command:\n      - /x\n      - --level: 5\n      - null\n';
  expect(await faults(command)).toEqual([
    expect.stringMatching(
      /^11:9 services\.a\.command: found a section .*, expected a word: put it in quotes/,
    ),
    expect.stringMatching(/^12:9 services\.a\.command: found nothing, expected a word/),
  ]);
});

test('more services than a profile may have are refused at once, however many there are', async () => {
  const names = Array.from({ length: 10_000 }, (_, number) => `  s${number}: { command: [/bin/true] }`);
  expect(await faults(`services:\n${names.join('\n')}\n`)).toEqual([
    expect.stringMatching(/^7:1 services: found 10000 entries, expected at most 64/),
  ]);
});

test('a program that is missing keeps a server from starting, unless it comes with a repository', async () => {
  const service = 'services: { report: { command: /srv/none/here/report.sh, needs: [tools] } }\n';
  const repository = (path: string): string => `repositories: { tools: { path: ${path} } }\n`;
  const found = async (path: string): Promise<string> =>
    (await faults(repository(path) + service, 'run')).join('\n');
  expect(await found('/srv/other')).toMatch(/services\.report\.command: .*an existing program/);
  // The share is missing in either case.
  expect(await found('/srv/none/here')).toMatch(/^[^\n]*lock\.file[^\n]*$/);
});
