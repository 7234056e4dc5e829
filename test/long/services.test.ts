/**
 * Services that must run only once, at full length and with the timing of a new profile: kills, long freezes,
 * and programs that stop slowly or not at all. Source: docs/features/services.md.
 *
 * @module-tag long
 */
import { chmod, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { otherServer, type ServerName } from '../../src/base/index.ts';
import { TestService, overlaps } from '../support/processes/test-service.ts';
import type { PairUnderTest } from '../support/processes/pair.ts';
import { freshPair, Traffic } from '../support/processes/traffic.ts';
import { canHang, hungMount } from '../support/machines/hung-mount.ts';
import { defaultTiming } from './default-timing.ts';

const BOTH = ['primary', 'secondary'] as const satisfies readonly ServerName[];
const FROZEN_MS = 30_000;
const ROUNDS = 3;

const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

async function pairWith(service: (pair: PairUnderTest) => Promise<string>): Promise<PairUnderTest> {
  const pair = await freshPair(defaultTiming);
  const line = `services={ report: { ${await service(pair)} } }`;
  for (const server of BOTH) pair.serverSettings[server].push(line);
  return pair;
}

test('a service ends if its server is killed or frozen, with a daemon that has hidden; it begins once on the other', async () => {
  let diary!: TestService;
  const pair = await pairWith(async (own) => {
    diary = await TestService.open(own);
    return `command: [${diary.program}, ${diary.file}]`;
  });
  let { active } = await pair.startBoth();
  let turn = await diary.waitForStart(active);
  const servers: string[] = [active];
  for (let round = 0; round < ROUNDS; round += 1) {
    const killedAt = Date.now();
    pair.server(active).kill('SIGKILL');
    const dead = await diary.waitForSilence(active, turn.token);
    turn = await diary.waitForStart(otherServer(active), turn.token);
    console.log(`killed: over after ${dead.to - killedAt} ms, begins after ${turn.from - killedAt} ms`);
    pair.start(active);
    active = otherServer(active);
    servers.push(active);
    await pair.waitUntilProtected();

    const frozenAt = Date.now();
    const frozen = pair.server(active);
    const { length } = frozen.lines;
    frozen.kill('SIGSTOP');
    const over = await diary.waitForSilence(active, turn.token);
    turn = await diary.waitForStart(otherServer(active), turn.token);
    console.log(`frozen: over after ${over.to - frozenAt} ms, begins after ${turn.from - frozenAt} ms`);
    await pause(frozenAt + FROZEN_MS - Date.now());
    frozen.kill('SIGCONT');
    await frozen.line(new RegExp(`${active} Server switched to PASSIVE `, 'i'), length);
    active = otherServer(active);
    servers.push(active);
    expect(await pair.waitUntilProtected()).toMatchObject({ active });
  }
  const turns = await diary.runs();
  expect(overlaps(turns)).toEqual([]);
  expect(turns.map(({ server }) => server)).toEqual(servers);
});

/** Executes each step in three ways: unguarded, after checking that it still has the service, and with its token. */
const steps = (home: string, holds: readonly string[]): string => `#!/bin/sh
cd ${home}
export LOCKSTEP_HOME=${home}
write() {
  flock ledger sh -c '
    last=$(tail -n 1 ledger | cut -d " " -f 1)
    [ "\${last:-0}" -le "$LOCKSTEP_TOKEN" ] && echo "$LOCKSTEP_TOKEN $0 $LOCKSTEP_SERVER" >> ledger' "$1"
}
step=$(ls | grep -c '^told-')
write begin
while :; do
  step=$((step + 1))
  until [ -e told-$step ]; do sleep 0.1; done
  echo "$step $LOCKSTEP_SERVER" >> unguarded
  write $step
  ${holds.map((word) => `'${word}'`).join(' ')} && echo "$step $LOCKSTEP_SERVER" >> held
  echo "$step $LOCKSTEP_SERVER" >> asked
done
`;

test('where server and warden are frozen again and again and the program is not, each guarded step is done once', async () => {
  const pair = await freshPair(defaultTiming);
  for (const server of BOTH) {
    const program = join(pair.home, `${server}.sh`);
    const holds = [process.execPath, ...pair.arguments('service holds report --on', server)];
    await writeFile(program, steps(pair.home, holds));
    await chmod(program, 0o755);
    pair.serverSettings[server].push(`services={ report: { command: [${program}] } }`);
  }
  const linesOf = async (file: string): Promise<string[]> =>
    (await readFile(join(pair.home, file), 'utf8').catch(() => '')).split('\n').slice(0, -1);
  const comes = (file: string, line: RegExp): Promise<true> =>
    pair.until(`${String(line)} in ${file}`, async () =>
      (await linesOf(file)).some((one) => line.test(one)) ? true : null,
    );

  let { active } = await pair.startBoth();
  await comes('ledger', new RegExp(`begin ${active}`));
  const done: string[] = [];
  for (let step = 1; step <= ROUNDS; step += 1) {
    const successor = otherServer(active);
    const former = pair.server(active);
    const sleepers = [await former.wardenPid(), former.pid];
    const signal = (name: NodeJS.Signals): void => {
      for (const pid of sleepers) if (pid !== null) process.kill(pid, name);
    };
    onTestFinished(() => {
      // It may have ended by now.
      if (former.process.exitCode === null && former.process.signalCode === null) signal('SIGCONT');
    });
    const frozenAt = Date.now();
    const { length } = former.lines;
    const begun = (await linesOf('ledger')).length;
    signal('SIGSTOP');
    await pair.until('the successor', async () =>
      (await linesOf('ledger')).slice(begun).some((line) => line.endsWith(`begin ${successor}`))
        ? true
        : null,
    );
    await writeFile(join(pair.home, `told-${step}`), '');
    await comes('asked', new RegExp(`^${step} ${successor}`));
    await comes('unguarded', new RegExp(`^${step} ${active}`));
    await pause(frozenAt + FROZEN_MS - Date.now());
    signal('SIGCONT');
    await former.line(/Service report has ended here/, length);
    done.push(`${step} ${successor}`);
    active = successor;
    expect(await pair.waitUntilProtected()).toMatchObject({ active });
  }
  expect((await linesOf('unguarded')).length).toBe(2 * ROUNDS);
  expect(await linesOf('held')).toEqual(done);
  const written = (await linesOf('ledger')).filter((line) => !line.includes('begin'));
  expect(written.map((line) => line.replace(/^\d+ /, ''))).toEqual(done);
});

test('clients are served during a switchover while a service takes eight seconds to end, and it begins elsewhere only after that', async () => {
  let diary!: TestService;
  const pair = await pairWith(async (own) => {
    diary = await TestService.open(own);
    return `command: [${diary.program}, ${diary.file}, "sleep 8"]`;
  });
  let { active } = await pair.startBoth();
  const traffic = await Traffic.start(pair, 100);
  let turn = await diary.waitForStart(active);
  for (let round = 0; round < ROUNDS; round += 1) {
    const { length } = pair.server(active).lines;
    const switchover = pair.run('switchover', active);
    await pair.server(active).line(/Service report is stopping here/, length);
    await traffic.waitForAcks();
    expect((await diary.runs()).at(-1)?.words).not.toContain('end');
    const { code, output } = await switchover;
    expect(code, output).toBe(0);
    active = otherServer(active);
    expect(await pair.waitUntilProtected()).toMatchObject({ active });
    turn = await diary.waitForStart(active, turn.token);
  }
  expect((await pair.run('service stop report --on', active)).code).toBe(0);
  await diary.waitForSilence(active, turn.token);
  const turns = await diary.runs();
  expect(turns).toHaveLength(ROUNDS + 1);
  expect(turns.every(({ words }) => words.has('end'))).toBe(true);
  expect(overlaps(turns)).toEqual([]);
  await traffic.expectNothingLost();
});

test('a service that takes no SIGTERM is killed after stopTimeout, and begins elsewhere then', async () => {
  let diary!: TestService;
  const pair = await pairWith(async (own) => {
    diary = await TestService.open(own);
    return `command: [${diary.program}, ${diary.file}, "sleep 600"]`;
  });
  const { active, passive } = await pair.startBoth();
  const { token } = await diary.waitForStart(active);
  const asked = Date.now();
  const { code, output } = await pair.run('switchover', active);
  expect({ code, output }).toEqual({
    code: 0,
    output: expect.not.stringContaining('could not be ended') as string,
  });
  await diary.waitForStart(passive, token);
  const turns = await diary.runs();
  expect(turns[0]?.words).not.toContain('end');
  expect((turns[0]?.to ?? 0) - asked).toBeGreaterThan(10_000);
  expect(overlaps(turns)).toEqual([]);
});

test.runIf(canHang)(
  'a service that hangs in the kernel counts as stuck: the switchover says so, and it begins elsewhere only when the kernel lets it go',
  async () => {
    const pair = await freshPair(defaultTiming);
    const hung = await hungMount(pair);
    const diary = join(pair.home, 'diary');
    const program = join(pair.home, 'hangs.sh');
    await writeFile(program, `#!/bin/sh\necho "$LOCKSTEP_SERVER" >> ${diary}\ncat ${hung.file}\nsleep 600\n`);
    await chmod(program, 0o755);
    for (const server of BOTH)
      pair.serverSettings[server].push(`services={ report: { command: [${program}] } }`);
    pair.hosts.primary = { ...pair.hosts.primary, command: hung.command };
    const begins = async (): Promise<string[]> =>
      (await readFile(diary, 'utf8').catch(() => '')).split('\n').slice(0, -1);
    expect(await pair.startBoth()).toMatchObject({ active: 'primary' });
    await pair.until('the service', async () => ((await begins()).length > 0 ? true : null));

    const { code, output } = await pair.run('switchover', 'primary');
    console.log(output);
    expect(code).toBe(0);
    expect(output).toContain('not running, because they could not be stopped on the other server: report');
    await pair.waitUntilProtected();
    await pause(FROZEN_MS);
    expect(await begins()).toEqual(['primary']);
    const { output: list } = await pair.run('service list --on', 'secondary');
    console.log(list);
    expect(list).toMatch(/stuck/);

    await hung.end();
    await pair.until('the service on the other server', async () =>
      (await begins()).length > 1 ? true : null,
    );
    expect(await begins()).toEqual(['primary', 'secondary']);
  },
);
