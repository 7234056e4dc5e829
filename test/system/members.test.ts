/**
 * Servers without a broker run services once, with a registry in the pair or in PostgreSQL. Source:
 * docs/features/services.md.
 *
 * @module-tag integration
 */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { DATABASE_KINDS, startDatabase } from '../support/servers/database.ts';
import { authority, certificateSettings } from '../support/processes/pair-certificate.ts';
import { TestService, overlaps, type ServiceRun } from '../support/processes/test-service.ts';
import { Members } from '../support/processes/members.ts';
import { SECRET, type PairUnderTest } from '../support/processes/pair.ts';
import { freshPair } from '../support/processes/traffic.ts';

const SERVICES = ['scan', 'report', 'archive'] as const;
const ROUNDS = 4;

/** Three services with diaries, and their section of the profile. */
async function diaries(pair: PairUnderTest): Promise<{ all: TestService[]; services: string }> {
  const all = await Promise.all(SERVICES.map((name) => TestService.open(pair, name)));
  const lines = all.map(
    ({ program, file }, place) => `${SERVICES[place]}: { command: [${program}, ${file}] }`,
  );
  return { all, services: `{ ${lines.join(', ')} }` };
}

const urlOf = ({ ports }: PairUnderTest): string =>
  `"127.0.0.1:${ports.primary.admin}, 127.0.0.1:${ports.secondary.admin}"`;

async function secretFile(pair: PairUnderTest, text = SECRET): Promise<string> {
  const file = join(pair.home, 'registry-password');
  await writeFile(file, `${text}\n`);
  return file;
}

const last = (turns: readonly ServiceRun[]): ServiceRun | undefined =>
  turns.toSorted((a, b) => a.token - b.token).at(-1);

for (const kind of ['pair', 'postgres'] as const)
  test(
    `five members, three services, a registry of kind ${kind}: the owner of one is killed, and exactly one other takes it`,
    { tags: ['long'] },
    async () => {
      const times = 'heartbeat: 600, lease: 4500';
      const pair = await freshPair(['registry.heartbeat=600', 'registry.lease=4500']);
      const { all, services } = await diaries(pair);
      const where =
        kind === 'pair'
          ? `url: ${urlOf(pair)}, passwordFile: ${await secretFile(pair)}`
          : `kind: postgres, url: "${(await startDatabase()).url}"`;
      if (kind === 'pair') await pair.startBoth();
      const names = ['m1', 'm2', 'm3', 'm4', 'm5'];
      const members = await Members.of(pair, names, { registry: `${where}, ${times}`, services });
      for (const name of names) members.start(name);
      const owner = (diary: TestService, after = 0): Promise<ServiceRun> =>
        pair.until(`somebody after ${after}\n${members.lines.join('\n')}`, async () => {
          const turn = last(await diary.runs());
          return turn !== undefined && turn.token > after ? turn : null;
        });
      for (const diary of all) await owner(diary);

      for (let round = 0; round < ROUNDS; round += 1) {
        const diary = all[Math.floor(Math.random() * all.length)] as TestService;
        const { server, token } = await owner(diary);
        members.signal(server, 'SIGKILL');
        const next = await owner(diary, token);
        expect(next.server).not.toBe(server);
        members.start(server);
      }
      for (const diary of all) {
        const turns = await diary.runs();
        expect(overlaps(turns)).toEqual([]);
        const tokens = turns.map(({ token }) => token);
        expect(tokens).toEqual([...new Set(tokens)].sort((a, b) => a - b));
      }
    },
  );

