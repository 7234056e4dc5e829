/** A preview names whom a change cuts off, and the change then does just that. Source: docs/operate/apply.md. */
import { expect, test } from 'vitest';
import type { Rule } from '../../../src/core/access/index.ts';
import { forwardQueues } from '../../../src/features/forwards/runtime/index.ts';
import { loadProfile, type Profile } from '../../../src/profile/index.ts';
import { UserRemoval } from '../../../src/server/clients/user-removal.ts';
import { runToCompletion } from '../../../src/base/index.ts';
import { limitEffects } from '../../../src/server/preview/limit-effects.ts';
import { listenerEffects } from '../../../src/server/preview/listener-effects.ts';
import { ConnectionHarness, subscribePacket } from '../../support/memory/connection-harness.ts';
import { runPreview } from '../../../src/server/preview/bounded.ts';
import {
  previewAccess,
  previewSettings,
  type PlannedAccessChange,
} from '../../../src/server/preview/index.ts';
import { access, guarded, loggedIn, user } from '../../runtime/connections/amqp/guarded-pair.ts';
import { AmqpPair } from '../../support/memory/amqp-pair.ts';
import { open, publish, subscribe } from '../../support/memory/broker-harness.ts';
import { frame, StompClient } from '../../support/memory/stomp-client.ts';
import { profileQueues } from '../../../src/runtime/queues/index.ts';
import { OpenWireClient } from '../../support/memory/openwire-client.ts';
import { plainSubscription } from '../../../src/core/broker/index.ts';

const rule = (who: string, filter: string, more: Partial<Rule> = {}): Rule => ({
  effect: 'allow',
  who,
  action: 'both',
  filter,
  clientId: null,
  ...more,
});
const adding = (one: Rule) => ({ type: 'addRule', rule: one }) as const;
const as = (name: string) => ({ userName: name, password: name, clientId: `${name}-app` });

/** Lets simulated time pass, in which the work runs. */
async function settled<T>(pair: AmqpPair, work: Promise<T>): Promise<T> {
  await pair.run(100);
  return work;
}

async function effectsOf(pair: AmqpPair, ...changes: PlannedAccessChange[]): Promise<readonly string[]> {
  const { broker, connections, destinations, amqp, access: controller } = pair.server;
  const { clock } = pair;
  const options = { certificateNames: 'ignore', anonymousName: '' } as const;
  const userRemoval = new UserRemoval({ broker, connections, destinations, options, clock });
  const deps = {
    broker,
    connections,
    amqp,
    access: controller,
    userRemoval,
    clock,
    profile: { ldap: { servers: [] } },
  };
  const { effects, warnings } = await settled(pair, previewAccess(deps, changes, false));
  expect(warnings).toEqual([]);
  return effects;
}

const filtersOf = (pair: AmqpPair, clientId: string): string[] =>
  Array.from(pair.server.broker.sessionOf(clientId)?.subscriptions.values() ?? [], ({ filter }) => filter);

test('the first rule: connected and offline clients are named, and nothing changes until it is added', async () => {
  const pair = await AmqpPair.start();
  const [screen, sensor] = [
    await pair.client('screen', false).connect(),
    await pair.client('sensor').connect(),
  ];
  await screen.subscribe('plant/#');
  expect(await sensor.hasAck(sensor.publish('1', 'plant/oven'), 1_000)).toBe(true);
  await pair.commit(open('van'), subscribe('van', 'routes/#'), open('kept'), subscribe('kept', 'news/today'));
  const worker = await OpenWireClient.connect(pair, { clientId: 'worker' });
  expect(await worker.consume('orders')).toBe('ok');
  const first = adding(rule('*', 'news/#'));
  expect(await effectsOf(pair, first)).toEqual([
    expect.stringContaining('the first rule'),
    '1 connected client will no longer be allowed to publish as before: "sensor" ("plant/oven")',
    '1 connected MQTT client will lose subscriptions, and be disconnected: "screen" ("plant/#")',
    expect.stringMatching(/^1 offline MQTT session will lose .*: "van" \("routes\/#"\)$/),
    '1 AMQP, OpenWire or STOMP client will lose producers or consumers: "worker" ("orders")',
  ]);
  // Of a file's rules, only those beyond the first 10,000 come too late.
  const [forVan, others] = [adding(rule('*', 'routes/#')), Array.from({ length: 9_999 }, () => first)];
  expect((await effectsOf(pair, ...others, forVan)).join()).toMatch(/^these are the first rules(?!.*"van")/);
  expect((await effectsOf(pair, first, ...others, forVan)).join()).toMatch(/until the others.*"van"/);
  await pair.run(1_000);
  expect([pair.server.broker.access.ruleCount, filtersOf(pair, 'van')]).toEqual([0, ['routes/#']]);
  await pair.commit(access(first));
  await pair.run(1_000);
  expect(filtersOf(pair, 'van')).not.toContain('routes/#');
  expect(filtersOf(pair, 'kept')).toEqual(['news/today']);
});

