/**
 * Additional listeners in a profile, with names chosen by the operator, and what must match the other server.
 */
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { enabledListeners } from '../../src/io/net/index.ts';
import { loadProfile, pairIssues, InvalidProfileError, type Profile } from '../../src/profile/index.ts';
import { inFlightBytesOf } from '../../src/server/adapters.ts';
import { scratchDirectory } from '../support/scratch-directory.ts';

type Server = 'primary' | 'secondary';

const profile = (server: Server, more: string): string => `server: ${server}
pair: { name: test, secret: not-for-anybody-else }
peer: { host: 127.0.0.1 }
lock: { file: share/lock.lck }
gateway: { host: 127.0.0.1 }
store: { path: store-${server} }
listeners:
  mqtt: { host: 10.0.0.1 }
  more: ${more}
`;

async function written(
  primary: string,
  secondary = primary,
): Promise<{ home: string; fileOf: (server: Server) => string }> {
  const home = await scratchDirectory('listeners');
  await mkdir(join(home, 'share'));
  const fileOf = (server: Server): string => join(home, `${server}.yaml`);
  await writeFile(fileOf('primary'), profile('primary', primary));
  await writeFile(fileOf('secondary'), profile('secondary', secondary));
  return { home, fileOf };
}

async function load(more: string): Promise<Profile> {
  const { home, fileOf } = await written(more);
  return loadProfile({ file: fileOf('primary'), server: 'primary', home, sets: [], purpose: 'look' });
}

async function faults(more: string): Promise<string[]> {
  const error: unknown = await load(more).catch((reason: unknown) => reason);
  if (!(error instanceof InvalidProfileError)) throw new Error('not refused');
  return error.issues.map(({ text }) => text);
}

async function misfits(primary: string, secondary: string): Promise<string[]> {
  const { home, fileOf } = await written(primary, secondary);
  return (await pairIssues(fileOf, { home, purpose: 'look' })).map(({ text }) =>
    text.replace(/, \S+yaml.*/, ''),
  );
}

test('the same port on another address is another listener, with its defaults', async () => {
  const { listeners } = await load('{ office: { host: 10.1.0.1, port: 1883, topicPrefix: office/ } }');
  expect(listeners.more).toEqual({
    office: expect.objectContaining({
      host: '10.1.0.1',
      kind: 'mqtt',
      enabled: true,
      topicPrefix: 'office/',
      failover: '',
    }) as object,
  });
});

test.each([
  [
    '{ office: { host: 0.0.0.0, port: 1883 } }',
    'listeners.more.office.port: found 1883, expected a different port, because listeners.mqtt.port uses this one',
  ],
  ['{ office: { host: 10.1.0.1 } }', 'listeners.more.office.port: missing'],
  [
    '{ office: { port: 1884, topicPrefix: office } }',
    'listeners.more.office.topicPrefix: found "office", expected a topic that ends with /',
  ],
  ['{ office: { port: 1884, topicPrefix: $SYS/ } }', 'listeners.more.office.topicPrefix'],
  [
    '{ office: { port: 1884, failover: 10.1.0.2 } }',
    'listeners.more.office.failover: found "10.1.0.2", expected host:port',
  ],
  ['{ office: { port: 1884, kind: ws, path: mqtt } }', 'listeners.more.office.path'],
  ['{ office: { port: 1884, kind: mqtts, certificateFile: a.crt } }', 'listeners.more.office.keyFile'],
  ['{ office: { port: 1884, hosts: 10.1.0.1 } }', 'unknown'],
])('%s is refused', async (more, why) => {
  expect(await faults(more)).toEqual([expect.stringContaining(why)]);
});

test('both servers have the same names, kinds and prefixes; addresses and ports are their own', async () => {
  const office = (more: string): string => `{ office: { host: 10.1.0.1, ${more} } }`;
  expect(await misfits(office('port: 1883'), office('port: 1993'))).toEqual([]);
  const [one, other] = [office('port: 1883, topicPrefix: a/'), office('port: 1883, topicPrefix: b/')];
  expect(await misfits(one, other)).toEqual([
    expect.stringMatching(
      /^listeners\.more: found "office \(topicPrefix a\/\)", expected "office \(topicPrefix b\/\)"/,
    ),
  ]);
  expect(await misfits(office('port: 1883'), '{}')).toEqual([
    expect.stringMatching(/^listeners\.more: found "office", expected "none"/),
  ]);
});

test('AMQP is off by default, and with it the disk reserve has space for the largest transaction', async () => {
  const [without, withAmqp] = [await load('{}'), await load('{ jms: { kind: amqp, port: 5672 } }')];
  expect(enabledListeners(without.listeners).map(({ name }) => name)).toEqual(['mqtt']);
  const { mqtt, amqp } = withAmqp;
  expect([without, withAmqp].map(inFlightBytesOf)).toEqual([
    mqtt.pendingSizeMax + mqtt.packetSizeMax,
    2 * mqtt.pendingSizeMax + amqp.transactionSizeMax,
  ]);
});