test(
  'over the pair no service moves while its active is killed again and again; members have a token of their own',
  { tags: ['long'] },
  async () => {
    const leaseMs = 13_500;
    const pair = await freshPair(await certificateSettings());
    const { all, services } = await diaries(pair);
    const [scan] = all as [TestService];
    const { active } = await pair.startBoth();
    const made = await pair.run('operator token --on', active, ['members', '--role', 'member']);
    const token = /^lst_\S+$/m.exec(made.output)?.[0] ?? made.output;
    const caFile = join(pair.home, 'ca.crt');
    await writeFile(caFile, authority.certificate);
    const registry = [
      `url: ${urlOf(pair)}`,
      `passwordFile: ${await secretFile(pair, token)}, caFile: ${caFile}`,
      `heartbeat: 900, lease: ${leaseMs}`,
    ].join(', ');
    const names = ['m1', 'm2', 'm3', 'm4'];
    const members = await Members.of(pair, names, { registry, services });
    for (const name of names) members.start(name);
    const run = async (name: string, command: string): Promise<number | null> =>
      (await members.run(name, command)).code;
    for (const diary of all)
      await pair.until(
        `a first line\n${members.lines.join('\n')}`,
        async () => (await diary.runs())[0] ?? null,
      );

    for (const _ of [1, 2]) {
      const serving = (await pair.waitUntilProtected()).active;
      pair.server(serving).kill('SIGKILL');
      const killedAt = Date.now();
      // Longer than any of them could keep a service without renewing it.
      for (const diary of all)
        await pair.until('a lease later', async () =>
          (await diary.runs()).every(({ to }) => to > killedAt + leaseMs) ? true : null,
        );
      pair.start(serving);
    }
    for (const diary of all) expect(await diary.runs()).toHaveLength(1);
    await pair.waitUntilProtected();

    // Each member controls its own services. Services that an operator of the pair has stopped stay off
    // everywhere.
    const owner = (await scan.runs())[0]?.server ?? '';
    const other = names.find((name) => name !== owner) ?? '';
    expect([await run(owner, 'service holds scan'), await run(other, 'service holds scan')]).toEqual([0, 5]);
    const { output } = await members.run(other, 'status');
    expect(output).toMatch(new RegExp(`member ${other}; the registry \\(pair\\) is responding`));
    expect(output).toMatch(new RegExp(`scan +stands by \\(${owner} has it\\)`));
    expect(await run(owner, 'service move scan')).toBe(0);
    const moved = await pair.until('another owner', async () => {
      const turn = last(await scan.runs());
      return turn !== undefined && turn.server !== owner ? turn : null;
    });
    expect((await pair.run('service stop scan --on', 'primary')).output).toMatch(
      /^asked the members to stop scan/,
    );
    await scan.waitForSilence(moved.server, moved.token);
    await pair.until('it is off', async () =>
      (await members.run(moved.server, 'service list')).output.includes('stopped (by') ? true : null,
    );
    expect(overlaps(await scan.runs())).toEqual([]);

    // The token of a member allows no commands.
    const refused = await members.run(other, 'switchover');
    expect(refused.output).toMatch(/a member has no broker.*LS_CLI_MEMBER/);
    expect(await run(owner, 'stop')).toBe(0);
  },
);

test.each(['pair', 'postgres'] as const)(
  'a second member of the same name does not start, and says who runs, with a registry of kind %s',
  { tags: ['long'] },
  async (kind) => {
    const pair = await freshPair(['registry.heartbeat=600']);
    const where =
      kind === 'pair'
        ? `url: ${urlOf(pair)}, passwordFile: ${await secretFile(pair)}`
        : `kind: postgres, url: "${(await startDatabase()).url}"`;
    if (kind === 'pair') await pair.startBoth();
    const registry = `${where}, heartbeat: 600`;
    const members = await Members.of(pair, ['m1', 'm2'], { registry, services: '{ nightly: {} }' });
    members.start('m1');
    await pair.until('the first one', async () =>
      (await members.run('m1', 'service holds nightly')).code === 0 ? true : null,
    );
    const second = await members.run('m2', 'serve', ['--set', 'registry.name=m1']);
    expect(second).toMatchObject({
      code: 4,
      output: expect.stringMatching(
        /the member was not started: another process is running with the name m1/,
      ),
    });
  },
);

test.each(DATABASE_KINDS)(
  'a second member on the same store does not start, and the programs of the first one run on, with %s',
  async (kind) => {
    const pair = await freshPair([]);
    const diary = await TestService.open(pair, 'scan');
    const members = await Members.of(pair, ['m1', 'm2'], {
      registry: `kind: ${kind}, url: "${(await startDatabase(kind)).url}", heartbeat: 600`,
      services: `{ scan: { command: [${diary.program}, ${diary.file}] } }`,
    });
    members.start('m1');
    const { token } = await pair.until('the first one', async () => (await diary.runs())[0] ?? null);
    const second = await members.run('m2', 'serve', [
      '--set',
      `store.path=${join(pair.home, 'm1', 'member')}`,
    ]);
    expect(second).toMatchObject({
      code: 4,
      output: expect.stringMatching(
        /m1\/member is in use by process \d+\..*different store\.path for this one .*\[LS_STORE_BUSY\]/,
      ),
    });
    const since = Date.now();
    await pair.until('a later line', async () => ((await diary.runs())[0]?.to ?? 0) > since || null);
    expect((await diary.runs()).map((turn) => turn.token)).toEqual([token]);
  },
);

test('a token in a file with more lines: one sentence says so, and the member is not started again and again', async () => {
  const pair = await freshPair();
  const registry = `url: ${urlOf(pair)}, passwordFile: ${await secretFile(pair, 'made\nlst_token')}`;
  const members = await Members.of(pair, ['m1'], { registry, services: '{ scan: {} }' });
  const { code, output } = await members.run('m1', 'serve');
  expect(code, output).toBe(3);
  expect(output).toMatch(
    /registry\.passwordFile: \S+ has several lines\. It must contain only the password .*\[LS_PROFILE_FILE\]/,
  );
  expect(output.trim().split('\n')).toHaveLength(1);
});