test('a denial, a removed rule and a group concern only those who lose something', async () => {
  const pair = await guarded();
  const [own, ofGroup] = [rule('ann', 'a/#'), rule('staff', 'b/#', { isGroup: true })];
  await pair.commit(
    ...[own, ofGroup, rule('guests', 'a/#', { isGroup: true, effect: 'deny' })].map((one) =>
      access(adding(one)),
    ),
    access({ type: 'joinGroup', name: 'bob', group: 'staff' }),
    ...[
      open('a1', { user: 'ann' }),
      subscribe('a1', 'a/x'),
      open('b1', { user: 'bob' }),
      subscribe('b1', 'b/x'),
    ],
  );
  const cases: [PlannedAccessChange, string[]][] = [
    [adding(rule('ann', 'c/#')), []],
    [adding(rule('*', 'a/y', { effect: 'deny' })), []],
    [adding(rule('*', '+/x', { effect: 'deny' })), ['a1', 'b1']],
    [{ type: 'removeRule', rule: own }, ['a1']],
    [{ type: 'removeRule', rule: ofGroup }, ['b1']],
    [{ type: 'leaveGroup', name: 'bob', group: 'staff' }, ['b1']],
    [{ type: 'joinGroup', name: 'ann', group: 'guests' }, ['a1']],
    // No earlier preview has left a trace.
    [adding(rule('*', 'z', { effect: 'deny' })), []],
  ];
  for (const [change, named] of cases)
    expect((await effectsOf(pair, change)).join().match(/[ab]1/g) ?? [], JSON.stringify(change)).toEqual(
      named,
    );
  expect(pair.server.broker.access.aclOf({ user: 'ann', clientId: '' }).maySubscribe('a/x')).toBe(true);
});

test("a new password names the user's clients, and a removal also its sessions and their messages", async () => {
  const pair = await guarded();
  for (const name of ['ann', 'bob']) await OpenWireClient.connect(pair, as(name));
  const vans = Array.from({ length: 12 }, (_, n) => `van-${n}`);
  await pair.commit(...vans.flatMap((id) => [open(id, { user: 'ann' }), subscribe(id, 't')]));
  await pair.commit(publish('t', '1'), publish('t', '2'));
  const disconnected = '1 client will be disconnected: "ann-app" of user "ann"';
  expect(await effectsOf(pair, { type: 'setPassword', name: 'ann' })).toEqual([disconnected]);
  expect(await effectsOf(pair, { type: 'addUser', name: 'ann' })).toEqual([]);
  expect(await effectsOf(pair, { type: 'removeUser', name: 'ann' })).toEqual([
    disconnected,
    expect.stringMatching(
      /^12 MQTT sessions will be deleted with 24 messages: "van-0" \(2 messages\), .* and 2 more$/,
    ),
  ]);
});

