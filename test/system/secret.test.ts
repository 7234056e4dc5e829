/**
 * `pair.secret` with real servers: its change under load, and the refusal of an unsafe one. Source: docs/operate/apply.md.
 *
 * @module-tag integration
 */
import { spawnSync } from 'node:child_process';
import { watch } from 'node:fs';
import { chmod, readFile, rm, writeFile } from 'node:fs/promises';
import { get } from 'node:http';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { AdminClient, readOnlyToken } from '../../src/admin/index.ts';
import { SERVERS, type ServerName } from '../../src/base/index.ts';
import { addHostedPair, requestWitnessInfo, witnessKey } from '../../src/io/witness/index.ts';
import { freePorts } from '../support/free-ports.ts';
import { SECRET, type PairUnderTest } from '../support/processes/pair.ts';
import { LAST_RELEASE, LAST_VERSION, releasedProgram } from '../support/processes/releases.ts';
import { freshPair } from '../support/processes/traffic.ts';
import { PAIR, witnessSettings, WitnessUnderTest } from '../support/processes/witness-process.ts';
import { WitnessedPair } from '../support/processes/witnessed-pair.ts';
import { shippedProfile, withoutJmsListeners, writeFullProfiles } from '../support/shipped-profiles.ts';

const MAIN = new URL('../../dist/cli/main.js', import.meta.url).pathname;
const [SECOND, THIRD] = ['the-second-secret-0123456789', 'the-third-secret-0123456789'];

/** Gives each server its own directory with both profiles, as on two machines. */
async function machinesOf(pair: PairUnderTest, secret = SECRET) {
  const directory = (name: ServerName): string => join(pair.home, `machine-${name}`);
  const file = (name: ServerName, machine = name): string => join(directory(machine), name, 'peer.yaml');
  const write = async (name: ServerName, next: string, machine = name): Promise<void> => {
    const values = parse(withoutJmsListeners(await shippedProfile(name)));
    await writeFile(file(name, machine), stringify({ ...values, pair: { ...values.pair, secret: next } }));
  };
  const writeAll = async (next: string): Promise<void> => {
    pair.secretOfProfile = next;
    for (const machine of SERVERS) for (const name of SERVERS) await write(name, next, machine);
  };
  for (const name of SERVERS) {
    await writeFullProfiles(directory(name));
    pair.hosts[name] = { ...pair.hosts[name], environment: { LOCKSTEP_PROFILE: directory(name) } };
  }
  await writeAll(secret);
  const run = (command: string, name: ServerName, ...flags: string[]) =>
    pair.run(command, name, ['--profile', directory(name), ...flags]);
  const tryChange = async (name: ServerName, next: string, ...flags: string[]) => {
    await write(name, next);
    return run('apply', name, '--yes', ...flags);
  };
  const change = async (name: ServerName, next: string, ...flags: string[]): Promise<void> => {
    const { code, output } = await tryChange(name, next, ...flags);
    expect(code, output).toBe(0);
    pair.secretOfProfile = next;
  };
  return { directory, file, write, writeAll, run, tryChange, change };
}

async function witnessedSite(...sets: string[]) {
  const port = await freePorts(1);
  const pair = await freshPair([...witnessSettings(port), ...sets]);
  const machines = await machinesOf(pair);
  return { pair, machines, site: await WitnessedPair.startWith(pair, new WitnessUnderTest(pair, port), 200) };
}

const refusal = (code: number, text: string) => ({ code, output: expect.stringContaining(text) });

const statusWith = async (port: number, token: string): Promise<number> =>
  (await fetch(`http://127.0.0.1:${port}/status`, { headers: { authorization: `Bearer ${token}` } })).status;

