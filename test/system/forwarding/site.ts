/**
 * A pair that forwards the same messages to a Mosquitto with QoS 1 and with QoS 2, to a PostgreSQL and to an HTTP
 * service. Commands come back from the Mosquitto. Several scenarios can use one site, one after the other.
 */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect } from 'vitest';
import type { ServerName } from '../../../src/base/index.ts';
import { startDatabase, type Database } from '../../support/servers/database.ts';
import { checkDelivery, type Publisher } from '../../support/clients/mqtt-js.ts';
import { RemoteMosquitto, RemoteSubscriber } from '../../support/servers/remote-mosquitto.ts';
import type { PairUnderTest } from '../../support/processes/pair.ts';
import { nssWrapper } from '../../support/machines/tools.ts';
import { freshPair } from '../../support/processes/traffic.ts';
import { LossyRelay } from './lossy-relay.ts';
import { HttpReceiver } from './http-receiver.ts';
import {
  AHEAD_MAX,
  waitUntilEmpty,
  EXACT,
  exactPublisher,
  asideOf,
  forwardsSetting,
  inboxOf,
  SERVERS,
  until,
} from './operations.ts';

/** `inFlightMax` of the forwards to the Mosquitto. */
export const WINDOW = 100;
/** The client ID of the forward with QoS 2. */
export const EXACT_CLIENT = 'site7';
/** Each server has its own list of hosts, so that one of them can miss the Mosquitto. */
const OFFICE = 'office.test';

export type Site = Readonly<{
  pair: PairUnderTest;
  remote: RemoteMosquitto;
  office: RemoteSubscriber;
  database: Database;
  service: HttpReceiver;
  lines: Readonly<Record<'broker' | 'database', LossyRelay>>;
}>;

/** `secondary`: the program of another release for that server. */
export async function openSite(secondary?: string): Promise<Site> {
  const [remote, database, service] = [
    await RemoteMosquitto.create([`max_inflight_messages ${WINDOW}`]),
    await startDatabase(),
    await HttpReceiver.start(),
  ];
  remote.start();
  await database.run('create table readings (n serial, at timestamptz, lane int, body text)');
  const url = new URL(database.url);
  const lines = { broker: await LossyRelay.to(remote.port), database: await LossyRelay.to(Number(url.port)) };
  url.port = String(lines.database.port);
  const from = 'orders/#';
  const broker = { from, to: `mqtt://${OFFICE}:${lines.broker.port}`, inFlightMax: WINDOW };
  const columns = { at: 'time', lane: 'level.3', body: 'text' };
  const pair = await freshPair([
    forwardsSetting({
      least: { ...broker, topic: 'least/{{topic}}' },
      exact: {
        ...{ ...broker, topic: 'exact/{{topic}}', mqtt: { qos: 2, clientId: EXACT_CLIENT } },
        back: { from: 'cmd/#', topic: 'office/{{topic}}', qos: 2 },
      },
      historian: { from, to: url.href, sql: { table: 'readings', columns } },
      service: { from, to: service.address, ackTimeout: 6_000 },
    }),
  ]);
  for (const name of SERVERS) {
    await routeOffice(pair, name, '127.0.0.1');
    const environment = { LD_PRELOAD: nssWrapper(), NSS_WRAPPER_HOSTS: hostsFile(pair, name) };
    pair.hosts[name] = { ...pair.hosts[name], environment };
  }
  if (secondary !== undefined) pair.hosts.secondary = { ...pair.hosts.secondary, main: secondary };
  const office = new RemoteSubscriber(remote.port, '+/orders/#');
  await Promise.all([office.ready, pair.startBoth()]);
  await waitUntilEmpty(pair);
  return { pair, remote, office, database, service, lines };
}

const hostsFile = (pair: PairUnderTest, name: ServerName): string => join(pair.home, `${name}.hosts`);

/** From now on, the server looks for the Mosquitto at this address. */
export const routeOffice = (pair: PairUnderTest, name: ServerName, address: string): Promise<void> =>
  writeFile(hostsFile(pair, name), `${address} ${OFFICE}\n`);

/** A publisher that has begun. */
export async function startPublisher({ pair }: Site, id: string, perSecond = 200): Promise<Publisher> {
  const publisher = await exactPublisher(pair, id);
  publisher.start(perSecond, 0, AHEAD_MAX);
  await waitForAcks(pair, publisher);
  return publisher;
}

export function waitForAcks(pair: PairUnderTest, { acked }: Publisher, more = 50): Promise<void> {
  const goal = acked.size + more;
  return until(pair, `${more} more acknowledgements`, () => acked.size >= goal);
}

export const rowsOf = async ({ database }: Site): Promise<string[]> =>
  (await database.run('select body from readings order by n')).map(({ body }) => String(body));

/** The payloads that have arrived at the Mosquitto through this forward. */
export const receivedBy = ({ office }: Site, forward: 'least' | 'exact'): string[] =>
  office.received.filter((line) => line.startsWith(forward)).map((line) => line.split('=')[1] ?? '');

/**
 * Ends the publisher, and compares what the pair has acknowledged with what each system has. Returns the number of
 * repeats with QoS 1 and with HTTP. `rows`: what is expected of the database.
 */
export async function expectAllForwarded(
  site: Site,
  publisher: Publisher,
  rows: object = EXACT,
): Promise<Readonly<Record<'least' | 'service', number>>> {
  const { pair, service } = site;
  await publisher.finish();
  await publisher.end();
  await waitUntilEmpty(pair);
  const last = `${publisher.id}:${publisher.sent}`;
  await until(pair, 'the last message at the listener', () =>
    (['least', 'exact'] as const).every((forward) => receivedBy(site, forward).includes(last)),
  );
  const of = (payloads: readonly string[]) => checkDelivery([publisher], inboxOf(payloads));
  const found = {
    exact: of(receivedBy(site, 'exact')),
    historian: of(await rowsOf(site)),
    least: of(receivedBy(site, 'least')),
    service: of(service.taken),
    aside: await asideOf(pair),
  };
  const repeated = { lost: 0, unexpected: 0, outOfOrder: 0 };
  expect(found, `${publisher.id}\n${pair.transcript()}`).toMatchObject({
    ...{ exact: EXACT, historian: rows, least: repeated, service: repeated },
    aside: [0, 0, 0, 0],
  });
  const repeats = { least: found.least.duplicates, service: found.service.duplicates };
  console.info(`${publisher.id}: ${publisher.acked.size} acknowledged; repeats: ${JSON.stringify(repeats)}`);
  return repeats;
}
