/** How operators see and end the sessions of clients. */
import { expect, test } from 'vitest';
import { Broker, NEVER_EXPIRES } from '../../../src/core/broker/index.ts';
import {
  connectPacket,
  disconnectPacket,
  publishPacket,
  ConnectionHarness,
  subscribePacket,
} from '../../support/memory/connection-harness.ts';
import type { ResponseOf } from '../../../src/cli/target-options.ts';
import type { StateName } from '../../../src/base/index.ts';
import { EndpointHarness } from './endpoint-harness.ts';

const DAY_MS = 86_400_000;
const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
const ALL = { after: null, unusedForMs: 0, clientId: null };

class Operator {
  readonly server = new ConnectionHarness({}, new Broker(), { access: { certificateNames: 'any' } });
  readonly ordered: EndpointHarness;

  constructor(state: StateName = 'ACTIVE') {
    const { broker, connections, clock } = this.server;
    this.ordered = new EndpointHarness({ broker, connections, clock }, state);
  }

  /** Sessions of clients that have disconnected. */
  leave(...clientIds: readonly string[]): Promise<void> {
    return this.leaveFilter('t', ...clientIds);
  }

  async leaveFilter(filter: string, ...clientIds: readonly string[]): Promise<void> {
    await this.server.connections.open();
    for (const clientId of clientIds) {
      const client = this.server.connected(clientId, { isDurable: true });
      client.send(subscribePacket(1, filter));
      this.server.proposals.commit();
      client.send(disconnectPacket());
    }
    await turn();
    this.server.proposals.commit();
  }

  /** The same for very many, in one entry. */
  async found(...clientIds: readonly string[]): Promise<void> {
    await this.server.connections.open();
    const { proposals } = this.server;
    const queue = { messages: 5, bytes: 1_000, whenFull: 'dropOldest' } as const;
    const terms = { user: null, isClean: false, expirySeconds: NEVER_EXPIRES, queue, will: null };
    for (const clientId of clientIds) {
      proposals.propose({ type: 'openSession', clientId, ...terms }, null);
      proposals.propose({ type: 'closeSession', clientId, at: 1, expirySeconds: null }, null);
    }
    proposals.commit();
  }

  /** Counts the sessions that are read from now on. */
  looks(): () => number {
    let count = 0;
    const { broker } = this.server;
    const counted = function* <T>(all: Iterable<T>): Generator<T> {
      for (const one of all) {
        count += 1;
        yield one;
      }
    };
    const [all, behind] = [broker.sessions.bind(broker), broker.sessionsAfter.bind(broker)];
    broker.sessions = () => counted(all());
    broker.sessionsAfter = (place) => counted(behind(place));
    return () => count;
  }

  /** Lets time pass and commits everything until it is done. */
  async done<T>(asked: Promise<T>): Promise<T> {
    let isStopped = false;
    void asked.then(() => (isStopped = true));
    for (let round = 0; round < 1_000 && !isStopped; round += 1) {
      await turn();
      this.server.proposals.commit();
      await this.server.clock.run(1);
    }
    return asked;
  }
}

test(
  'ten thousand sessions come in pages of a hundred, each once, in the order in which they began',
  { tags: ['slow'] },
  async () => {
    const operator = new Operator();
    const names = Array.from({ length: 10_000 }, (_, n) => `c${n}`);
    await operator.found(...names);
    const looked = operator.looks();
    const seen: string[] = [];
    let after: string | null = null;
    let pages = 0;
    do {
      const page: ResponseOf<'GET /clients'> = await operator.done(
        operator.ordered.request('GET /clients', { ...ALL, after }),
      );
      expect(page.clients.length).toBeLessThanOrEqual(100);
      seen.push(...page.clients.map(({ clientId }) => clientId));
      after = page.next;
      pages += 1;
    } while (after !== null);
    expect([seen, pages]).toEqual([names, 100]);
    // Each page reads its own sessions and the next one, wherever it starts.
    expect(looked()).toBeLessThanOrEqual(101 * 100);
  },
);

test('a session tells whose it is, since when nobody uses it, and what waits', async () => {
  const operator = new Operator();
  await operator.leave('away');
  operator.server.connected('here', { isDurable: true }).send(publishPacket('t', 'm', 1));
  operator.server.proposals.commit();
  const { clients, isServing } = await operator.done(operator.ordered.request('GET /clients', ALL));
  const [away, here] = clients;
  expect([isServing, away?.clientId, here?.clientId]).toEqual([true, 'away', 'here']);
  expect(away).toMatchObject({
    user: null,
    address: null,
    subscriptions: 1,
    queuedMessages: 1,
    endsAt: null,
  });
  expect(away?.unusedSince).toBeGreaterThan(0);
  expect(here).toMatchObject({ address: '192.0.2.1:4711', unusedSince: null });
  const one = await operator.ordered.request('GET /clients', { ...ALL, clientId: 'here' });
  expect(one.clients).toEqual([here]);
});

