/**
 * A pair starts with whatever `lockstep profiles check` accepts, survives odd messages, and shows no token of a
 * forward on any route or in its log. See also test/features/forwards/io/accepted-profiles.test.ts.
 *
 * @module-tag integration
 */
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import { isFatalIssue } from '../../src/profile/index.ts';
import {
  checked,
  destination,
  isOwn,
  oddForward,
  oddMessage,
  oddQueue,
  profileWith,
  TOKEN,
} from '../support/samples/odd-input.ts';
import { connect, connected } from '../support/clients/mqtt-js.ts';
import type { PairUnderTest } from '../support/processes/pair.ts';
import { freshPair } from '../support/processes/traffic.ts';

const SERVERS = ['primary', 'secondary'] as const;
const PAGES = ['/status', '/pair', '/metrics', '/events', '/forwards', '/declared-queues', '/profile'];
/** A profile may have 1 MiB. */
const SECTION_SIZE_MAX = 400_000;

/** Returns up to 32 of the entries, as many as the check accepts together. */
async function accepted(
  section: string,
  entries: readonly (readonly [string, unknown])[],
  isWanted: (given: unknown) => boolean = () => true,
): Promise<Record<string, unknown>> {
  const kept: (readonly [string, unknown])[] = [];
  const isAccepted = async (some: typeof kept): Promise<boolean> =>
    !(await checked({ [section]: Object.fromEntries(some) })).issues.some(isFatalIssue);
  for (const entry of entries) {
    if (kept.length === 32 || JSON.stringify([...kept, entry]).length > SECTION_SIZE_MAX) continue;
    if (!isWanted(entry[1]) || !(await isAccepted([entry]))) continue;
    // Only client IDs can conflict.
    if (!JSON.stringify(entry).includes('clientId') || (await isAccepted([...kept, entry]))) kept.push(entry);
  }
  return Object.fromEntries(kept);
}

/** Returns the answers of all routes that know something about forwards. */
async function answersOf(pair: PairUnderTest, names: readonly string[]): Promise<unknown[]> {
  const answers: unknown[] = [];
  const changes = names.map((name) => ({ on: 'primary' as const, key: `forwards.${name}.to`, value: 'x' }));
  for (const server of SERVERS) {
    const client = pair.client(server);
    for (const path of PAGES)
      answers.push(await client.proxy({ method: 'GET', path, query: {}, isText: true }, null));
    answers.push(await client.post('/profile', { changes, hashes: {}, isTrial: true }));
    answers.push(await client.post('/profile', { changes, hashes: {} }));
    answers.push(await client.post('/doctor', { isQuick: true }));
    const tries = names.map((name) => client.post('/forwards', { type: 'try', name }));
    answers.push(await Promise.all(tries));
  }
  return answers;
}

for (let seed = 1; seed <= 12; seed += 1)
  test(
    `a pair survives the odd forwards, queues and messages of seed ${seed}`,
    { tags: seed === 4 ? [] : ['long'] },
    async () => {
      const { port, taken } = await destination();
      const sample = <T>(values: fc.Arbitrary<T>, numRuns: number): Promise<T[]> =>
        fc.sample(values, { seed, numRuns });
      const plain = (to: string): unknown => ({ from: 'plant/a/value', to });
      const forwards = await accepted(
        'forwards',
        [
          ['constructor', plain(`http://127.0.0.1:${port}/${TOKEN}`)],
          ['broker', plain(`mqtt://127.0.0.1:${port}`)],
          ...(await sample(oddForward(port), 400)).map((given, n) => [`odd${n}`, given] as const),
        ],
        (given) => isOwn((given as { to: string }).to, port),
      );
      const queues = await accepted('queues', await sample(oddQueue, 60));
      expect(Object.keys(forwards)).toHaveLength(32);

      const pair = await freshPair();
      const directory = join(pair.home, 'profiles');
      for (const server of SERVERS) {
        await mkdir(join(directory, server), { recursive: true });
        await writeFile(join(directory, server, 'peer.yaml'), profileWith({ forwards, queues }, server));
      }
      for (const server of SERVERS) pair.start(server, ['--profile', directory]);
      const { active } = await pair.waitUntilProtected();
      const publisher = connect(pair, { protocolVersion: 5 });
      onTestFinished(() => void publisher.end(true));
      await connected(publisher);
      const ended = Promise.race(SERVERS.map((server) => pair.server(server).ended));
      const work = async (): Promise<unknown> => {
        await pair.until('the queues', async () => {
          const found = await pair.client(active).get('/declared-queues');
          return found.queues.some(({ state }) => state === 'ready') || null;
        });
        for (const { topic, payload } of [
          ...(await sample(oddMessage, 30)),
          { topic: 'plant/a/value', payload: '1' },
        ])
          await publisher.publishAsync(topic, payload, { qos: 1, retain: true }).catch(() => 'refused');
        await pair.until('the messages of the plain forwards', async () => {
          const found = await pair.client(active).get('/forwards');
          const done = found.forwards.filter(
            ({ name, sent, waiting }) => !name.startsWith('odd') && sent > 0 && waiting === 0,
          );
          return done.length === 2 || null;
        });
        return answersOf(pair, Object.keys(forwards));
      };
      const answers = await Promise.race([
        work(),
        ended.then(() => expect.fail(pair.transcript().replaceAll(/^.*LS_PROFILE_.*\n/gm, ''))),
      ]);

      expect(JSON.stringify(answers) + pair.transcript()).not.toContain(TOKEN);
      expect(Math.min(taken.mqtt, taken.http)).toBeGreaterThan(0);
      expect(await pair.state(active)).toBe('ACTIVE');
      expect(pair.transcript()).not.toMatch(/Server is DEAD|LS_ADMIN_FAULT/);
    },
  );
