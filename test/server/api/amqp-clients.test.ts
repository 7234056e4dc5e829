/**
 * How operators see, disconnect and end AMQP clients and their durable subscriptions.
 *
 * @module-tag slow
 */
import { Command } from 'commander';
import { h } from 'preact';
import { renderToString } from 'preact-render-to-string';
import { afterEach, expect, test, vi } from 'vitest';
import { required } from '../../../src/base/index.ts';
import * as activeServer from '../../../src/cli/access/active-server.ts';
import { addClientsCommand } from '../../../src/cli/access/clients.ts';
import * as servers from '../../../src/cli/access/servers.ts';
import type { BodyOf, ResponseOf } from '../../../src/cli/target-options.ts';
import * as status from '../../../src/server/api/status.ts';
import { ClientWaits, type ClientWaitsDeps } from '../../../src/server/clients/client-waits.ts';
import { defaultAmqp, defaultMqtt, defaultTiming } from '../../../src/verify/simulator/pair/sim-pair.ts';
import { AmqpPair, selectorFilter, type FrameClient } from '../../support/memory/amqp-pair.ts';
import { active } from '../../support/samples/server-status.ts';
import { inBrowser } from '../../web/browser.ts';
import { EndpointHarness } from './endpoint-harness.ts';

inBrowser();
const { DurablesCard, LinksCard } = await import('../../../src/web/pages/amqp-client.tsx');
const { ClientsPage } = await import('../../../src/web/pages/clients.tsx');
const { route } = await import('../../../src/web/state.ts');
const polling = await import('../../../src/web/use-polling.ts');

afterEach(() => void vi.restoreAllMocks());

const DURABLE = { durable: 2, expiryPolicy: 'never' };
const profile = {
  ...{ server: 'primary', mqtt: defaultMqtt, amqp: defaultAmqp, timing: defaultTiming },
  ...{ lock: { kind: 'witness' }, peer: { host: '10.0.0.2' }, addresses: {} },
};

async function ask<T>(pair: AmqpPair, request: (harness: EndpointHarness) => Promise<T>): Promise<T> {
  const { broker, connections, amqp, destinations } = pair.server;
  const parts = {
    broker,
    connections,
    amqp,
    destinations,
    profile,
    clock: pair.clock,
    pair: pair.server.pair,
  };
  const clientWaits = new ClientWaits({
    ...parts,
    rpc: { handle: () => undefined },
  } as unknown as ClientWaitsDeps); // Nothing else is used.
  const answer = request(new EndpointHarness({ ...parts, clientWaits }));
  await new Promise((resolve) => setImmediate(resolve));
  await pair.run(400);
  return answer;
}

const list = (
  pair: AmqpPair,
  query: Record<string, string | number> = {},
): Promise<ResponseOf<'GET /clients'>> => ask(pair, (harness) => harness.request('GET /clients', query));
const names = async (pair: AmqpPair, query: Record<string, string | number> = {}): Promise<string[]> =>
  (await list(pair, query)).clients.map(({ clientId, protocol = 'mqtt' }) => `${protocol} ${clientId}`);
const command = (pair: AmqpPair, body: BodyOf<'POST /clients'>): Promise<ResponseOf<'POST /clients'>> =>
  ask(pair, (harness) => harness.request('POST /clients', body));

async function subscriber(
  pair: AmqpPair,
  containerId: string,
  ...subscriptions: string[]
): Promise<FrameClient> {
  const client = await pair.connect({ containerId });
  for (const name of subscriptions) await client.receiver('topic://t', DURABLE, { name });
  return client;
}

async function mqttSession(pair: AmqpPair, clientId: string): Promise<void> {
  const queue = { messages: 5, bytes: 1_000, whenFull: 'dropOldest' } as const;
  await pair.commit({
    type: 'openSession',
    clientId,
    user: null,
    isClean: false,
    expirySeconds: 9_999,
    queue,
    will: null,
  });
}

