/**
 * Each server has a real limit of 512 MiB, and clients offer one kind of lasting state without end. Needs root. Source:
 * docs/reference/limits.md, "Memory".
 *
 * @module-tag long
 */
import { randomBytes } from 'node:crypto';
import { EventEmitter } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { generate, parser, type Packet } from 'mqtt-packet';
import { expect, onTestFinished, test } from 'vitest';
import { memoryLimit } from '../../scripts/bench/memory-limit.ts';
import { SERVERS, type ServerName } from '../../src/base/index.ts';
import { freePorts } from '../support/free-ports.ts';
import { PairUnderTest } from '../support/processes/pair.ts';
import { StompSocket } from '../support/processes/stomp-socket.ts';

// Hundreds of STOMP frames wait for their receipts.
EventEmitter.defaultMaxListeners = 0;

const [KIB, MIB, MINUTE_MS] = [1024, 1024 * 1024, 60_000];
const PATIENT = { timeoutMs: MINUTE_MS };
const QUOTA_EXCEEDED = 0x97;
const LARGE = randomBytes(256 * KIB);
const DURABLE = { clean: false, properties: { sessionExpiryInterval: 0xffff_ffff } };
const range = (count: number): number[] => [...Array(count).keys()];

/** An MQTT client. Each call resolves with false at a refusal, and rejects if the connection ends without an answer. */
async function mqtt(
  port: number,
  clientId: string,
  more: object = {},
  protocolVersion = 5,
  onMessage = (): void => undefined,
) {
  const socket = connect({ port, host: '127.0.0.1', noDelay: true });
  const reader = parser({ protocolVersion });
  const waiting = new Map<
    number,
    { resolve: (isAccepted: boolean) => void; reject: (error: Error) => void }
  >();
  const write = (packet: object): boolean => socket.write(generate(packet as Packet, { protocolVersion }));
  let lastId = 0;
  const ask = (packet: object, messageId = (lastId = (lastId % 0xffff) + 1)): Promise<boolean> =>
    new Promise((resolve, reject) => {
      waiting.set(messageId, { resolve, reject });
      write({ messageId, ...packet });
    });
  const client = {
    isAccepted: false,
    publish: (topic: string, payload: Buffer | string, flags: object = {}) =>
      ask({ cmd: 'publish', topic, payload, qos: 1, ...flags }),
    subscribe: (...topics: string[]) =>
      ask({ cmd: 'subscribe', subscriptions: topics.map((topic) => ({ topic, qos: 1 })) }),
    drop: () => void socket.resetAndDestroy(),
  };
  reader.on('packet', (packet: Packet & { reasonCode?: number; granted?: number[] }) => {
    const { cmd, messageId = 0, reasonCode, granted = [] } = packet;
    if (cmd === 'publish') return (write({ cmd: 'puback', messageId }), onMessage());
    waiting.get(messageId)?.resolve(![reasonCode, ...granted].includes(QUOTA_EXCEEDED));
    waiting.delete(messageId);
  });
  socket.on('data', (bytes) => reader.parse(bytes)).on('error', () => undefined);
  socket.on('close', () =>
    waiting.forEach(({ reject }) => reject(new Error(`${clientId} was disconnected`))),
  );
  client.isAccepted = await ask({ cmd: 'connect', clientId, protocolVersion, keepalive: 0, ...more }, 0);
  return client;
}

type Client = Awaited<ReturnType<typeof mqtt>>;
type Site = Readonly<{ mqtt: number; stomp: number; admin: ReturnType<PairUnderTest['client']> }>;

const all = async (count: number, offer: (n: number) => Promise<boolean>): Promise<boolean> =>
  (await Promise.all(range(count).map(offer))).every(Boolean);

async function visit(
  port: number,
  clientId: string,
  more: object,
  act?: (client: Client) => Promise<boolean>,
) {
  const client = await mqtt(port, clientId, more);
  const isAccepted = client.isAccepted && ((await act?.(client)) ?? true);
  client.drop();
  return isAccepted;
}

async function visitWithStomp(
  port: number,
  clientId: string,
  act: (client: StompSocket) => Promise<boolean>,
) {
  const client = await StompSocket.connect(port, { 'accept-version': '1.2', 'client-id': clientId });
  const isAccepted = await act(client);
  if (!isAccepted) expect(client.frames.at(-1)?.body).toContain('no memory for more lasting state');
  client.socket.destroy();
  return isAccepted;
}