test('the longest queue, the longest away or the first name comes first, and all come in pages, each once', async () => {
  const operator = new Operator();
  await operator.found(...Array.from({ length: 250 }, (_, n) => `c${n}`));
  await operator.leave('waits');
  const asks = async (query: object): Promise<ResponseOf<'GET /clients'>> =>
    operator.done(operator.ordered.request('GET /clients', { ...ALL, ...query }));
  operator.server.connected('w').send(publishPacket('t', 'm', 1));
  operator.server.proposals.commit();
  for (const [sort, first] of Object.entries({ longest: 'waits', away: 'c0', name: 'c0' })) {
    const seen: string[] = [];
    let after: string | null = null;
    do {
      const page: ResponseOf<'GET /clients'> = await asks({ sort, after });
      expect([page.matches, page.isPartial]).toEqual([251, false]);
      seen.push(...page.clients.map(({ clientId }) => clientId));
      after = page.next;
    } while (after !== null);
    expect([seen[0], seen.length, new Set(seen).size]).toEqual([first, 251, 251]);
  }
  const odd = operator.ordered.request('GET /clients', { sort: 'size' });
  await expect(odd).rejects.toMatchObject({ code: 'LS_ADMIN_BODY' });
});

test('clients are found by a part of their name, user or address, and all that are connected are in the list', async () => {
  const operator = new Operator();
  await operator.leave('Press-3', 'oven');
  operator.server.client('line-2').send(connectPacket('press-4'));
  operator.server.proposals.commit();
  // Not a client yet.
  operator.server.client();
  const found = async (search: string, all: string | null): Promise<unknown[]> => {
    const page = await operator.done(operator.ordered.request('GET /clients', { search, all }));
    expect(page.counts).toEqual({ connected: 1, away: 2 });
    return page.clients.map(({ clientId }) => clientId);
  };
  expect(await found('PRESS', null)).toEqual(['Press-3']);
  expect(await found('press', 'yes')).toEqual(['Press-3', 'press-4']);
  expect(await found('Line-2', 'yes')).toEqual(['press-4']);
  expect(await found('192.0.2.1', 'yes')).toEqual(['press-4']);
  expect(await found('', 'yes')).toEqual(['Press-3', 'oven', 'press-4']);
});

test('a search works a little in each turn, and stops when it has worked for long', async () => {
  const operator = new Operator();
  await operator.found(...Array.from({ length: 10_000 }, (_, n) => `c${n}`));
  const looked = operator.looks();
  const searched = async (msEach: number): Promise<unknown> => {
    const before = looked();
    const turns = [before];
    const clock = {
      now: () => looked() * msEach,
      soon: (act: () => void) => {
        turns.push(looked());
        setImmediate(act);
      },
    };
    const { broker, connections } = operator.server;
    const server = new EndpointHarness({ broker, connections, clock });
    const { matches, isPartial } = await server.request('GET /clients', { search: 'c', sort: 'longest' });
    const longest = Math.max(...turns.slice(1).map((at, n) => at - (turns[n] ?? 0)));
    return { matches, isPartial, looked: looked() - before, longestMs: Math.ceil(longest * msEach) };
  };
  expect(await searched(0.001)).toEqual({ matches: 10_000, isPartial: false, looked: 10_000, longestMs: 3 });
  expect(await searched(0.05)).toMatchObject({ isPartial: true, longestMs: 4 });
});

test('one client tells its filters, how it is connected, and why it left last', async () => {
  const operator = new Operator();
  await operator.leave('c');
  const client = operator.server.connected('c', { isDurable: true, keepAlive: 60 });
  const filters = Array.from({ length: 150 }, (_, n) => `f${n}`);
  for (const filter of filters) client.send(subscribePacket(1, filter));
  operator.server.proposals.commit();
  const asks = async (clientId: string): Promise<ResponseOf<'GET /clients'>> =>
    operator.ordered.request('GET /clients', { clientId, all: 'yes' });
  const { clients, details } = await asks('c');
  expect(clients).toMatchObject([{ subscriptions: 151, isDurable: true }]);
  expect(details?.filters).toHaveLength(100);
  expect(details?.filters[0]).toEqual({ filter: 't', qos: 1 });
  expect(details).toMatchObject({
    connection: { protocol: 'MQTT 3.1.1', keepAliveSeconds: 60 },
    left: { why: 'the client disconnected' },
  });
  operator.server.connected('local').dropConnection();
  await turn();
  expect(await asks('local')).toMatchObject({
    clients: [],
    details: { filters: [], connection: null, left: { why: expect.stringMatching(/network/) as string } },
  });
});

