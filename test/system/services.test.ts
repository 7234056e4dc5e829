/**
 * Services that must run only once, with real servers and real programs. Source: docs/features/services.md.
 *
 * @module-tag integration
 */
import { writeFileSync } from 'node:fs';
import { chmod, mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { connect, connected } from '../support/clients/mqtt-js.ts';
import { TIMING_MS } from '../support/processes/pair.ts';
import { TestService, overlaps } from '../support/processes/test-service.ts';
import { isolatedNetwork } from '../support/machines/network-namespace.ts';
import { LAST_RELEASE, releasedProgram } from '../support/processes/releases.ts';
import { freshPair } from '../support/processes/traffic.ts';

test('a checker of overlaps sees one', () => {
  const words = new Set<string>();
  const first = { server: 'primary', token: 1, from: 0, to: 100, words };
  expect(overlaps([first, { server: 'secondary', token: 2, from: 100, to: 200, words }])).toHaveLength(1);
  expect(overlaps([first, { server: 'secondary', token: 2, from: 101, to: 200, words }])).toEqual([]);
});

for (const isLong of [false, true])
  test(
    `a service runs on the active server, and is never on both, through ${isLong ? 'kills, a freeze and a switchover' : 'kills'}`,
    { tags: isLong ? ['long'] : [] },
    async () => {
      const pair = await freshPair();
      const diary = await TestService.open(pair);
      // It takes longer to stop than a lease lasts.
      const seconds = (TIMING_MS.peerTimeout + 3_500) / 1_000;
      for (const server of ['primary', 'secondary'] as const)
        pair.serverSettings[server].push(
          `services={ report: { command: [${diary.program}, ${diary.file}, "sleep ${seconds}"], stopTimeout: 60000 } }`,
        );
      const { active, passive } = await pair.startBoth();
      const first = await diary.waitForStart(active);

      // The standby is lost, and the service continues.
      pair.server(passive).kill('SIGKILL');
      await pair.waitForState(active, 'STANDALONE');
      pair.start(passive);
      await pair.waitUntilProtected();
      expect((await diary.runs()).length).toBe(1);

      // The server, the script and its hidden process have all ended, and the service starts on the other server.
      pair.server(active).kill('SIGKILL');
      const due = pair.run('service holds report --wait 10m --on', passive);
      const ended = await diary.waitForSilence(active, first.token);
      expect(ended.words).not.toContain('end');
      const second = await diary.waitForStart(passive, first.token);
      // A cron job that was due in between runs there.
      expect(await due).toMatchObject({ code: 0 });
      expect(overlaps(await diary.runs())).toEqual([]);
      // The short form ends here, because each further move waits for the slow service to stop.
      if (!isLong) return;
      pair.start(active);
      await pair.waitUntilProtected();

      // The server is frozen but its service is not. The service stops when the lease expires, and does not
      // return when the server wakes up.
      pair.server(passive).kill('SIGSTOP');
      const third = await diary.waitForStart(active, second.token);
      pair.server(passive).kill('SIGCONT');
      await pair.waitUntilProtected();

      // It stops in its own time, while clients are still connected.
      const { code, output } = await pair.run('switchover', active);
      expect({ code, output }).toMatchObject({ code: 0 });
      const fourth = await diary.waitForStart(passive, third.token);
      const turns = await diary.runs();
      expect(turns.find(({ token }) => token === third.token)?.words).toContain('end');
      expect(fourth.token).toBeGreaterThan(third.token);

      expect(overlaps(turns)).toEqual([]);
      expect(turns.map(({ server }) => server)).toEqual([active, passive, active, passive]);

      // Every server knows the owner. A service that an operator has stopped stays off, whichever server is
      // active.
      expect(await pair.run('service holds report --on', passive)).toMatchObject({ code: 0 });
      expect(await pair.run('service holds report --wait 10m --on', active)).toMatchObject({ code: 5 });
      expect(await pair.run('service stop report --on', active, ['--why', 'new disk'])).toEqual({
        code: 0,
        output: 'stopped report',
      });
      await diary.waitForSilence(passive, fourth.token);
      expect((await pair.run('switchover', active)).code).toBe(0);
      const { output: list } = await pair.run('service list --on', active);
      expect(list.match(/stopped \(by \S+: new disk\)/g)).toHaveLength(2);
      expect((await pair.run('service start report --on', active)).output).toBe('started report');
      await diary.waitForStart(active, fourth.token);
      expect((await pair.run('service start nothing --on', active)).code).toBe(5);
      expect((await pair.run('status', active)).output).toMatch(/^services +.*report since/m);
      expect((await pair.run('log --on', passive)).output).toMatch(/service report is running there/);
    },
  );

test(
  'a service on one of the servers stays where it is when the other one serves, and moves when its server dies or an operator says so',
  { tags: ['long'] },
  async () => {
    const pair = await freshPair(['registry.heartbeat=600', 'registry.lease=4500']);
    const diary = await TestService.open(pair);
    for (const server of ['primary', 'secondary'] as const)
      pair.serverSettings[server].push(
        `services={ report: { command: [${diary.program}, ${diary.file}], run: one, stopTimeout: 5000 } }`,
      );
    const { active, passive } = await pair.startBoth();
    const first = await pair.until('the service', async () => (await diary.runs())[0] ?? null);
    const other = first.server === active ? passive : active;
    expect((await pair.run('switchover', 'primary')).code).toBe(0);
    await pair.waitUntilProtected();

    pair.server(first.server as typeof active).kill('SIGKILL');
    const second = await diary.waitForStart(other, first.token);
    pair.start(first.server as typeof active);
    await pair.waitUntilProtected();
    expect((await pair.run('service holds report --on', other)).code).toBe(0);

    expect((await pair.run('service move report --on', active)).code).toBe(0);
    await diary.waitForStart(first.server, second.token);
    const turns = await diary.runs();
    expect(turns.map(({ server }) => server)).toEqual([first.server, other, first.server]);
    expect(overlaps(turns)).toEqual([]);
  },
);

test(
  'a service begins again once when all new files of a repository are there: on the server that serves, and on the one that gets them',
  { tags: ['long'] },
  async () => {
    const pair = await freshPair(['synchronisation.settleTime=200', 'registry.heartbeat=200']);
    const program = join(pair.home, 'reads.sh');
    const log = join(pair.home, 'reads');
    await writeFile(
      program,
      `#!/bin/sh\ncd "$1-$LOCKSTEP_SERVER"\necho "$LOCKSTEP_SERVICE $LOCKSTEP_SERVER $(cat a) $(cat b)" >> ${log}\nexec sleep 600\n`,
    );
    await chmod(program, 0o755);
    const folder = join(pair.home, 'scripts');
    const save = (server: string, text: string): void => {
      for (const name of ['a', 'b']) writeFileSync(join(`${folder}-${server}`, name), text);
    };
    for (const server of ['primary', 'secondary'] as const) {
      await mkdir(`${folder}-${server}`);
      save(server, 'one');
      const service = `command: [${program}, ${folder}], needs: [scripts], whenChanged: restart, autostart: false`;
      pair.serverSettings[server].push(
        `repositories={ scripts: { path: ${folder}-${server} } }`,
        `services={ report: { ${service} }, scan: { ${service}, run: one } }`,
      );
    }
    const { active, passive } = await pair.startBoth();
    await pair.server(active).line(/generation 1 is on both/);
    const seen = async (): Promise<string[]> =>
      (await readFile(log, 'utf8').catch(() => '')).split('\n').slice(0, -1);
    const order = { by: 'test', why: 'test' };
    for (const name of ['report', 'scan'])
      await pair.client(active).post('/services', { type: 'start', name, ...order });
    await pair.until('the service on the other server', async () => {
      await pair.client(active).post('/services', { type: 'move', name: 'scan', ...order });
      return (await seen()).includes(`scan ${passive} one one`) ? true : null;
    });
    const read = async (text: string): Promise<void> => {
      const lines = [`report ${active} ${text} ${text}`, `scan ${passive} ${text} ${text}`];
      await pair.until(`both services with "${text}"`, async () => {
        const found = await seen();
        return lines.every((line) => found.includes(line)) ? true : null;
      });
    };
    // A service that has just started may get these files with a restart for the first generation.
    save(active, 'two');
    await read('two');
    save(active, 'three');
    await pair.server(active).line(/Service report .*scripts 3/);
    await pair.server(passive).line(/Service scan .*scripts 3/);
    await read('three');
    // Once, and never with half of the files. A late restart for the second generation may have read them too.
    expect(new Set((await seen()).filter((line) => line.includes('three')))).toEqual(
      new Set([`report ${active} three three`, `scan ${passive} three three`]),
    );
    const restarts = (server: typeof active): number =>
      pair.server(server).lines.filter((line) => /Service \w+ .*scripts 3/.test(line)).length;
    expect([restarts(active), restarts(passive)]).toEqual([1, 1]);
  },
);

test(
  'every file of a folder is published, whole and under its name, also those that come while the server is killed',
  { tags: ['long'] },
  async () => {
    const pair = await freshPair();
    const folder = join(pair.home, 'scans');
    await mkdir(folder);
    for (const server of ['primary', 'secondary'] as const) {
      const scripts = join(pair.home, `scripts-${server}`);
      await mkdir(scripts);
      pair.serverSettings[server].push(
        `repositories={ scripts: { path: ${scripts} } }`,
        `services={ scan: { folder: ${folder}, topic: scans/new, settleTime: 100, needs: [scripts] } }`,
      );
    }
    const { active } = await pair.startBoth();
    const subscriber = connect(pair, { clientId: 'reader', clean: false });
    onTestFinished(() => void subscriber.end(true));
    await connected(subscriber);
    const seen = new Map<string, string>();
    subscriber.on('message', (topic, payload) => seen.set(topic, payload.toString()));
    await subscriber.subscribeAsync('scans/#', { qos: 1 });
    const names = Array.from({ length: 20 }, (_, number) => `page ${number}`);
    for (const [place, name] of names.entries()) {
      await writeFile(join(folder, name), name.repeat(1_000));
      if (place === 10) await pair.until('the first', async () => (seen.size > 0 ? true : null));
      if (place === 10) pair.server(active).kill('SIGKILL');
    }
    await pair.until('all of them', async () => (seen.size === names.length ? true : null));
    for (const name of names) expect(seen.get(`scans/new/${name}`)).toBe(name.repeat(1_000));
  },
);

test(
  'a service moves to the last release and back, and is never on both servers',
  { tags: ['long'] },
  async ({ skip }) => {
    const main = (await releasedProgram(LAST_RELEASE)) ?? skip();
    const pair = await freshPair();
    const diary = await TestService.open(pair);
    for (const server of ['primary', 'secondary'] as const)
      pair.serverSettings[server].push(`services={ report: { command: [${diary.program}, ${diary.file}] } }`);
    pair.hosts.secondary = { ...pair.hosts.secondary, main };
    const { active, passive } = await pair.startBoth();
    let { token } = await diary.waitForStart(active);
    for (const next of [passive, active]) {
      expect((await pair.run('switchover', 'primary')).code).toBe(0);
      ({ token } = await diary.waitForStart(next, token));
      await pair.waitUntilProtected();
    }
    expect(overlaps(await diary.runs())).toEqual([]);
  },
);

test.runIf(process.getuid?.() === 0)('an address moves to the server that takes over', async () => {
  const { first } = await isolatedNetwork();
  const pair = await freshPair(['addresses={ site: { address: 10.77.0.10/24, interface: eth0 } }']);
  // Both are on one machine without access from outside, so the output shows the owner.
  for (const server of ['primary', 'secondary'] as const) {
    pair.hosts[server] = { ...pair.hosts[server], command: first.inside };
    pair.start(server);
  }
  const [active, passive] = await Promise.race([
    pair
      .server('primary')
      .line(/switched to ACTIVE /)
      .then(() => ['primary', 'secondary'] as const),
    pair
      .server('secondary')
      .line(/switched to ACTIVE /)
      .then(() => ['secondary', 'primary'] as const),
  ]);
  await pair.server(active).line(/Address 10\.77\.0\.10\/24 is on eth0/);
  await pair.server(passive).line(/switched to PASSIVE /);
  pair.server(active).kill('SIGKILL');
  await pair.server(passive).line(/Address 10\.77\.0\.10\/24 is on eth0/);
  expect(first.run('ip', 'addr', 'show', 'eth0')).toContain('10.77.0.10/');
});
