/**
 * The examples in docs/features/forwards.md. They are valid, and those for clouds follow the rules of these
 * services: a mock of each, based on its manual, closes the connection or stays silent as the service does.
 *
 * @module-tag slow
 */
import { readFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { Forward } from '../../../../src/features/forwards/options.ts';
import { REASON, type Connect, type Publish } from '../../../../src/core/mqtt/index.ts';
import { credentialsFor } from '../../../../src/features/forwards/io/credentials.ts';
import { loadProfile, projectDirectory } from '../../../../src/profile/index.ts';
import { SimClock } from '../../../../src/verify/simulator/time/sim-clock.ts';
import { scratchDirectory } from '../../../support/scratch-directory.ts';
import { SimRemoteBroker } from '../../../../src/verify/simulator/forwards/sim-remote-broker.ts';
import { MemoryPair } from './memory-pair.ts';

const HEAD = `server: primary
pair: { name: test, secret: not-for-anybody-else }
peer: { host: 127.0.0.1 }
lock: { file: share/lock.lck }
gateway: { host: 127.0.0.1 }
store: { path: store }
`;

/** Each block that starts with `forwards:`, without its indentation. */
const examples = [
  ...['forwards.md', 'queue-forwards.md']
    .map((page) => readFileSync(join(projectDirectory, 'docs/features', page), 'utf8'))
    .join('')
    .matchAll(/^( +)forwards:\n(?:\1 .*\n)+/gm),
].map(([text, indent = '']) => text.replaceAll(new RegExp(`^${indent}`, 'gm'), ''));

async function forwardsIn(example: string): Promise<Readonly<Record<string, Forward>>> {
  const home = await scratchDirectory('manual');
  const file = join(home, 'peer.yaml');
  await writeFile(file, HEAD + example);
  return (await loadProfile({ file, server: 'primary', home, sets: [], purpose: 'look' })).forwards;
}

test('every example of the manual is valid', async () => {
  expect(examples.length).toBeGreaterThan(7);
  for (const example of examples) expect(Object.keys(await forwardsIn(example))).toHaveLength(1);
});

type Rules = Readonly<{
  /** Returns true if the service accepts the client. */
  accepts: (connect: Connect) => boolean;
  payloadMax: number;
  perSecondMax: number;
  /** What it does with messages that it does not accept. */
  otherwise: 'close' | 'silence';
  topic: RegExp;
}>;

const KIB = 1024;
const TOPIC = /^[^/]*(\/[^/]*){0,7}$/;
const RULES: Readonly<Record<string, Rules>> = {
  aws: {
    accepts: ({ clientId, keepAliveSeconds }) => clientId === 'plant-a' && keepAliveSeconds <= 1200,
    ...{ payloadMax: 128 * KIB, perSecondMax: 100, otherwise: 'silence', topic: TOPIC },
  },
  grid: {
    accepts: ({ clientId, userName }) => clientId === 'plant-a' && userName === 'plant-a',
    ...{ payloadMax: 512 * KIB, perSecondMax: 100, otherwise: 'close', topic: /^([^/]*\/){0,14}[^/]*$/ },
  },
  hub: {
    accepts: ({ level, clientId, userName, password, will, keepAliveSeconds }) =>
      level === 4 &&
      clientId === 'plant-a' &&
      userName?.startsWith('site7.azure-devices.net/plant-a/?api-version=') === true &&
      /^SharedAccessSignature sr=site7\.azure-devices\.net%2Fdevices%2Fplant-a&/.test(String(password)) &&
      will === null &&
      keepAliveSeconds <= 1177,
    ...{ payloadMax: 256 * KIB, perSecondMax: Infinity, otherwise: 'close' },
    topic: /^devices\/plant-a\/messages\/events\/machine=[^/]*$/,
  },
};

test.each(Object.entries(RULES))(
  '%s takes everything that it allows, and never closes the connection',
  async (name, rules) => {
    const home = await scratchDirectory('clouds');
    await writeFile(join(home, 'key'), Buffer.from('a key of the device').toString('base64'));
    const example = examples.find((text) => text.includes(`\n  ${name}:`)) ?? '';
    const forward = (await forwardsIn(example))[name];
    if (forward === undefined) throw new Error(`no example ${name}`);
    const clock = new SimClock();
    const far = new SimRemoteBroker(clock);
    const times: number[] = [];
    far.onPublish = ({ qos, topic, payload }: Publish) => {
      times.push(clock.now());
      const recent = times.filter((at) => clock.now() - at < 1_000).length;
      const isAllowed = qos === 1 && payload.length <= rules.payloadMax && rules.topic.test(topic);
      return isAllowed && recent <= rules.perSecondMax ? REASON.success : rules.otherwise;
    };
    const pair = await MemoryPair.begin({
      clock,
      dial: far.dial,
      // By the real clock, a token would have expired in the simulated one.
      forwarding: { credentials: (target) => credentialsFor(target, clock.wall()) },
      forwards: { far: { ...forward, passwordFile: forward.passwordFile === '' ? '' : join(home, 'key') } },
    });
    // Files are read in real time. The first connection only makes the service forget earlier sessions.
    const isConnected = async (): Promise<boolean> => {
      await clock.run(100);
      return far.connects.length === 2 && pair.forwards.running.get('far')?.health.isRunning === true;
    };
    await expect.poll(isConnected).toBe(true);
    const connections = far.connects.length;
    expect(far.connects.every(rules.accepts)).toBe(true);
    for (let n = 0; n < 1_000; n += 1) pair.publish(`plant/${n}/value`, String(n));
    pair.publish('plant/1/value', 'x'.repeat(600 * KIB));
    if (name !== 'hub') pair.publish(`plant${'/x'.repeat(name === 'aws' ? 8 : 15)}`, 'deep');
    pair.publish('plant/last/value', 'last');
    await clock.run(60_000);
    expect(far.published.map((line) => line.split('=').at(-1))).toEqual(
      [...Array(1_000).keys(), 'last'].map(String),
    );
    expect(far.connects).toHaveLength(connections);
    expect(pair.aside()).toHaveLength(name === 'hub' ? 1 : 2);
    expect(pair.waiting()).toBe(0);
  },
);