test('AMQP clients are listed between MQTT sessions, with their links and subscriptions', async () => {
  const pair = await AmqpPair.start();
  await mqttSession(pair, 'first');
  const billing = await subscriber(pair, 'billing', '<b>all');
  await mqttSession(pair, 'last');
  await billing.receiver('queue://q', { filters: selectorFilter('a = 1') });
  await billing.sender(null);
  await pair.connect({ containerId: 'plain', idleTimeout: 2_500 });
  await pair.fill('topic://t', '1', '2');
  expect(await names(pair)).toEqual(['mqtt first', 'amqp billing', 'mqtt last']);
  expect(await names(pair, { all: 'yes', search: 'IN' })).toEqual(['amqp billing', 'amqp plain']);
  expect((await names(pair, { sort: 'longest' }))[0]).toBe('amqp billing');
  expect(await names(pair, { slowFailover: 'yes' })).toEqual(['amqp billing']);
  const { findings } = await ask(pair, (harness) => harness.request('GET /client-waits', {}));
  expect(findings[0]).toMatchObject({
    text: expect.stringMatching(/^1 of 2 clients .* 30 to 65 s/),
    remedy: expect.stringContaining('failover.nested.amqp.idleTimeout=5000'),
  });

  const { clients, details } = await list(pair, { clientId: 'billing' });
  expect(clients).toMatchObject([
    { subscriptions: 2, queuedMessages: 2, isDurable: true, unusedSince: null },
  ]);
  expect(details).toMatchObject({
    connection: { protocol: 'AMQP 1.0', keepAliveSeconds: 30 },
    amqp: {
      links: [
        { address: 'topic://t' },
        { role: 'consumer', selector: 'a = 1' },
        { role: 'producer', address: null },
      ],
      durables: [{ name: '<b>all', filter: 't', messages: 2, unusedSince: null }],
    },
  });
  const props = { amqp: required(details?.amqp, 'the details'), isStale: false };
  expect(renderToString(h(LinksCard, props))).toContain('where <code>a = 1</code>');
  expect(renderToString(h(DurablesCard, props))).toContain('&lt;b>all</a>');
});

test('pages that end at an AMQP client continue behind it', async () => {
  const pair = await AmqpPair.start();
  const queue = { messages: 5, bytes: 1_000, whenFull: 'dropOldest' } as const;
  const terms = {
    type: 'openSession',
    user: null,
    isClean: false,
    expirySeconds: 9_999,
    queue,
    will: null,
  } as const;
  await pair.commit(...Array.from({ length: 99 }, (_, n) => ({ clientId: `c${n}`, ...terms })));
  for (const clientId of ['y', 'z']) await subscriber(pair, clientId, 's');
  await mqttSession(pair, 'y');
  const second = async (query: Record<string, string>): Promise<string[]> =>
    names(pair, { ...query, after: (await list(pair, query)).next ?? '' });
  expect(await second({})).toEqual(['amqp z', 'mqtt y']);
  expect(await second({ sort: 'name' })).toEqual(['amqp y', 'amqp z']);
});

test('disconnect keeps the subscriptions, unsubscribe deletes one, and end all; an MQTT client of that name stays', async () => {
  const pair = await AmqpPair.start();
  const client = await subscriber(pair, 'shop', 'a', 'b', 'c');
  await pair.fill('topic://t', '1');
  await mqttSession(pair, 'shop');
  expect(await command(pair, { type: 'disconnect', clientId: 'shop' })).toMatchObject({ kind: 'done' });
  expect((await client.answers()).at(-1)).toBe('close amqp:connection:forced');
  expect(await list(pair, { clientId: 'shop', protocol: 'amqp' })).toMatchObject({
    counts: { away: 1 },
    clients: [{ address: null, queuedMessages: 3, unusedSince: expect.any(Number) }],
    details: { left: { why: 'an operator disconnected it' } },
  });
  const unsubscribe = { type: 'unsubscribe', clientId: 'shop', name: 'a' } as const;
  expect(await command(pair, unsubscribe)).toEqual({ kind: 'done', sessions: 0, messages: 1 });
  expect(JSON.stringify(await command(pair, unsubscribe))).toContain('LS_CLIENT_NO_SUBSCRIPTION');
  expect(await command(pair, { type: 'end', clientId: 'shop', protocol: 'amqp' })).toEqual({
    kind: 'done',
    sessions: 1,
    messages: 2,
  });
  expect([await names(pair), pair.server.broker.queues.countOf('subscription')]).toEqual([['mqtt shop'], 0]);
});