test('a shared subscription goes with its last member, and so do its messages', async () => {
  const pair = await guarded();
  const join = (id: string, user: string) => [
    open(id, { user }),
    { type: 'subscribe', clientId: id, subscriptions: [{ ...plainSubscription('v', 1), group: 'g' }] },
  ];
  await pair.commit(...join('van', 'ann'), publish('v', '1'), publish('v', '2'));
  const denial = (who: Rule['who']) =>
    adding({ effect: 'deny', who, action: 'subscribe', filter: 'v', clientId: null });
  const ann = { kind: 'user', name: 'ann' } as const;
  expect(await effectsOf(pair, { type: 'removeUser', name: 'ann' })).toEqual([
    expect.stringContaining('deleted with 2 messages'),
  ]);
  expect((await effectsOf(pair, denial(ann))).at(-1)).toMatch(
    /last member, and be deleted with 2 messages: "\$share\/g\/v"/,
  );
  await pair.commit(...join('truck', 'bob'));
  expect(await effectsOf(pair, { type: 'removeUser', name: 'ann' })).toEqual([
    expect.stringContaining('deleted with 0 messages'),
  ]);
});

test('the first user locks out the clients whose names were ignored', async () => {
  const pair = await guarded({}, { anonymous: 'allow' });
  await pair.commit(...['ann', 'bob'].map((name) => access({ type: 'removeUser', name })));
  await OpenWireClient.connect(pair, as('admin'));
  await pair.client('nameless').connect();
  expect(await effectsOf(pair, { type: 'addUser', name: 'ann' })).toEqual([
    '1 connected client will be refused at the next login: "admin-app"',
  ]);
  await pair.commit(user('ann'));
  expect(await new OpenWireClient(pair).logIn(as('admin'))).toMatch(/SecurityException/);
});

const profileWith = (...sets: string[]): Promise<Profile> =>
  loadProfile({
    ...{ file: 'peer.yaml', server: 'primary', home: '/nowhere', purpose: 'look' },
    sets: ['access.anonymous=allow', 'listeners.amqp.enabled=true', ...sets],
    text: 'server: primary\npair: { name: a, secret: a-secret-of-the-tests-0123456789 }\npeer: { host: 127.0.0.1 }\nlock: { kind: witness, at: 127.0.0.1 }\nstore: { path: store }\n',
  });

/** `running`: if settings wait for a restart. */
function settingsPreview(pair: AmqpPair, before: Profile, next: Profile, running = before) {
  const { broker, connections, amqp, access: controller, resolver, destinations } = pair.server;
  const deps = {
    ...{ broker, connections, amqp, access: controller, resolver, destinations },
    ...{ clock: pair.clock, isCurrent: true, certificates: new Map() },
    connectionsMaxOf: ({ memory }: Profile) => (memory.sizeMax === 0 ? 20_000 : 1),
  };
  return settled(pair, previewSettings(deps, { running, before, next }));
}

/** Each case has the settings in addition to `base`, and its effects. */
async function expectEffects(
  pair: AmqpPair,
  base: string[],
  cases: readonly (readonly [string, ...RegExp[]])[],
) {
  const before = await profileWith(...base);
  for (const [set, ...effects] of cases)
    expect(await settingsPreview(pair, before, await profileWith(...base, set)), set).toMatchObject({
      effects: effects.map((one) => expect.stringMatching(one)),
      warnings: [],
    });
}

