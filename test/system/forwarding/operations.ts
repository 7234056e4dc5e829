/** What an operator sees of the forwards of a pair, and what a test does to that pair. */
import { onTestFinished } from 'vitest';
import { otherServer, type ServerName } from '../../../src/base/index.ts';
import { parseEvents, type EventFields } from '../../../src/core/events/index.ts';
import { readEventFile } from '../../../src/io/events/index.ts';
import { scaledTimeout } from '../../support/timeout-scale.ts';
import { connected, Publisher, type Inbox } from '../../support/clients/mqtt-js.ts';
import type { PairUnderTest } from '../../support/processes/pair.ts';
import type { ForwardReport } from '../../../src/reports/index.ts';

export const SERVERS = ['primary', 'secondary'] as const;
/** A forward pauses for up to 75 s between two attempts. */
const TIMEOUT_MS = 90_000 + scaledTimeout(30_000);

/** After a broken connection, MQTT.js sends one message at a time. With many, it would never catch up. */
export const AHEAD_MAX = 50;

export const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

export const forwardsSetting = (forwards: object): string => `forwards=${JSON.stringify(forwards)}`;

/** Fulfils when it is true. */
export async function until(
  pair: PairUnderTest,
  what: string,
  condition: () => boolean | Promise<boolean>,
  ms = TIMEOUT_MS,
): Promise<void> {
  await pair.until(what, async () => ((await condition()) ? true : sleep(80).then(() => null)), ms);
}

/** The forwards as the active server shows them; none if no server is active. */
export async function forwardsOf(pair: PairUnderTest): Promise<readonly ForwardReport[]> {
  const both = await Promise.all(SERVERS.map((name) => pair.status(name)));
  return both.flatMap((status) => status?.forwards ?? []).filter(({ state }) => state !== 'stands by');
}

/** How many messages each forward has set aside. A busy server may need more than one request. */
export const asideOf = (pair: PairUnderTest): Promise<number[]> =>
  pair.until('the forwards', async () => {
    const all = await forwardsOf(pair);
    return all.length > 0 ? all.map(({ aside }) => aside) : null;
  });

/** Waits until the active server shows the forward like this. */
export const waitForStatus = (
  pair: PairUnderTest,
  name: string,
  condition: (forward: ForwardReport) => boolean = () => true,
): Promise<ForwardReport> =>
  pair.until(
    `forward ${name} with ${String(condition)}`,
    async () =>
      (await forwardsOf(pair)).find((one) => one.name === name && condition(one)) ??
      sleep(80).then(() => null),
    TIMEOUT_MS,
  );

/** Fulfils when all forwards are connected and have sent everything. */
export const waitUntilEmpty = (pair: PairUnderTest): Promise<void> =>
  until(pair, 'forwards that run and have nothing queued', async () => {
    const all = await forwardsOf(pair);
    return all.length > 0 && all.every(({ state, waiting }) => state === 'runs' && waiting === 0);
  });

/** The events of a forward in the logs of both servers, oldest first. */
export async function waitForReport(
  pair: PairUnderTest,
  name: string,
  storeOf = (server: ServerName) => pair.storePath(server),
): Promise<EventFields<'forward'>[]> {
  const logs = await Promise.all(SERVERS.map((server) => readEventFile(storeOf(server))));
  return logs
    .flatMap((log) => parseEvents(log.toString()))
    .sort((a, b) => a.at - b.at)
    .flatMap((event) => (event.type === 'forward' && event.fields.forward === name ? [event.fields] : []));
}

/** Kills the active server, and starts it again when the other one has taken over. */
export async function failOver(pair: PairUnderTest): Promise<void> {
  const { active, passive } = await pair.waitUntilProtected();
  await kill(pair, active);
  await pair.waitForState(passive, 'STANDALONE');
  pair.start(active);
  await pair.waitUntilProtected();
}

export async function kill(pair: PairUnderTest, name: ServerName): Promise<void> {
  pair.server(name).kill('SIGKILL');
  await pair.server(name).ended;
}

export async function switchOver(pair: PairUnderTest): Promise<void> {
  const { active } = await pair.waitUntilProtected();
  await pair.client(active).post('/switchover', { why: 'a test' });
  await pair.waitForState(otherServer(active), 'ACTIVE');
}

/** Publishes with QoS 2 to three topics, so that the pair has each message once. */
export async function exactPublisher(pair: PairUnderTest, id: string): Promise<Publisher> {
  const publisher = new Publisher(pair, id, 3, {
    clean: false,
    connectTimeout: 3_000,
  });
  publisher.qos = 2;
  onTestFinished(() => publisher.end());
  await connected(publisher.client);
  return publisher;
}

/** Sorts the payloads of publishers for `judge`. */
export function inboxOf(payloads: readonly string[]): Inbox {
  const received = new Map<string, number[]>();
  for (const payload of payloads) {
    const [id = '', number = ''] = payload.trim().split(':');
    if (!received.has(id)) received.set(id, []);
    received.get(id)?.push(Number(number));
  }
  return { received };
}

export const EXACT = { lost: 0, unexpected: 0, duplicates: 0, outOfOrder: 0 } as const;