/** Each offers a further piece, and resolves with false at a refusal. `named`: how the problem names it. */
const KINDS: Record<string, { named: string; offer: (site: Site, id: string) => Promise<boolean> }> = {
  'small retained messages': {
    named: 'lockstep retained delete',
    offer: (site, id) =>
      visit(site.mqtt, id, {}, (client) =>
        all(500, (n) => client.publish(`orders/${id}/${n}`, 'shipped'.repeat(20), { retain: true })),
      ),
  },
  'large retained messages': {
    named: 'lockstep retained delete',
    offer: (site, id) =>
      visit(site.mqtt, id, {}, (client) =>
        all(8, (n) => client.publish(`${id}/${n}`, LARGE, { retain: true })),
      ),
  },
  sessions: {
    named: 'lockstep clients purge',
    offer: (site, id) =>
      all(100, (n) =>
        visit(site.mqtt, `${id}-${n}`, DURABLE, async (client) => client.subscribe(`commands/${id}-${n}`)),
      ),
  },
  subscriptions: {
    named: 'subscriptions of durable sessions',
    offer: (site, id) =>
      visit(site.mqtt, id, DURABLE, (client) => client.subscribe(...range(1000).map((n) => `${id}/${n}/+`))),
  },
  'shared subscriptions': {
    named: 'subscriptions of durable sessions',
    offer: (site, id) =>
      visit(site.mqtt, id, DURABLE, (client) =>
        client.subscribe(...range(50).map((n) => `$share/${id}/${n}`)),
      ),
  },
  wills: {
    named: 'wills',
    offer: (site, id) => {
      const will = {
        topic: id,
        payload: LARGE.subarray(0, 60 * KIB),
        properties: { willDelayInterval: 86_400 },
      };
      return all(20, (n) => visit(site.mqtt, `${id}-${n}`, { ...DURABLE, will }));
    },
  },
  // A client of MQTT 3.1.1 has no limit for these, and is disconnected.
  'handshakes of QoS 2': {
    named: 'lockstep clients purge',
    offer: async (site, id) => {
      const client = await mqtt(site.mqtt, id, { clean: false }, 4);
      return all(50_000, () => client.publish('t', '', { qos: 2 }))
        .catch(() => false)
        .finally(client.drop);
    },
  },
  queues: {
    named: 'lockstep queue delete',
    offer: (site, id) =>
      visitWithStomp(site.stomp, id, (client) =>
        all(100, (n) => client.ask('SEND', { destination: `/queue/${id}.${n}` }, 'order')),
      ),
  },
  'durable subscriptions': {
    named: 'lockstep clients unsubscribe',
    offer: (site, id) =>
      visitWithStomp(site.stomp, id, (client) =>
        all(100, (n) =>
          client.ask('SUBSCRIBE', {
            id: n,
            destination: `/topic/${id}.${n}`,
            'durable-subscription-name': n,
          }),
        ),
      ),
  },
  'duplicate IDs': {
    named: 'duplicate IDs',
    offer: (site, id) =>
      visitWithStomp(site.stomp, id, (client) =>
        all(500, (n) =>
          client.ask('SEND', { destination: `/topic/${id}.${n}`, _AMQ_DUPL_ID: `${n}`.padEnd(250, 'x') }),
        ),
      ),
  },
  rules: {
    named: 'lockstep rule remove',
    offer: async ({ admin }, id) => {
      const add = async (who: string, filter: string): Promise<boolean> => {
        const rule = { effect: 'allow', who, action: 'both', filter, clientId: null } as const;
        const result = await admin.post('/access', { type: 'addRule', rule });
        if (result.kind !== 'done') expect(result.code).toBe('LS_MEMORY_REFUSED');
        return result.kind === 'done';
      };
      return (await add('*', '#')) && all(20, (n) => add(`${id}-${n}`, range(60).join('/')));
    },
  },
};