test('settings: messages that are dropped or expire, publishers that are refused, and clients that are locked out', async () => {
  const pair = await AmqpPair.start();
  await pair.client('screen').connect();
  await pair.commit(open('van'), subscribe('van', 't'), open('empty'));
  await pair.commit(...Array.from({ length: 100 }, (_, n) => publish('t', String(n))));
  await pair.commit({
    type: 'closeSession',
    clientId: 'van',
    at: pair.server.connections.now(),
    expirySeconds: null,
  });
  const previewOf = async (...sets: string[]) => {
    const [before, next] = [await profileWith(), await profileWith(...sets)];
    return settingsPreview(pair, before, next);
  };
  const cases: [string[], RegExp][] = [
    [
      ['mqtt.queueMessagesMax=10', 'mqtt.queueWhenFull=dropOldest'],
      /^1 MQTT session .* will drop 91 messages.*: "van" \(91 of 100\)$/,
    ],
    [['mqtt.queueMessagesMax=100'], /publishers are refused .*: "van" \(100 messages\)$/],
    [
      ['mqtt.sessionExpiryMax=1 h'],
      /^1 offline MQTT session will be deleted with 100 messages, unless .* 1 h: "van"/,
    ],
    [
      ['access.anonymous=deny'],
      /^after the restart, 1 connected client will be refused at the next login: "screen"$/,
    ],
    [
      ['access.withoutRules=deny'],
      /^after the restart, 1 offline MQTT session will lose subscriptions.*"van"/,
    ],
    [
      ['listeners.mqtt.port=1999'],
      /^after the restart, 1 connected client will no longer reach listeners.mqtt .* 1883: "screen"$/,
    ],
  ];
  for (const [sets, effect] of cases)
    expect(await previewOf(...sets)).toMatchObject({
      effects: [expect.stringMatching(effect)],
      warnings: [],
    });
  expect(await previewOf('mqtt.queueMessagesMax=101')).toEqual({ effects: [], warnings: [], delays: [] });
  expect((await previewOf('mqtt.packetSizeMax=8 MiB')).delays).toEqual([
    '1 MQTT client will keep the old mqtt.packetSizeMax until the next connection: "screen"',
  ]);
});

test("settings: a forward's new limits drop old or new messages, or refuse publishers", async () => {
  const pair = await AmqpPair.start();
  const withLimits = (...limits: string[]) =>
    profileWith(
      'forwards.cloud.from=t',
      'forwards.cloud.to=mqtt://127.0.0.1',
      ...limits.map((one) => `forwards.cloud.limits.${one}`),
    );
  const before = await withLimits();
  await pair.commit(
    ...forwardQueues(before.forwards).map((queue) => ({ type: 'declareQueue', ...queue }) as const),
  );
  await pair.run(120_000);
  const now = pair.server.connections.now();
  await pair.commit(...[100_000, 90_000, 0].map((age) => publish('t', 'x', { arrivedAt: now - age })));
  const cases: [string[], RegExp[]][] = [
    [['ageMax=1 min'], [/^1 forward will drop .* older than limits.ageMax: "cloud" \(2 of 3\)$/]],
    [['ageMax=1 h', 'messagesMax=4'], []],
    [['messagesMax=3'], [/^1 forward .* publishers are refused .*: "cloud" \(3 messages\)$/]],
    [['messagesMax=3', 'full=dropNewest'], [/^1 forward .* new messages are dropped .*: "cloud"/]],
    [['messagesMax=3', 'full=dropOldest'], [/will drop 1 of its 3 messages/]],
  ];
  for (const [limits, effects] of cases) {
    expect(await settingsPreview(pair, before, await withLimits(...limits)), limits.join()).toMatchObject({
      effects: effects.map((one) => expect.stringMatching(one)),
      warnings: [],
    });
  }
});

test('settings: a change that waits for a restart is undone without a warning, and changed again with a true one', async () => {
  const pair = await AmqpPair.start();
  await pair.client('screen').connect();
  const running = await profileWith();
  const [waiting, other] = [
    await profileWith('listeners.mqtt.port=1999'),
    await profileWith('listeners.mqtt.port=2000'),
  ];
  expect((await settingsPreview(pair, waiting, running, running)).effects).toEqual([]);
  expect((await settingsPreview(pair, waiting, other, running)).effects).toEqual([
    expect.stringContaining('port 1883'),
  ]);
  const unrelated = await profileWith('listeners.mqtt.port=1999', 'log.level=debug');
  expect((await settingsPreview(pair, waiting, unrelated, running)).effects).toEqual([]);
});

