/** Opens and reads archived stores. */
import { execFileSync } from 'node:child_process';
import { mkdtemp, readdir, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { MqttClient } from 'mqtt';
import { expect, onTestFinished } from 'vitest';
import { unequalStores } from '../../../scripts/chaos/checkers/equal-stores.ts';
import { quiet } from '../../../scripts/chaos/round.ts';
import { readStore, type StoreContents } from '../../../scripts/chaos/stores.ts';
import { otherServer, SERVERS, type ServerName } from '../../../src/base/index.ts';
import type { Broker } from '../../../src/core/broker/index.ts';
import { CURRENT_FORMATS, type StoreFormats } from '../../../src/core/pair/index.ts';
import type { PairUnderTest } from '../../support/processes/pair.ts';
import { freshPair } from '../../support/processes/traffic.ts';
import { archiveOf } from './archives.ts';
import { formatsOf, messages, SETTINGS } from './contents.ts';

function unpack(archive: string, home: string): void {
  execFileSync('tar', ['-C', home, '-xzf', join(import.meta.dirname, `${archiveOf(archive).name}.tar.gz`)]);
}

/** A pair that has not been started. `archive`: a name or a release in archives.ts. */
export async function pairOfStores(archive: string, sets: readonly string[] = []): Promise<PairUnderTest> {
  const pair = await freshPair([...SETTINGS, ...sets]);
  unpack(archive, pair.home);
  return pair;
}

/** Reads the killed server's store. It takes a copy, because opening a state migrates its files. */
export async function readKilledStore(
  archive: string,
  inspect?: (broker: Broker) => void,
): Promise<StoreContents> {
  const home = await mkdtemp(join(tmpdir(), 'lockstep-archive-'));
  onTestFinished(() => rm(home, { recursive: true }));
  unpack(archive, home);
  return readStore(join(home, 'haprofile1/primary/store'), inspect);
}

/** Starts this server alone and forces it to be active. Then the other one joins. */
export async function startByForce(
  pair: PairUnderTest,
  name: ServerName,
  flags = ['--end-quarantine'],
): Promise<void> {
  const other = otherServer(name);
  await pair.start(name).line(/does not serve/);
  const forced = await pair.run('force-active', name, ['--why', 'a test', ...flags], `${other} is off\n`);
  expect(forced, forced.output).toMatchObject({ code: 0 });
  pair.start(other);
  expect(await pair.waitUntilProtected()).toMatchObject({ active: name });
}

/** Restores a backup to the primary, and starts the pair with it. No server may run. */
export async function startRestored(pair: PairUnderTest, file: string): Promise<void> {
  expect(await pair.run('restore', 'primary', [file, '--replace'])).toMatchObject({ code: 0 });
  await startByForce(pair, 'primary');
}

/** Waits until both stores use these formats. */
export async function expectFormats(
  pair: PairUnderTest,
  formats: StoreFormats = CURRENT_FORMATS,
): Promise<void> {
  await expect
    .poll(() => Promise.all(SERVERS.map((name) => formatsOf(pair, name))))
    .toEqual([formats, formats]);
}

/** Kills both servers when they have the same entries, and compares their journals and states. `inspect` gets each state. */
export async function expectEqualStores(
  pair: PairUnderTest,
  inspect?: (broker: Broker) => void,
): Promise<void> {
  await quiet({ pair });
  // Both at once, so that neither takes over.
  for (const name of SERVERS) pair.server(name).kill('SIGKILL');
  await pair.end();
  const primary = await readStore(pair.storePath('primary'), inspect);
  expect(unequalStores(primary, await readStore(pair.storePath('secondary'), inspect))).toEqual([]);
}

/** Subscribes and returns the payloads of the first `count` messages. */
export async function readFrom(reader: MqttClient, address: string, count: number): Promise<string[]> {
  const got = messages(reader, count);
  await reader.subscribeAsync(address, { qos: 1 });
  return (await got).map(({ payload }) => String(payload));
}

/** Names and contents, except for the lock that every server takes. */
export async function everythingIn(path: string): Promise<Record<string, string>> {
  const names = await readdir(path, { recursive: true, withFileTypes: true });
  const files = names.filter((name) => name.isFile() && !name.name.includes('lock'));
  const read = files.map(async ({ parentPath, name }): Promise<[string, string]> => {
    const file = join(parentPath, name);
    return [file, (await readFile(file)).toString('base64')];
  });
  return Object.fromEntries(await Promise.all(read));
}