test('purge ends unused subscriptions, also after a failover, but not a global one that another client reads', async () => {
  const pair = await AmqpPair.start();
  const global = { ...DURABLE, capabilities: ['topic', 'shared', 'global'] };
  const gone = await subscriber(pair, 'gone', 's');
  await gone.receiver('topic://t', global, { name: 'shared|global' });
  gone.close();
  await pair.run(11 * 60_000);
  await pair.takeOver('crash');
  await (await pair.connect()).receiver('topic://t', global, { name: 'shared|global' });
  expect(await names(pair, { unusedForMs: 600_000 })).toEqual(['amqp gone']);
  expect(await command(pair, { type: 'purge', unusedForMs: 600_000, isTrial: false })).toMatchObject({
    sessions: 1,
  });
  expect(await names(pair)).toEqual(['amqp subscription##shared']);
});

test('$SYS counts AMQP clients', async () => {
  const pair = await AmqpPair.start({ mqtt: { ...defaultMqtt, sysInterval: 1_000 } });
  const watcher = await pair.connect();
  await watcher.consume('topic://$SYS/broker/clients/connected');
  await pair.connect();
  await pair.run(2_000);
  expect((watcher.bodies.at(-1) as { content: Buffer }).content.toString()).toBe('2'); // A data section of rhea.
});

test('`lockstep clients` shows an AMQP client with its links and subscriptions', async () => {
  const pair = await AmqpPair.start();
  await (await subscriber(pair, 'shop', 'news')).receiver('queue://q', { filters: selectorFilter('a = 1') });
  await pair.fill('topic://t', '1');
  const lines: string[] = [];
  vi.spyOn(console, 'log').mockImplementation((line: string) => void lines.push(line));
  vi.spyOn(servers, 'serversOf').mockResolvedValue({} as never);
  const client = { get: (_: string, query: Record<string, string>) => list(pair, query) };
  vi.spyOn(activeServer, 'readFromActive').mockImplementation((_, read) => read(client as never));
  const program = new Command().exitOverride();
  addClientsCommand(program, async () => []);
  for (const args of [
    ['list', 'primary'],
    ['show', 'primary', 'shop', '--amqp'],
  ])
    await program.parseAsync(['clients', ...args], { from: 'user' });
  expect(lines[0]).toMatch(/^shop {2}AMQP, .*2 subscriptions, 1 queued message/);
  expect(lines.slice(-3)).toEqual([
    'consumer       topic://t, credit 0, 0 unsettled',
    'consumer       queue://q where a = 1, credit 0, 0 unsettled',
    "durable        news: t, in use, 1 message in queue 'subscription#shop#news'",
  ]);
});

test('the web console gives an AMQP client and an MQTT client of one name a page each', async () => {
  const pair = await AmqpPair.start();
  await mqttSession(pair, 'shop');
  await subscriber(pair, 'shop', 'news');
  const shown = (address: string, data: object): string => {
    route.value = address;
    // The page asks first, and then its cards.
    vi.spyOn(polling, 'usePolling')
      .mockReturnValue({ data: null } as never)
      .mockReturnValueOnce({ data } as never);
    return renderToString(h(ClientsPage, {}));
  };
  expect(shown('clients', await list(pair)).match(/(?<=href="#)clients\/[^"]*shop/g)).toEqual([
    'clients/shop',
    'clients//amqp/shop',
  ]);
  const details = await list(pair, { clientId: 'shop', protocol: 'amqp' });
  expect(shown('clients//amqp/shop', details)).toMatch(/AMQP 1\.0.*topic:\/\/t.*>news</);
});

test('the metrics count AMQP connections, durable subscriptions and temporary queues', async () => {
  const pair = await AmqpPair.start();
  await subscriber(pair, 'shop', 'a', 'b', 'c');
  await (await pair.connect()).receiver('', { address: null, isDynamic: true });
  vi.spyOn(status, 'serverStatusOf').mockResolvedValue(active);
  const { broker, connections, amqp } = pair.server;
  const harness = new EndpointHarness({
    ...{ broker, connections, amqp, clock: pair.clock },
    ...{ dropMonitor: { dropped: async () => 0 }, takeovers: { counts: { failover: 0, switchover: 0 } } },
  });
  expect(String(await harness.request('GET /metrics', {})).match(/^lockstep_amqp.*/gm)).toEqual([
    'lockstep_amqp_connections 2',
    'lockstep_amqp_durable_subscriptions 3',
    'lockstep_amqp_temporary_destinations 1',
    'lockstep_amqp_waiting 0',
  ]);
});