test('settings: queues and forwards that lose topics or expired messages, and consumers that lose a queue', async () => {
  const pair = await guarded();
  const base = [
    ...[
      'queues.orders.from=[shop/#, till/1]',
      'queues.orders.whenExpired=deadLetter',
      'queues.other.from=secret',
    ],
    ...['forwards.db.from=[shop/#, hall]', 'forwards.db.to=http://127.0.0.1'],
  ];
  const profile = await profileWith(...base);
  void pair.server.setQueues(profileQueues(profile));
  await pair.commit(
    ...forwardQueues(profile.forwards).map((queue) => ({ type: 'declareQueue', ...queue }) as const),
    ...[rule('*', '#'), rule('*', '$queue/#'), rule('ann', 'secret', { effect: 'deny' })].map((one) =>
      access(adding(one)),
    ),
  );
  const now = pair.server.connections.now();
  await pair.commit(
    ...[now + 1e6, null].map((expiresAt) => publish('shop/1', 'x', { arrivedAt: now, expiresAt })),
  );
  const ann = await OpenWireClient.connect(pair, as('ann'));
  expect(await ann.consume('orders')).toBe('ok');
  const loses = /will lose producers or consumers: "ann-app" of user "ann" \("orders"\)$/;
  await expectEffects(pair, base, [
    ['queues.orders.from=[shop/#, till/+]'],
    ['queues.orders.from=[shop/1, till/#]', /^1 queue will get no new messages .*: "orders" \("shop\/#"\)$/],
    ['queues.orders.from=[shop/#, till/1, secret]', loses],
    ['queues.other.deadLetterQueue=orders', loses],
    [
      'queues.orders.whenExpired=drop',
      /^1 queue will drop the messages that have an expiry.*: "orders" \(1 of 2\)$/,
    ],
    ['queues.orders.timeToLive=1 s'],
    ['forwards.db.from=shop/#', /^1 forward will get no new messages .*: "db" \("hall"\)$/],
    ['forwards.db.expired=drop', /^1 forward will drop the messages that have an expiry.*: "db" \(1 of 2\)$/],
    ['forwards.db.to=mqtt://127.0.0.1', /^1 forward will drop the messages that have an expiry/],
    ['forwards.db.expired=send'],
    ['forwards.db.enabled=false'],
  ]);
  void pair.server.setQueues(
    profileQueues(await profileWith(...base, 'queues.other.deadLetterQueue=orders')),
  );
  await pair.run(1_000);
  expect(ann.errors).toContain('collects');
});

test('settings: AMQP, OpenWire and STOMP clients that do what would be refused', async () => {
  const pair = await guarded({ xaRecoveryUsers: ['bob'] }, { anonymous: 'allow' });
  const ann = await loggedIn(pair, 'ann');
  await ann.receiver('topic://plant/+');
  await ann.receiver('topic://prices');
  await ann.receiver(null, { isDynamic: true });
  await OpenWireClient.connect(pair, as('bob'));
  const script = await StompClient.connect(pair, 'accept-version:1.2|client-id:script');
  const send = frame('SEND|destination:orders|transaction:t', 'x'.repeat(3_000));
  await script.send(frame('BEGIN|transaction:t'), send, send, frame('COMMIT|transaction:t'));
  await expectEffects(
    pair,
    ['amqp.xaRecoveryUsers=bob'],
    [
      [
        'amqp.plainWithoutTls=deny',
        /^after the restart, 2 connected clients .* password without TLS: "ann".*"bob-app"/,
      ],
      [
        'amqp.saslMechanisms=SCRAM-SHA-256',
        /1 connected client will have to log in with SCRAM-SHA-256.*: "ann"/,
      ],
      ['amqp.saslMechanisms=PLAIN'],
      ['amqp.plainAddress=topic', /1 connected client will use a topic .*: "script"$/],
      ['amqp.topicNames=activemq', /1 connected client will no longer reach .*: "ann" .*\("plant\/\+"\)$/],
      ['amqp.messageSizeMax=2 KiB', /1 connected client will be refused messages .*: "script" \(2.9 KiB\)$/],
      ['amqp.messageSizeMax=4 KiB'],
      ['amqp.transactionSizeMax=4 KiB', /refused transactions .*: "script"/],
      ['amqp.transactionMessagesMax=1', /refused transactions .*: "script" \(2\)$/],
      ['amqp.transactionMessagesMax=2'],
      ['amqp.linksMax=2', /amqp.linksMax may be refused some: "ann" .*\(3\)$/],
      ['amqp.xaRecoveryUsers=ann', /XA branches of other users: "bob-app"/],
      ['mqtt.subscriptionsMax=2', /^1 connected client will be refused subscriptions .*: "ann"/],
      [
        'autoQueues.temporaryMax=1',
        /^autoQueues.temporaryMax will be reached, with 1 in use/,
        /^1 user .*: "ann" \(1\)$/,
      ],
      ['autoQueues.countMax=1', /^autoQueues.countMax will be reached/],
      ['autoQueues.countMax=5'],
      [
        'memory.sizeMax=128 MiB',
        /^after the restart, 2 connected clients above the limit for memory.sizeMax/,
      ],
    ],
  );
});