async function limitedPair() {
  const pair = await PairUnderTest.create([
    ...['mqtt.connectionRateMax=0', 'autoQueues.countMax=100000', 'autoQueues.subscriptionsMax=100000'],
    ...[
      'mqtt.queueSizeMax=4 GiB',
      'journal.retain=0',
      'journal.segmentSize=8 MiB',
      'timing.peerTimeout=30 s',
      'timing.ackTimeout=30 s',
    ],
    ...['timing.ackDelayMax=60 s', 'timing.diskTimeout=45 s', 'timing.keeperTimeout=20 s'],
    ...['timing.shrinkTimeout=60 s', 'timing.claimTimeout=30 s', 'timing.handoverTimeout=30 s'],
  ]);
  const closings: (() => unknown)[] = [];
  const first = await freePorts(2);
  const groups = SERVERS.map((name, n) => {
    const command = memoryLimit({ closeLater: (close) => void closings.push(close) }, 512);
    pair.hosts[name] = { ...pair.hosts[name], command };
    pair.serverSettings[name].push('listeners.stomp.enabled=true', `listeners.stomp.port=${first + n}`);
    return command.at(-1)?.replace(/cgroup\.procs$/, 'memory.stat') ?? '';
  });
  let peak = 0;
  // Only version 1 of cgroups has this file.
  const sample = setInterval(() => {
    for (const file of groups.filter((one) => one.endsWith('memory.stat')))
      peak = Math.max(peak, Number(/^total_rss (\d+)/m.exec(readFileSync(file, 'utf8'))?.[1]));
  }, 50);
  onTestFinished(async ({ task }) => {
    clearInterval(sample);
    if (task.result?.state === 'fail') console.log(pair.transcript());
    await pair.close();
    for (const close of closings) await close();
  });
  const siteOf = (name: ServerName): Site => ({
    mqtt: pair.ports[name].mqtt,
    stomp: first + SERVERS.indexOf(name),
    admin: pair.client(name),
  });
  const peaks: string[] = [];
  const notePeak = (what: string): void => {
    peaks.push(`${what} ${Math.round(peak / MIB)}`);
    peak = 0;
  };
  /** Ends a step, in which no server may have been killed. */
  const step = async (what: string): Promise<ServerName> => {
    const killed = SERVERS.map(async (name) => {
      throw new Error(`the ${name} has ended in the step ${what}: ${await pair.server(name).ended}`);
    });
    const { active } = await Promise.race([pair.waitUntilProtected(10 * MINUTE_MS), ...killed]);
    notePeak(what);
    return active;
  };
  const kill = async (name: ServerName): Promise<void> => {
    pair.server(name).kill('SIGKILL');
    await pair.server(name).ended;
  };
  return { pair, siteOf, step, kill, notePeak, peaks };
}

/** Sends `bytes` to a client that is away. Resolves with the function that reads them. */
async function backlog(port: number, bytes: number): Promise<(port: number) => Promise<void>> {
  const sender = await mqtt(port, 'sender');
  const rounds = bytes / LARGE.length / 32;
  for (let n = 0; n < rounds; n += 1)
    expect(await all(32, () => sender.publish('backlog', LARGE))).toBe(true);
  sender.drop();
  return async (at) => {
    let left = rounds * 32;
    await new Promise<void>((resolve, reject) => {
      const onMessage = (): void => ((left -= 1) === 0 ? resolve() : undefined);
      mqtt(at, 'reader', DURABLE, 5, onMessage).catch(reject);
    });
  };
}

test.each(Object.keys(KINDS))(
  '%s without end are a problem and are then refused, and the pair can still start and copy its state',
  { timeout: 30 * MINUTE_MS },
  async (kind) => {
    const { pair, siteOf, step, kill, notePeak, peaks } = await limitedPair();
    const { offer, named } = KINDS[kind];
    await pair.startBoth();
    let active = await step('start');
    const site = siteOf(active);
    const problem = async () => {
      const { problems } = await pair.client(active).get('/problems', {}, PATIENT);
      return problems.find(({ subject }) => subject === 'Memory');
    };
    const stateOf = async (name: ServerName) =>
      (await pair.client(name).get('/status', { queues: 'worst' }, PATIENT)).memory?.state;
    await visit(site.mqtt, 'reader', DURABLE, (client) => client.subscribe('backlog'));

    let [pieces, wasWarned] = [0, false];
    while (await offer(site, `device${(pieces += 1)}`))
      if (!wasWarned && pieces % 4 === 0) wasWarned = (await problem())?.causes?.[0] === 'memoryScarce';
    expect(wasWarned).toBe(true);
    await expect.poll(async () => (await problem())?.causes, { timeout: MINUTE_MS }).toEqual(['memoryFull']);
    expect(JSON.stringify(await problem())).toContain(named);
    await pair.server(active).line(/LS_MEMORY_FULL/);
    for (let n = 0; n < 3; n += 1) expect(await offer(site, `late${n}`)).toBe(false);
    const { kinds, bytes } = (await stateOf(active)) ?? {};
    expect(await step('filling')).toBe(active);

    // The standby returns too late for the journal, and takes a full copy while it still holds its own state.
    const standby = active === 'primary' ? 'secondary' : 'primary';
    await kill(standby);
    const read = await backlog(site.mqtt, kind === 'large retained messages' ? 2048 * MIB : 128 * MIB);
    notePeak('backlog');
    pair.start(standby);
    await step('full copy');
    await pair.server(standby).line(/replaced by a full synchronisation/);

    for (const name of SERVERS) await kill(name);
    for (const name of SERVERS) pair.start(name);
    active = await step('restart');
    // The servers have added a few notes of their own.
    for (const name of SERVERS)
      expect(((await stateOf(name))?.bytes ?? 0) / MIB).toBeCloseTo((bytes ?? 0) / MIB, 1);
    await read(siteOf(active).mqtt);
    await step('delivery');
    const [{ count = 0 } = {}] = kinds ?? [];
    console.log(
      `${kind}: ${count} in ${Math.round((bytes ?? 0) / MIB)} MiB. Peaks in MiB: ${peaks.join(', ')}`,
    );
  },
);
