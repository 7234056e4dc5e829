/**
 * The zip for Windows under Wine: the trial, the commands and the witness's service. Source: docs/setup/windows.md.
 *
 * @module-tag long
 */
import { once } from 'node:events';
import {
  appendFileSync,
  cpSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { OFFICIAL_VERSIONS, whyNoOfficialNode } from '../../scripts/package/official-node.ts';
import { run } from '../../scripts/package/run.ts';
import { makeNpmPackage } from '../../scripts/package/tree.ts';
import { makeWindowsZip } from '../../scripts/package/windows/zip.ts';
import { isRoot } from '../../scripts/test/requirements.ts';
import type { ServerName } from '../../src/base/index.ts';
import { freePort } from '../support/free-ports.ts';
import { createSwitch, machine } from '../support/machines/network-namespace.ts';
import { Backchannel } from '../support/machines/network.ts';
import { nssWrapper } from '../support/machines/tools.ts';
import { TIMING_MS, type PairUnderTest } from '../support/processes/pair.ts';
import { freshPair } from '../support/processes/traffic.ts';
import { UserEnvironment } from '../support/processes/user-environment.ts';
import { witnessSettings } from '../support/processes/witness-process.ts';
import { WitnessedPair } from '../support/processes/witnessed-pair.ts';
import { scratchDirectory } from '../support/scratch-directory.ts';
import { Wine } from '../support/wine/wine.ts';
import { WitnessService } from '../support/wine/witness-service.ts';
import { LossyRelay } from '../system/forwarding/lossy-relay.ts';

const whyNot = process.arch === 'x64' ? whyNoOfficialNode('windows') : 'Wine needs x64';
const mayRun = whyNot === null;
if (!mayRun) console.warn(`The zip for Windows is not tested, because ${whyNot}`);

/** Wine starts a process many times more slowly than Linux does. */
const LONG_TIMEOUTS = Object.entries(TIMING_MS).flatMap(([key, ms]) => ['--set', `timing.${key}=${3 * ms}`]);

let wine: Wine;

beforeAll(async () => {
  const work = mkdtempSync(join(tmpdir(), 'lockstep-wine-'));
  wine = await Wine.install(join(work, 'prefix'), makeWindowsZip(makeNpmPackage(work), work, work));
  return () => rmSync(work, { recursive: true });
}, 1_200_000);

describe.runIf(mayRun)('the zip', () => {
  test('has only programs for Windows, which need no library that Windows lacks', async () => {
    const files = readdirSync(wine.path('.'), { recursive: true, encoding: 'utf8' });
    const programs = files.filter((file) => /\.(exe|node|dll|bare)$/.test(file));
    const headers = run('x86_64-w64-mingw32-objdump', ['-p', ...programs], { directory: wine.path('.') });
    expect(headers.match(/(?<=file format ).+/g)).toEqual(Array(6).fill('pei-x86-64'));
    // Wine also has the runtime of Visual C++, so a start under Wine does not show this.
    const libraries = new Set(headers.toLowerCase().match(/(?<=dll name: )[\w-]+/g));
    expect([...libraries].sort().join(' ')).toBe(
      'advapi32 api-ms-win-core-synch-l1-2-0 crypt32 dbghelp iphlpapi kernel32 msvcrt ntdll ole32 shell32 shlwapi user32 userenv winmm ws2_32',
    );
    // Explorer unpacks only paths of up to 260 characters.
    expect(files.filter((file) => file.length > 130)).toEqual([]);
    await wine.boot();
    const versions = await wine.cmd('node -p "JSON.stringify(process.versions)"');
    expect(JSON.parse(versions.replace('0: ', ''))).toMatchObject(OFFICIAL_VERSIONS);
  });

  test.runIf(isRoot)(
    'server.bat carries MQTT and AMQP messages through ten kills, and its flushes reach the kernel',
    async () => {
      const network = await machine(3_600);
      network.run('ip', 'link', 'set', 'lo', 'up');
      await wine.boot(network.inside);
      const trace = wine.path('C:\\trace');
      const strace = [
        'strace',
        '-f',
        '--seccomp-bpf',
        '-y',
        '-e',
        'fsync,fdatasync',
        '-e',
        'signal=none',
        '-o',
        trace,
      ];

      const output = await wine.cmd(`scripts\\test.bat ${LONG_TIMEOUTS.join(' ')}`, strace);

      console.log(output);
      expect(output).toMatch(
        /^0: .*a reader has .*kill 10 of 10.*MQTT.*AMQP.*removal of the service.*passed/s,
      );
      const flushes = (files: string): number =>
        readFileSync(trace, 'utf8').match(new RegExp(files, 'g'))?.length ?? 0;
      for (const name of ['primary', 'secondary']) {
        const counted = Number(new RegExp(`${name}: (\\d+) flushes`).exec(output)?.[1]);
        expect(flushes(`/${name}/store/.*/journal/`), name).toBeGreaterThanOrEqual(counted);
        for (const file of ['data.mdb', 'identity.json', 'journal>'])
          expect(flushes(`/${name}/store/(?!rehearsal).*${file}`), `${name} ${file}`).toBeGreaterThan(0);
      }
      expect(flushes('/share/lock.lck')).toBeGreaterThan(10);
    },
  );

  test('in a checkout, the batch files use the Node on the PATH, and say what is missing', async () => {
    await wine.boot();
    const copy = (...names: string[]): void =>
      names.forEach((name) =>
        cpSync(wine.path(name), wine.path(`C:\\clone (é)!\\${name}`), { recursive: true }),
      );
    copy('scripts\\server.bat', 'bin\\lockstep.cmd');
    const commands = ['"C:\\clone (é)!\\scripts\\server.bat"', '"C:\\clone (é)!\\bin\\lockstep.cmd" server'];
    for (const command of commands) {
      expect(await wine.cmd(`set "PATH=C:\\windows" & ${command}`)).toMatch(/^1: .*no node on the PATH/);
      expect(await wine.cmd(command)).toMatch(/^1: .*not built/);
    }
    copy('dist', 'node_modules', 'package.json');
    for (const command of commands)
      expect(await wine.cmd(`${command} primary "a (é) b"`)).toMatch(
        /^2: error: unknown argument "a \(é\) b"/,
      );
  });

  test.runIf(isRoot)(
    'as in the manual, it is the witness of two Linux machines, and administers them',
    async () => {
      const [windows, first, second] = [await machine(3_600), await machine(3_600), await machine(3_600)];
      createSwitch(windows, first, second);
      first.run('ip', 'address', 'add', '10.77.0.2/24', 'dev', 'eth0');
      second.run('ip', 'address', 'add', '10.77.0.3/24', 'dev', 'eth0');
      const primary = new UserEnvironment(await scratchDirectory('primary'), first.inside);
      const secondary = new UserEnvironment(await scratchDirectory('secondary'), second.inside);
      await primary.init(
        ...'--name plant-a --primary 10.77.0.2 --secondary 10.77.0.3 --witness 10.77.0.1 --tls yes'.split(
          ' ',
        ),
      );
      await secondary.init('--from', join(primary.directory, 'for-secondary.yaml'));
      for (const file of ['primary/peer.yaml', 'secondary/peer.yaml', 'ca.crt', 'for-witness.yaml'])
        cpSync(join(primary.directory, file), wine.path(`C:\\usine é\\${file}`));
      writeFileSync(wine.path('password'), '\uFEFFa pässword: long\r\n');
      primary.serve('primary', ...LONG_TIMEOUTS);
      secondary.serve('secondary', ...LONG_TIMEOUTS);
      await wine.boot(windows.inside);
      onTestFinished(async () => void (await wine.cmd('lockstep witness uninstall')));

      const profile = '--profile "C:\\usine é"';
      const login = '--user ann --password-file password';
      for (const [line, expected] of [
        ['witness install', 'port 8303'],
        ['witness add "C:\\usine é\\for-witness.yaml"', 'Added'],
        [`wait protected --for 5m ${profile}`, ''],
        ['witness', 'plant-a .* both in sync'],
        [`status ${profile}`, 'protected +protected'],
        [`user add ann --password-stdin ${profile} <password`, 'ann'],
        [`operator add ann --role decide --password-stdin ${profile} <password`, 'ann'],
        [`queue create orders ${profile}`, 'orders'],
        [`pub --text $"queue/orders" "trois pompes (é)" ${login} ${profile}`, ''],
        [`backup --output "C:\\sauvegarde é" ${profile}`, 'sauvegarde é'],
        [`switchover ${profile}`, ''],
        ['witness', 'epoch 2'],
        [
          `queue browse orders --servers "10.77.0.2,10.77.0.3" --ca-file "C:\\usine é\\ca.crt" ${login}`,
          'trois pompes \\(é\\)',
        ],
      ] as const)
        expect(await wine.cmd(`lockstep ${line}`), line).toMatch(new RegExp(`^0: .*${expected}`, 's'));
    },
  );
});

describe.runIf(mayRun)('the witness service', () => {
  async function uninstalled(host?: string): Promise<{ pair: PairUnderTest; witness: WitnessService }> {
    await wine.boot();
    const port = await freePort();
    const pair = await freshPair(witnessSettings(port, host));
    return { pair, witness: new WitnessService(wine, pair, port) };
  }

  /** Both servers have the same name for the witness, but each finds a relay of its own there. */
  function lineToWitness(pair: PairUnderTest, name: ServerName, port: number): Promise<LossyRelay> {
    const [address, hosts] = [
      name === 'primary' ? '127.0.0.2' : '127.0.0.3',
      join(pair.home, `${name}.hosts`),
    ];
    writeFileSync(hosts, `${address} witness.localhost\n`);
    pair.hosts[name] = {
      ...pair.hosts[name],
      environment: { LD_PRELOAD: nssWrapper(), NSS_WRAPPER_HOSTS: hosts },
    };
    return LossyRelay.to(port, address);
  }

  test('arbitrates for two Linux servers through kills, freezes and partitions', async () => {
    const { pair, witness } = await uninstalled('witness.localhost');
    const backchannel = await Backchannel.between(pair);
    onTestFinished(() => backchannel.close());
    const lines = {
      primary: await lineToWitness(pair, 'primary', witness.port),
      secondary: await lineToWitness(pair, 'secondary', witness.port),
    };
    const site = await WitnessedPair.startWith(pair, witness, 20);

    for (let round = 0; round < 2; round += 1) {
      await site.failOver();
      process.kill(witness.pid, 'SIGKILL');
      await site.waitUntilProtected();
    }

    const frozen = pair.server(site.active);
    frozen.kill('SIGSTOP');
    await pair.waitForState(site.passive, 'STANDALONE');
    site.isWaking = true;
    frozen.kill('SIGCONT');
    await site.waitUntilProtected();

    const expectSameStates = site.watchStates();
    const from = pair.server(site.active).lines.length;
    process.kill(witness.pid, 'SIGSTOP');
    await pair.server(site.active).line(/LS_PAIR_LOCK_LOST/, from);
    await site.traffic.waitForAcks(20);
    process.kill(witness.pid, 'SIGCONT');
    await site.waitUntilProtected();
    expectSameStates();

    // Both reach the witness, which lets only one of them continue.
    const states = async (): Promise<unknown[]> =>
      [await pair.state('primary'), await pair.state('secondary')].sort();
    backchannel.cut('primary', 'secondary');
    await expect.poll(states).toEqual(['STANDALONE', 'WAITING']);
    await site.traffic.waitForAcks(20);
    backchannel.heal();
    await site.waitUntilProtected();

    // The active server reaches only its clients. Until it notices, it reports its old state, and acknowledges nothing.
    const { active, passive } = site;
    site.isWaking = true;
    lines[active].cut();
    backchannel.cut('primary', 'secondary');
    await pair.waitForState(passive, 'STANDALONE');
    await pair.waitForState(active, 'WAITING');
    await site.traffic.waitForAcks(20);
    lines[active].heal();
    backchannel.heal();
    await site.waitUntilProtected();

    await site.expectNothingLost();
  });

  test('survives 20 stops and starts, and a restart of its machine, while the pair stays in service', async () => {
    const { pair, witness } = await uninstalled();
    const site = await WitnessedPair.startWith(pair, witness, 20);
    const expectSameStates = site.watchStates();
    for (let round = 0; round < 20; round += 1) {
      await witness.end();
      await witness.start();
      await witness.waitForRecord(site.active);
    }
    expect(witness.log.match(/Stopping: .*\s+.*ended with exit code 0/g), witness.log).toHaveLength(20);
    await wine.restart();
    await site.waitUntilProtected();
    expectSameStates();
    await site.failOver();
    await site.expectNothingLost();
  });

  test('is installed once, with its own account, and its removal keeps the pairs', async () => {
    const { witness } = await uninstalled();
    const directory = '--directory "C:\\témoin (1) ж"';
    const other = createServer().listen(witness.port, '127.0.0.1');
    await once(other, 'listening');
    expect(await witness.install(directory)).toMatch(/^4: .*LS_WITNESS_PORT/);
    other.close();
    expect(await witness.install('--directory C:\\wine')).toMatch(/^5: .*contains other files/);
    expect(await wine.cmd('lockstep witness uninstall')).toMatch(/^0: .*not installed/);

    const steps = await witness.install(directory);
    expect(steps).toMatch(new RegExp(`^0: .*netsh .*localport=${witness.port}`, 's'));
    await witness.addPair(/\S+ witness add .*/.exec(steps)?.[0] ?? '');
    expect(await witness.install()).toMatch(/^5: .*exists already/);
    expect(await wine.cmd('reg query HKLM\\System\\CurrentControlSet\\Services\\lockstep-witness')).toMatch(
      /ImagePath .* "C:\\Program Files\\[^"]+\.exe" .*ObjectName .* NT SERVICE\\lockstep-witness/s,
    );

    expect(await wine.cmd('lockstep witness uninstall')).toMatch(/^0: Removed/);
    await witness.waitUntilGone();
    expect(existsSync(wine.path('C:\\Program Files\\Lockstep Witness Service'))).toBe(false);
    expect(await wine.cmd(`lockstep witness ${directory}`)).toMatch(/^6: witnessed .*witness install/s);
    expect(await witness.install(directory)).toMatch(/^0: /);
    await witness.waitUntilResponding();
  });

  test('rotates its log, leaves no frozen witness behind, and stops after a wrong setting', async () => {
    const { witness } = await uninstalled();
    await witness.startEmpty();
    appendFileSync(witness.logFile, Buffer.alloc(10 * 2 ** 20));
    process.kill(witness.pid, 'SIGSTOP');
    await witness.end();
    expect(witness.log).toMatch(/^.*the service kills it/);
    expect(statSync(`${witness.logFile}.1`).size).toBeGreaterThan(10 * 2 ** 20);
    expect(await wine.cmd('lockstep witness')).toMatch(/^6: .*net start lockstep-witness/s);

    await witness.start();
    process.kill(witness.pid, 'SIGSTOP');
    await wine.cmd('taskkill /f /im lockstep-service.exe');
    await witness.waitUntilGone();

    await wine.restart(() => {
      const registry = wine.path('C:\\..\\system.reg');
      writeFileSync(
        registry,
        readFileSync(registry, 'utf8').replace(`--port=${witness.port}`, '--port=none'),
      );
    });
    await expect.poll(() => witness.log).toContain('a setting is wrong');
    await witness.waitUntilGone();
    expect(witness.log.match(/Use a port from/g)).toHaveLength(1);
  });
});