for (const tls of ['offered', 'required'])
  test(
    `with backchannel.tls ${tls}, the secret changes twice under load, and the old ones open nothing`,
    { tags: tls === 'required' ? [] : ['long'] },
    async () => {
      const { pair, machines, site } = await witnessedSite(`backchannel.tls=${tls}`);
      const { active, passive, traffic, witness } = site;
      let disconnects = 0;
      for (const { client } of [traffic.subscriber, ...traffic.publishers])
        client.on('close', () => (disconnects += 1));
      const expectSameStates = site.watchStates();
      const { web, admin } = pair.ports[active];
      const signIn = async (): Promise<string> => {
        const { output } = await machines.run('web --on', active);
        const body = JSON.stringify({ link: /#in=([\w-]+)/.exec(output)?.[1] });
        return (await (await fetch(`http://127.0.0.1:${web}/sign-in`, { method: 'POST', body })).json()).pass;
      };
      const session = await signIn();
      expect(await statusWith(web, session)).toBe(200);
      const headers = { authorization: `Bearer ${readOnlyToken(SECRET)}` };
      const stream = await new Promise<{ statusCode?: number; destroyed: boolean }>((settle) =>
        get({ host: '127.0.0.1', port: admin, path: '/watch', headers }, (one) =>
          settle(one.on('error', () => {}).resume()),
        ),
      );
      expect(stream).toMatchObject({ statusCode: 200, destroyed: false });

      await machines.change(passive, SECOND);
      expect(await machines.run('apply', active, '--yes', '--new-secret')).toMatchObject({ code: 0 });
      const latest: string = parse(await readFile(machines.file(passive), 'utf8')).pair.secret;
      pair.secretOfProfile = latest;
      await site.waitUntilProtected();
      expectSameStates();
      expect(disconnects).toBe(0);
      expect(pair.transcript()).not.toContain(latest);
      expect(pair.transcript()).not.toMatch(/LOCK_LOST|LS_CHANNEL_SECRET|secret-0123456789/);

      // A witness in a container is given its first key at each start.
      await addHostedPair(witness.directory, PAIR, { replacesKey: true, isRepeated: true });
      for (const secret of [SECRET, SECOND]) {
        const access = { host: '127.0.0.1', port: witness.port, pair: PAIR.name, key: witnessKey(secret) };
        for (const otherKey of ['', witnessKey(latest)])
          expect(
            await requestWitnessInfo({ ...access, otherKey }, { timeoutMs: 30_000, measures: false }),
          ).toMatchObject({ kind: 'refused' });
        for (const name of SERVERS) {
          const port = pair.ports[name].admin;
          await expect(
            new AdminClient({ host: '127.0.0.1', port, secret }).status(30_000),
          ).rejects.toMatchObject({ code: 'LS_ADMIN_TOKEN' });
          expect(await statusWith(port, readOnlyToken(secret))).toBe(401);
        }
      }
      expect(await statusWith(admin, readOnlyToken(latest))).toBe(200);
      expect([await statusWith(web, session), await statusWith(web, await signIn())]).toEqual([401, 200]);
      await expect.poll(() => stream.destroyed).toBe(true);

      await site.kill(passive);
      await machines.write(passive, SECOND);
      await pair.start(passive).line(/LS_CHANNEL_SECRET/);
      await site.kill(passive);
      await machines.write(passive, latest);
      pair.start(passive);
      await witness.end('SIGKILL');
      await witness.start();
      await site.waitUntilProtected();
      await site.failOver();
      await site.expectNothingLost();
    },
  );

test(
  'a change survives the kill of either server in each round, and waits for an absent witness',
  { tags: ['long'] },
  async () => {
    const { pair, machines, site } = await witnessedSite('backchannel.tls=required');
    await site.witness.end('SIGKILL');
    expect(await machines.run('apply', site.active, '--yes', '--new-secret')).toMatchObject(
      refusal(5, 'the witness has not taken'),
    );
    await site.witness.start();
    await site.waitUntilProtected();

    for (const [n, role] of (['active', 'passive', 'active', 'passive'] as const).entries()) {
      const [next, victim, on] = [`${SECOND}-${n}`, site[role], site.passive];
      // The standby writes its file first in each round, so the other server is then a round behind.
      const killed = new Promise<void>((settle) => {
        const watcher = watch(dirname(machines.file(on)), async () => {
          const { secret, otherSecret } = parse(await readFile(machines.file(on), 'utf8')).pair;
          if ((n < 2 ? secret : otherSecret) !== pair.secretOfProfile || otherSecret === undefined) return;
          watcher.close();
          settle(site.kill(victim));
        });
        onTestFinished(() => watcher.close());
      });
      expect((await machines.run('apply', on, '--yes', '--new-secret')).code).not.toBe(0);
      await killed;
      await site.traffic.waitForAcks(50);
      pair.start(victim);
      await pair.server(victim).line(/switched to PASSIVE/);
      await machines.change(on, next);
      await site.waitUntilProtected();
    }

    await site.kill(site.passive);
    await pair.waitForState(site.active, 'STANDALONE');
    const expectSameStates = site.watchStates();
    expect(await machines.tryChange(site.active, THIRD)).toMatchObject(refusal(5, '--alone'));
    await machines.change(site.active, THIRD, '--alone');
    await site.traffic.waitForAcks(400);
    expectSameStates();
    await machines.write(site.passive, THIRD);
    pair.start(site.passive);
    await site.waitUntilProtected();
    await site.expectNothingLost();
  },
  300_000,
);

test('on a network, only a pair that already has a weak or readable secret starts with it', async ({
  skip,
}) => {
  const released = (await releasedProgram(LAST_RELEASE)) ?? skip();
  // This address reaches loopback, but counts as another machine.
  const pair = await freshPair(['peer.host=0.0.0.0']);
  const machines = await machinesOf(pair, 'abc123');
  const refusedStart = async (name: ServerName, code: string): Promise<void> => {
    expect(await machines.run('serve', name)).toMatchObject(refusal(3, code));
  };
  await refusedStart('primary', 'LS_PROFILE_WEAK_SECRET');
  await machines.writeAll(SECRET);
  const own = machines.file('primary');
  for (let path = dirname(own); path.startsWith(pair.home); path = dirname(path)) await chmod(path, 0o755);
  await chmod(own, 0o644);
  await refusedStart('primary', 'LS_PROFILE_READABLE');

  await machines.writeAll('abc123');
  for (const name of SERVERS) pair.hosts[name] = { ...pair.hosts[name], main: released };
  const { active, passive } = await pair.startBoth();
  const restart = async (name: ServerName, whileStopped?: () => Promise<unknown>): Promise<void> => {
    pair.server(name).kill('SIGTERM');
    await pair.server(name).ended;
    pair.hosts[name] = { ...pair.hosts[name], main: MAIN };
    await whileStopped?.();
    pair.start(name);
    await pair.waitUntilProtected();
  };
  await restart(passive);
  expect(await machines.tryChange(passive, SECOND)).toMatchObject({
    code: 5,
    output: expect.stringContaining(LAST_VERSION),
  });
  await machines.write(passive, 'abc123');
  await restart(active);
  await restart(active, () => rm(pair.storePath(active), { recursive: true }));
  const unsafe = async (): Promise<string[]> =>
    JSON.parse((await machines.run('problems --on', 'primary', '--json')).output).problems.filter(
      ({ causes }: { causes: string[] }) => causes.includes('secretUnsafe'),
    );
  expect(await unsafe()).toMatchObject([{ severity: 'critical' }, { severity: 'critical' }]);

  expect(await machines.tryChange('primary', 'abc124')).toMatchObject(refusal(3, 'LS_PROFILE_WEAK_SECRET'));
  expect(await machines.tryChange('primary', SECOND)).toMatchObject(refusal(3, 'LS_PROFILE_READABLE'));
  for (const name of SERVERS) await chmod(machines.file(name), 0o600);
  const copy = machines.file('secondary', 'primary');
  expect(await machines.tryChange('primary', SECOND)).toMatchObject(refusal(3, `chmod o= ${copy}`));
  await chmod(copy, 0o600);
  await chmod(machines.file('primary', 'secondary'), 0o600);
  await machines.change('primary', SECOND);
  await expect.poll(unsafe).toEqual([]);
  await restart('primary', async () => {
    await machines.write('primary', 'abc123');
    await refusedStart('primary', 'LS_PROFILE_WEAK_SECRET');
    await machines.write('primary', SECOND);
    await chmod(own, 0o644);
  });
  await expect.poll(unsafe).toHaveLength(1);
}, 300_000);

test('profiles check refuses the same for a new pair', async () => {
  const pair = await freshPair();
  const { directory, file, writeAll } = await machinesOf(pair);
  const check = async (secret: string, mode: number) => {
    await writeAll(secret);
    for (const name of SERVERS) {
      const path = file(name, 'primary');
      const values = parse(await readFile(path, 'utf8'));
      await writeFile(path, stringify({ ...values, peer: { ...values.peer, host: '0.0.0.0' } }));
      for (let at = dirname(path); at.startsWith(pair.home); at = dirname(at)) await chmod(at, 0o755);
      await chmod(path, mode);
    }
    const args = [MAIN, 'profiles', 'check', '--profile', directory('primary')];
    const { status, stdout, stderr } = spawnSync(process.execPath, args, { env: pair.environment });
    return `${status} ${String(stdout)}${String(stderr)}`;
  };
  expect(await check('abc123', 0o600)).toMatch(/^3 .*LS_PROFILE_WEAK_SECRET/s);
  expect(await check(SECRET, 0o644)).toMatch(/^3 .*LS_PROFILE_READABLE/s);
  expect(await check(SECRET, 0o640)).not.toMatch(/WEAK_SECRET|READABLE/);
});
