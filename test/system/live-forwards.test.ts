/**
 * `lockstep apply` changes the forwards, the limits of `mqtt` and the log level of a pair that started without a
 * forward, while a client publishes. Source: docs/features/forwards.md, docs/reference/limits.md.
 *
 * @module-tag long
 */
import { cp, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { parseDocument } from 'yaml';
import { otherServer, SERVERS, type ServerName } from '../../src/base/index.ts';
import { connect, connected } from '../support/clients/mqtt-js.ts';
import { freshPair, Traffic } from '../support/processes/traffic.ts';
import { RemoteMosquitto, RemoteSubscriber } from '../support/servers/remote-mosquitto.ts';
import { HttpReceiver } from './forwarding/http-receiver.ts';

test('forwards and limits change while a client publishes, and the standby takes over with them', async () => {
  const [pair, far, service] = [
    await freshPair(),
    await RemoteMosquitto.create(),
    await HttpReceiver.start(),
  ];
  const profiles = join(pair.home, 'profiles');
  await cp(fileURLToPath(new URL('../../profiles/haprofile1', import.meta.url)), profiles, {
    recursive: true,
  });
  const edit = async (server: ServerName, values: Record<string, unknown>): Promise<void> => {
    const file = join(profiles, server, 'peer.yaml');
    const profile = parseDocument(await readFile(file, 'utf8'));
    for (const [key, value] of Object.entries(values)) profile.setIn(key.split('.'), value);
    await writeFile(file, profile.toString({ aliasDuplicateObjects: false }));
  };
  const apply = async (server: ServerName, values: Record<string, unknown> = {}): Promise<void> => {
    await edit(server, values);
    const { code, output } = await pair.run('apply', server, ['--profile', profiles, '--yes']);
    expect(code, output).toBe(0);
    expect(output).not.toContain('restart');
  };
  const grows = (what: string, list: readonly unknown[]): Promise<true> => {
    const goal = list.length + 20;
    return pair.until(what, async () => (list.length >= goal ? true : null));
  };
  const statesOn = async (server: ServerName): Promise<string[]> =>
    (await pair.status(server))?.forwards?.map(({ name, state }) => `${name} ${state}`) ?? [];

  far.start();
  for (const server of SERVERS) pair.start(server, ['--profile', profiles]);
  const { active } = await pair.waitUntilProtected();
  const standby = otherServer(active);
  const there = new RemoteSubscriber(far.port, 'orders/#');
  await there.ready;
  const traffic = await Traffic.start(pair, 100);
  let closed = 0;
  traffic.publishers[0]?.client.on('close', () => (closed += 1));

  // Only the standby's file has the forward.
  await edit(standby, { forwards: { site: { from: 'orders/#', to: service.address } } });
  const tried = await Promise.all(
    [standby, active].map((server) => pair.client(server).post('/forwards', { type: 'try', name: 'site' })),
  );
  expect(tried).toMatchObject([
    { trouble: null, isApplied: false },
    { trouble: { why: 'there is no forward site' } },
  ]);
  const site = { from: 'orders/#', to: service.address };
  await apply(standby, { forwards: { site: { ...site, enabled: false } } });
  expect([await statesOn(active), service.taken]).toEqual([[], []]);
  await apply(standby, { forwards: { site } });
  await grows('messages at the service', service.taken);
  expect([await statesOn(active), await statesOn(standby)]).toEqual([['site runs'], ['site stands by']]);

  // Another kind of destination, and other limits.
  await apply(active, {
    forwards: { site: { from: 'orders/#', to: far.address, mqtt: { qos: 2 } } },
    'mqtt.packetSizeMax': '2 MiB',
    'mqtt.connectionsMax': 3,
  });
  await grows('messages at the broker', there.received);
  const third = connect(pair, { protocolVersion: 5 });
  onTestFinished(() => third.endAsync(true));
  const announced = new Promise((resolve) => third.once('connect', ({ properties }) => resolve(properties)));
  await connected(third);
  expect(await announced).toMatchObject({ maximumPacketSize: 2 * 1024 ** 2 });
  const fourth = connect(pair);
  fourth.on('error', () => undefined);
  await pair.server(active).line(/LS_CONNECTIONS_MAX/);
  await Promise.all([fourth.endAsync(true), third.endAsync(true)]);

  await apply(standby, { 'log.level': 'debug' });
  expect(closed).toBe(0);
  pair.server(active).kill('SIGKILL');
  await pair.waitForState(standby, 'STANDALONE');
  await pair.server(standby).line(/DEBUG/);
  await grows('messages from the other server', there.received);
  await traffic.expectNothingLost();
  const last = Math.max(...(traffic.publishers[0]?.acked.keys() ?? []));
  await pair.until('the last message', async () =>
    there.received.at(-1)?.endsWith(`:${last}`) ? true : null,
  );
  // The publisher repeats messages after the failover, but each came once before it.
  const numbers = [...service.taken, ...there.received].map((text) => Number(text.split(':').at(-1)));
  const early = numbers.slice(0, service.taken.length + 20);
  expect(early).toEqual(early.map((_, n) => (early[0] ?? 0) + n));
  const acked = [...(traffic.publishers[0]?.acked.keys() ?? [])].filter(
    (number) => number >= (early[0] ?? 0),
  );
  expect(acked.filter((number) => !numbers.includes(number))).toEqual([]);

  pair.start(active, ['--profile', profiles]);
  await pair.waitUntilProtected();
  await apply(standby, { forwards: {} });
  expect(await statesOn(standby)).toEqual(['site leftOver']);
  await pair.client(standby).post('/forward-queue', { type: 'end', name: 'site' });
  expect(await statesOn(standby)).toEqual([]);
});