test('settings: temporary destinations that would need a rule', async () => {
  const pair = await guarded();
  await pair.commit(access(adding(rule('*', 'news'))));
  await (await loggedIn(pair, 'ann')).receiver(null, { isDynamic: true });
  await expectEffects(
    pair,
    [],
    [['access.temporaryRights=rule', /will lose producers or consumers: "ann" .*"temp\//]],
  );
});

test('settings: a floating address that goes, and memory for subscribers that is in use', async () => {
  const server = new ConnectionHarness();
  await server.connections.open();
  const slow = server.connected('slow');
  slow.send(subscribePacket(1, 't'));
  server.proposals.commit();
  for (let n = 0; n < 40; n += 1) server.proposals.propose(publish('t', 'x'.repeat(500_000)), null);
  server.proposals.commit();
  const before = await profileWith(
    'addresses.site.address=10.0.0.10/24',
    'addresses.site.interface=eth0',
    'listeners.mqtt.host=0.0.0.0',
  );
  const next = await profileWith('mqtt.localQueuesSizeMax=16 MiB', 'listeners.mqtt.host=0.0.0.0');
  const profiles = { running: before, before, next };
  expect(runToCompletion(limitEffects(server, profiles))).toEqual([
    expect.stringMatching(/localQueuesSizeMax will be exceeded.*: "slow" \(40 messages\)$/),
  ]);
  const connections = ['10.0.0.10', '10.0.0.1'].map((localAddress) => ({
    ...{ listener: { name: 'mqtt' }, login: { origin: {} }, route: { localAddress } },
    identity: { clientId: `at ${localAddress}`, user: null },
  }));
  expect(
    runToCompletion(listenerEffects(connections, profiles, { running: new Map(), next: new Map() })),
  ).toEqual([
    '1 connected client will no longer reach listeners.mqtt at the address 10.0.0.10: "at 10.0.0.10"',
  ]);
});

test('a preview that fails or does not end becomes a warning', async () => {
  const pair = await AmqpPair.start();
  function* failing(): Generator<number, string> {
    yield 1;
    throw new Error('a bug');
  }
  expect(await runPreview(pair.clock, failing(), (warning) => warning)).toMatch(/failed \(a bug\)/);
  const timers: (() => void)[] = [];
  const frozen = {
    now: () => 0,
    soon: () => undefined,
    after: (_: number, run: () => void) => (timers.push(run), () => undefined),
  };
  function* endless(): Generator<number, string> {
    for (;;) yield 1_000;
  }
  const late = runPreview(frozen as never, endless(), (warning) => warning);
  for (const run of timers) run();
  expect(await late).toMatch(/took more than 5 s/);
});

test('settings: limits on waiting messages, on declarations and on virtual hosts', async () => {
  const pair = await AmqpPair.start();
  await pair.fill('q', 'a', 'b', 'c');
  const base = ['amqp.virtualHosts=billing'];
  await expectEffects(pair, base, [
    [
      'queueSettings={q: {readyMax: 2}}',
      /"q" has 3 messages, and will remove at once those beyond its new readyMax/,
    ],
    ['queueSettings={q: {readyMax: 3}}'],
    ['queueSettings={q: {messageTtl: 1 h}}', /beyond its new messageTtl/],
    ['autoQueues.exchangesMax=0', /autoQueues.exchangesMax.*new exchanges/],
    ['amqp.virtualHosts=other', /the virtual host "billing"/],
  ]);
});