test('a client is disconnected with the reason of MQTT 5, and its session stays', async () => {
  const operator = new Operator();
  await operator.server.connections.open();
  const client = operator.server.client();
  // MQTT 5, with a session that expires after 100 s.
  client.send('10 13 00044d515454 05 00 0000 05 1100000064 0001 63');
  operator.server.proposals.commit();
  client.received();
  const disconnect = { type: 'disconnect', clientId: 'c' } as const;
  expect(await operator.ordered.request('POST /clients', disconnect)).toEqual({
    kind: 'done',
    sessions: 0,
    messages: 0,
  });
  expect([client.received(), client.isOpen]).toEqual(['e0029800', false]);
  operator.server.proposals.commit();
  expect(operator.server.broker.sessionOf('c')?.detachedAt).toBeGreaterThan(0);
  expect(await operator.ordered.request('POST /clients', disconnect)).toMatchObject({
    code: 'LS_CLIENT_AWAY',
  });
  expect(operator.ordered.events).toMatchObject([
    { fields: { order: 'clients', why: 'disconnect c', outcome: 'done' } },
    { fields: { outcome: expect.stringMatching(/^refused/) as string } },
  ]);
});

test('those that nobody has used for long are listed, counted and ended; others stay', async () => {
  const operator = new Operator();
  await operator.leave('old-1', 'old-2');
  await operator.server.clock.run(40 * DAY_MS);
  await operator.leave('new');
  operator.server.connected('here', { isDurable: true }).send(publishPacket('t', 'm', 1));
  operator.server.proposals.commit();
  const unusedForMs = 30 * DAY_MS;
  const names = async (query: typeof ALL): Promise<string[]> =>
    (await operator.done(operator.ordered.request('GET /clients', query))).clients.map(
      ({ clientId }) => clientId,
    );
  expect(await names({ ...ALL, unusedForMs })).toEqual(['old-1', 'old-2']);

  const purge = (isTrial: boolean): Promise<ResponseOf<'POST /clients'>> =>
    operator.done(operator.ordered.request('POST /clients', { type: 'purge', unusedForMs, isTrial }));
  expect(await purge(true)).toEqual({ kind: 'done', sessions: 2, messages: 2 });
  expect(await names(ALL)).toEqual(['old-1', 'old-2', 'new', 'here']);
  expect(await purge(false)).toEqual({ kind: 'done', sessions: 2, messages: 2 });
  expect(await names(ALL)).toEqual(['new', 'here']);
});

test('the backlog of a shared subscription counts as deleted with its last member', async () => {
  const operator = new Operator();
  await operator.leaveFilter('$share/g/t', 'a', 'b', 'c');
  operator.server.connected('here').send(publishPacket('t', 'm', 1));
  operator.server.proposals.commit();
  await operator.server.clock.run(10);
  const deleted = async (body: object): Promise<unknown> =>
    (await operator.done(operator.ordered.request('POST /clients', body))).messages;
  expect(await deleted({ type: 'purge', unusedForMs: 1, isTrial: true })).toBe(1);
  expect(await deleted({ type: 'end', clientId: 'a' })).toBe(0);
  expect(await deleted({ type: 'purge', unusedForMs: 1, isTrial: false })).toBe(1);
});

test('a session is ended even if its client is connected: the client is disconnected and gets a new one', async () => {
  const operator = new Operator();
  await operator.leave('c');
  const client = operator.server.connected('c', { isDurable: true });
  const report = await operator.done(
    operator.ordered.request('POST /clients', { type: 'end', clientId: 'c' }),
  );
  expect([report.kind, client.isOpen, operator.server.broker.sessionOf('c')]).toEqual(['done', false, null]);
  const again = operator.server.client();
  again.send(connectPacket('c', { isDurable: true }));
  operator.server.proposals.commit();
  expect(again.packets()).toEqual(['20020000']);
});

test('a server that does not serve ends nothing, and a client without a session is named', async () => {
  expect(
    await new Operator('PASSIVE').ordered.request('POST /clients', { type: 'end', clientId: 'c' }),
  ).toMatchObject({
    kind: 'refused',
    code: 'LS_ACCESS_ELSEWHERE',
  });
  expect(await new Operator().ordered.request('POST /clients', { type: 'end', clientId: 'c' })).toMatchObject(
    {
      kind: 'refused',
      code: 'LS_CLIENT_UNKNOWN',
    },
  );
});
