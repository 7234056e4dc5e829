/** Opens and reads the stores that a release has left. */
import { execFileSync } from 'node:child_process';
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { MqttClient } from 'mqtt';
import type { PairUnderTest } from '../../support/processes/pair.ts';
import { freshPair } from '../../support/processes/traffic.ts';
import { messages, SETTINGS } from './contents.ts';

/**
 * A pair with the stores of that release's servers. One server was killed. The other one took over and was
 * then stopped.
 */
export async function pairOfStores(release: string, sets: readonly string[] = []): Promise<PairUnderTest> {
  const pair = await freshPair([...SETTINGS, ...sets]);
  execFileSync('tar', ['-C', pair.home, '-xzf', join(import.meta.dirname, `${release}.tar.gz`)]);
  return pair;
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
