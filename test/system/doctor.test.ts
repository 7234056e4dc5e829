/**
 * `lockstep doctor` with two real servers: each checks its machine, they test the lock, and leave no files.
 * With one server, it reports what it could not check. Source: docs/operate/doctor.md.
 *
 * @module-tag integration
 */
import { chmod, mkdir, readdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { ServerName } from '../../src/base/index.ts';
import { SECRET } from '../support/processes/pair.ts';
import { ClientProcess } from '../support/processes/client-process.ts';
import { freshPair, protectedPair } from '../support/processes/traffic.ts';
import type { DoctorReport } from '../../src/reports/index.ts';

type Report = DoctorReport & Readonly<{ verdict: string }>;

test('a pair is examined by both servers; what is wrong on the other one is told here, and what nobody could check is never in order', async () => {
  const pair = await freshPair();
  const asked = async (
    on: ServerName,
    more: readonly string[] = [],
  ): Promise<{ code: unknown; report: Report }> => {
    const { code, output } = await pair.run('doctor --json --on', on, more);
    return { code, report: JSON.parse(output) as Report };
  };
  const of = ({ findings }: Report, check: string) => findings.filter((one) => one.check === check);
  const left = async (): Promise<string[]> =>
    (
      await Promise.all(
        [join(pair.home, 'share'), pair.storePath('primary'), pair.storePath('secondary')].map((at) =>
          readdir(at),
        ),
      )
    )
      .flat()
      .filter((name) => name.startsWith('.doctor-'));

  // The profiles match except for this value.
  pair.serverSettings.secondary.push('mqtt.topicLevelsMax=77');
  const { active, passive } = await pair.startBoth();

  const { code, report } = await asked(passive);
  expect(report).toMatchObject({ isWhole: true, isQuick: false, server: passive });
  expect(of(report, 'locks')).toMatchObject([
    { text: expect.stringMatching(/^A lock excludes the other server, and is released/) },
  ]);
  expect(of(report, 'clocks')).toMatchObject([{ gravity: 'fine' }]);
  expect(of(report, 'gateway')).toMatchObject([{ gravity: 'fine', on: 'each' }]);
  expect(
    of(report, 'disk')
      .map(({ on }) => on)
      .sort(),
  ).toEqual(['primary', 'secondary']);
  expect(of(report, 'profiles')).toMatchObject([
    { gravity: 'repair', text: expect.stringMatching(/^mqtt\.topicLevelsMax of the .* 77/) },
  ]);
  expect({ code, verdict: report.verdict }).toEqual({ code: 13, verdict: 'NOT READY' });
  expect(await left()).toEqual([]);

  const quick = await asked(active, ['--quick']);
  expect(quick.report).toMatchObject({ isQuick: true, isWhole: false });
  expect(of(quick.report, 'locks')).toEqual([]);

  pair.server(passive).kill('SIGKILL');
  await pair.waitForState(active, 'STANDALONE');
  const lonely = await asked(active);
  expect(lonely.code).toBe(13);
  expect(of(lonely.report, 'peer')).toMatchObject([{ gravity: 'repair' }]);
  expect(of(lonely.report, 'locks')).toMatchObject([{ gravity: 'think' }]);

  const alone = await asked(passive);
  expect(of(alone.report, 'server')).toMatchObject([
    { gravity: 'think', text: expect.stringMatching(/^No server is running/) },
  ]);
  expect(alone.code).not.toBe(0);
  const refused = await asked(passive, ['--set', 'store.path=/nowhere/node_modules/store']);
  expect(of(refused.report, 'profiles')).toMatchObject([
    { gravity: 'repair', text: expect.stringMatching(/^This server would not start: .*\/nowhere/s) },
  ]);
  expect(await left()).toEqual([]);
});

test('two machines that have mounted different directories are told so', { tags: ['long'] }, async () => {
  const { pair, active, passive } = await protectedPair();
  pair.server(passive).kill('SIGTERM');
  await pair.server(passive).ended;
  const elsewhere = join(pair.home, 'elsewhere');
  await mkdir(elsewhere);
  pair.serverSettings[passive].push(`lock.file=${join(elsewhere, 'lock.lck')}`);
  await pair.start(passive).line(/Server switched to PASSIVE/);
  const { code, output } = await pair.run('doctor --json --on', active);
  const { findings } = JSON.parse(output) as Report;
  expect(findings.filter(({ check }) => check === 'locks')).toMatchObject([
    { gravity: 'repair', text: expect.stringMatching(/^One server does not see what the other writes/) },
  ]);
  expect(code).toBe(13);
});

test(
  'a secret that can be guessed and a profile that everybody can read are named by doctor, and refused by profiles check',
  { tags: ['long'] },
  async () => {
    const pair = await freshPair();
    const profiles = join(pair.home, 'profiles');
    const { primary, secondary } = pair.ports;
    await chmod(pair.home, 0o755);
    /** The exit code and the text of each command, without line breaks. */
    const said = async (secret: string, mode: number): Promise<[code: number | null, text: string][]> => {
      for (const [name, own, peer] of [
        ['primary', primary, secondary],
        ['secondary', secondary, primary],
      ] as const) {
        const file = join(profiles, name, 'peer.yaml');
        await mkdir(join(profiles, name), { recursive: true });
        // A loopback address in a form that is not recognised as one. So other machines seem to have access,
        // and no question is asked.
        await writeFile(
          file,
          `server: ${name}
pair: { name: site, secret: ${secret} }
peer: { host: "::ffff:7f00:1", port: ${peer.backchannel}, adminPort: ${peer.admin}, clientPort: ${peer.mqtt} }
backchannel: { host: "::ffff:7f00:1", port: ${own.backchannel} }
admin: { port: ${own.admin} }
listeners: { mqtt: { port: ${own.mqtt} } }
lock: { file: share/lock.lck }
gateway: { host: 127.0.0.1, port: 9 }
store: { path: ${name}/store }
`,
        );
        await chmod(file, mode);
      }
      const commands = [
        ['doctor', '--on', 'primary', '--quick'],
        ['profiles', 'check'],
      ];
      return Promise.all(
        commands.map(async (words): Promise<[number | null, string]> => {
          const command = [process.execPath, pair.hosts.primary.main, ...words, '--profile', profiles];
          const program = new ClientProcess(command, { LOCKSTEP_HOME: pair.home });
          const code = await program.ended;
          return [code, [...program.lines, program.stderr].map((line) => line.trim()).join(' ')];
        }),
      );
    };
    const good = await said(SECRET, 0o600);
    expect(good.map(([, text]) => text).join()).not.toMatch(/easy to guess|every user/i);
    const weak = await said('short-one', 0o644);
    for (const [, text] of weak) {
      expect(text).toMatch(/pair\.secret is easy to guess/);
      expect(text).toMatch(/every user of this machine can read \S+\/primary\/peer\.yaml/i);
    }
    expect([good[1]?.[0], weak[1]?.[0]]).toEqual([0, 3]);
  },
);
