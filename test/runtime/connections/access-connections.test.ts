/**
 * The effect of users and rules on clients, from CONNECT to the loss of a permission. Source: MQTT 3.1.1
 * §5.4.
 */
import { scryptSync } from 'node:crypto';
import { expect, test } from 'vitest';
import { DEFAULT_SCRYPT_COST, type AccessOp, type Rule } from '../../../src/core/access/index.ts';
import { Broker, LOSS_MARK, plainSubscription } from '../../../src/core/broker/index.ts';
import type { PasswordHashing } from '../../../src/ports/index.ts';
import {
  connectPacket,
  pubackPacket,
  publishPacket,
  pubrelPacket,
  ConnectionHarness,
  type ConnectionHarnessDeps,
  subscribePacket,
  type MemoryClient,
} from '../../support/memory/connection-harness.ts';
import { collecting } from './jms/small-queue.ts';

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
const SALT = Buffer.from('a salt of 16 byt');
const quick = (password: Uint8Array | string): Buffer => scryptSync(password, SALT, 32, { N: 2, r: 1, p: 1 });

/** Hashes quickly, unless it is paused. */
class Hashing implements PasswordHashing {
  isHeld = false;
  #held: (() => void)[] = [];

  async scrypt(password: Uint8Array): Promise<Uint8Array> {
    if (this.isHeld) await new Promise<void>((resolve) => this.#held.push(resolve));
    return quick(password);
  }

  pbkdf2(): Promise<Uint8Array> {
    return Promise.reject(new Error('no password here is from Mosquitto'));
  }

  release(): Promise<void> {
    this.isHeld = false;
    for (const resolve of this.#held.splice(0)) resolve();
    return turn();
  }
}

type MqttSettings = ConstructorParameters<typeof ConnectionHarness>[0];

class Guarded extends ConnectionHarness {
  readonly hashing: Hashing;

  constructor(access: ConnectionHarnessDeps['access'] = {}, broker = new Broker(), mqtt: MqttSettings = {}) {
    const hashing = new Hashing();
    super(mqtt, broker, { access, hashing });
    this.hashing = hashing;
  }

  static async open(
    users: readonly string[],
    rules: readonly string[] = [],
    access: ConnectionHarnessDeps['access'] = {},
    mqtt: MqttSettings = {},
  ): Promise<Guarded> {
    const server = new Guarded(access, new Broker(), mqtt);
    await server.connections.open();
    server.change(...users.map((name) => userOp(name)), ...rules.map((words) => ruleOp('addRule', words)));
    return server;
  }

  change(...ops: readonly AccessOp[]): void {
    for (const change of ops) this.proposals.propose({ type: 'access', change }, null);
    this.proposals.commit();
  }

  /** Connects a client whose password is its own name, and returns the answer. */
  async login(
    user: string | null,
    clientId: string,
    more: Parameters<typeof connectPacket>[1] = {},
  ): Promise<{ client: MemoryClient; answer: string }> {
    const client = this.client();
    client.send(connectPacket(clientId, user === null ? more : { login: [user, user], ...more }));
    await turn();
    this.proposals.commit();
    return { client, answer: client.received() };
  }

  async in(
    user: string | null,
    clientId: string,
    more: Parameters<typeof connectPacket>[1] = {},
  ): Promise<MemoryClient> {
    const { client, answer } = await this.login(user, clientId, more);
    expect(answer.slice(0, 4)).toBe('2002');
    expect(answer.slice(6)).toBe('00');
    return client;
  }

  /** Sends packets, commits everything, and returns the answers. */
  async say(client: MemoryClient, ...packets: readonly Buffer[]): Promise<string[]> {
    client.send(...packets);
    await turn();
    this.proposals.commit();
    return client.packets();
  }

  codes(): string[] {
    return this.lines.flatMap(({ code }) => code ?? []);
  }
}

const userOp = (name: string, password = name): AccessOp => ({
  type: 'setUser',
  name,
  credential: { password: { cost: DEFAULT_SCRYPT_COST, salt: SALT, hash: quick(password) }, scram: null },
});

/** `allow ann publish a/#`. */
function ruleOp(type: 'addRule' | 'removeRule', words: string): AccessOp {
  const [effect = '', who = '', action = '', filter = ''] = words.split(' ');
  return { type, rule: { effect, who, action, filter, clientId: null } as Rule }; // The kind of names in the tests.
}

const addRule = (words: string): AccessOp => ruleOp('addRule', words);
const removeRule = (words: string): AccessOp => ruleOp('removeRule', words);

test('a wrong password gets code 4, no user name code 5 where nobody may be anonymous, and nothing is done for either', async () => {
  const server = await Guarded.open(['ann'], [], { anonymous: 'deny' });
  const cases: [Parameters<typeof connectPacket>[1], string, string][] = [
    [{ login: ['ann', 'my-guess'] }, '20020004', 'LS_ACCESS_PASSWORD'],
    [{ login: ['bob', 'ann'] }, '20020004', 'LS_ACCESS_PASSWORD'],
    [{}, '20020005', 'LS_ACCESS_ANONYMOUS'],
  ];
  for (const [more, answer, code] of cases) {
    const client = server.client();
    client.send(Buffer.concat([connectPacket('c', more), subscribePacket(1, '#')]));
    await turn();
    expect(server.proposals.ops).toEqual([]);
    expect([client.received(), client.isOpen]).toEqual([answer, false]);
    expect(server.codes()).toContain(code);
  }
  expect(JSON.stringify(server.lines)).not.toContain('my-guess');
});

test('the name in the certificate that a stream brings is the user, with the rights of that user', async () => {
  const server = await Guarded.open(['press'], ['allow press publish press/#'], {
    anonymous: 'deny',
    certificateNames: 'known',
  });
  const press = server.client('press');
  expect(await server.say(press, connectPacket('c'))).toEqual(['20020000']);
  await server.say(press, publishPacket('press/heat', 'm', 1));
  expect(server.codes()).toEqual([]);
  await server.say(press, publishPacket('pump/heat', 'm', 2));
  expect(server.codes()).toEqual(['LS_ACCESS_PUBLISH', 'LS_MQTT_DENIED']);
  for (const [name, code] of [
    ['ghost', 'LS_ACCESS_CERTIFICATE'],
    [null, 'LS_ACCESS_ANONYMOUS'],
  ] as const) {
    const client = server.client(name);
    client.send(connectPacket('d'));
    await turn();
    expect([client.received(), client.isOpen]).toEqual(['20020005', false]);
    expect(server.codes()).toContain(code);
  }
});

test('what came right behind a CONNECT waits until its password is checked and its session is open', async () => {
  const server = await Guarded.open(['ann']);
  server.hashing.isHeld = true;
  const client = server.client();
  client.send(Buffer.concat([connectPacket('c', { login: ['ann', 'ann'] }), subscribePacket(1, 't')]));
  await turn();
  expect(server.proposals.ops).toEqual([]);
  await server.hashing.release();
  expect(server.proposals.ops).toEqual(['openSession']);
  server.proposals.commit();
  expect(client.packets()).toEqual(['20020000', '9003000101']);
});

test('a client whose password waits to be checked is not silent, however long it takes; one that goes meanwhile leaves nothing', async () => {
  const server = await Guarded.open(['ann', 'bob']);
  server.hashing.isHeld = true;
  const [waiting, gone] = [server.client(), server.client()];
  waiting.send(connectPacket('w', { login: ['ann', 'ann'] }));
  gone.send(connectPacket('g', { login: ['bob', 'bob'] }));
  await server.clock.run(60_000);
  expect([waiting.isOpen, gone.isOpen]).toEqual([true, true]);
  gone.dropConnection();
  await turn();
  await server.hashing.release();
  expect(server.proposals.ops).toEqual(['openSession']);
  server.proposals.commit();
  expect([waiting.received(), gone.received()]).toEqual(['20020000', '']);
});

test('a client that has left while its password waits is let go, unless it has sent more than its CONNECT', async () => {
  const server = await Guarded.open(['ann']);
  server.hashing.isHeld = true;
  const [gone, quick] = [server.client(), server.client()];
  const connect = connectPacket('c', { login: ['ann', 'ann'] });
  gone.send(connect);
  quick.send(Buffer.concat([connect, subscribePacket(1, 't')]));
  await turn();
  gone.finish();
  quick.finish();
  expect([gone.isOpen, quick.isOpen]).toEqual([false, true]);
  await server.hashing.release();
  server.proposals.commit();
  expect(quick.packets()).toEqual(['20020000', '9003000101']);
});

test('a password found right during a drain lets its client in after an undrain, if its user is still there', async () => {
  const server = await Guarded.open(['ann', 'bob']);
  server.hashing.isHeld = true;
  const [stays, removed] = [server.client(), server.client()];
  stays.send(connectPacket('s', { login: ['ann', 'ann'] }));
  removed.send(connectPacket('r', { login: ['bob', 'bob'] }));
  await turn();
  await server.connections.drain();
  await server.hashing.release();
  expect(server.proposals.ops).toEqual([]);
  server.change({ type: 'removeUser', name: 'bob' });
  server.connections.undrain();
  server.proposals.commit();
  expect([stays.received(), removed.received()]).toEqual(['20020000', '20020005']);
});

test.each([1, 2] as const)(
  'a denied message with QoS %d ends the connection after the earlier acknowledgements, and is a problem until a rule allows it [MQTT-3.3.5-2]',
  async (qos) => {
    const server = await Guarded.open(['ann', 'eve'], ['allow ann both #', 'allow eve publish ok']);
    const ann = await server.in('ann', 'a');
    await server.say(ann, subscribePacket(1, '#'));
    const eve = await server.in('eve', 'e', { isDurable: true });
    expect([await server.say(eve, publishPacket('no', 'x')), eve.isOpen]).toEqual([[], true]);
    expect(server.connections.deniedPublishers.list()).toEqual([]);
    const packets = [
      publishPacket('ok', 'before', 1),
      publishPacket('no', 'x', 2, false, qos),
      publishPacket('ok', 'after', 3),
    ];
    expect([await server.say(eve, ...packets), eve.isOpen]).toEqual([['40020001'], false]);
    expect(ann.packets()).toEqual(['ok=before q1 #1']);
    expect(server.connections.deniedPublishers.list()).toEqual([{ clientId: 'e', user: 'eve', topic: 'no' }]);
    server.change(addRule('allow eve publish no'));
    expect(server.connections.deniedPublishers.list()).toEqual([]);
  },
);

test('with whenDenied: drop, a message that must not be published is acknowledged, reaches nobody, and is told of without its payload [MQTT-3.3.5-2]', async () => {
  const server = await Guarded.open(
    ['ann', 'eve'],
    ['allow ann both #', 'allow eve publish ok'],
    {},
    { whenDenied: 'drop' },
  );
  const ann = await server.in('ann', 'a');
  await server.say(ann, subscribePacket(1, '#'));
  const eve = await server.in('eve', 'e', { isDurable: true });
  expect(
    await server.say(
      eve,
      publishPacket('no', 'payload', 1),
      publishPacket('no', 'payload', 2, true),
      publishPacket('no', 'payload', 3, false, 2),
      pubrelPacket(3),
      publishPacket('no', 'payload'),
      publishPacket('ok', 'fine', 4),
      publishPacket('$SYS/broker/version', 'payload', 5),
    ),
  ).toEqual(['40020001', '40020002', '50020003', '70020003', '40020004', '40020005']);
  expect(ann.packets()).toEqual(['ok=fine q1 #1']);
  expect(server.connections.stats().retainedMessages).toBe(0);
  const told = server.lines.filter(({ code }) => code === 'LS_ACCESS_PUBLISH');
  expect(told).toHaveLength(1);
  expect(told[0]?.text).toBe(
    'A client (user "eve", client "e") published to "no", but no rule allows it. The message was not published. See `lockstep rule list`',
  );
  expect(JSON.stringify(server.lines)).not.toContain('payload');
});

test('a filter that reaches what must not be read gets 0x80 and nothing of it [MQTT-3.9.3-1]', async () => {
  const server = await Guarded.open(
    ['ann'],
    ['allow * publish #', 'allow ann subscribe a/#', 'deny ann subscribe a/secret'],
  );
  for (const isDurable of [true, false]) {
    const ann = await server.in('ann', `a${isDurable}`, { isDurable });
    expect(
      await server.say(ann, subscribePacket(1, '#'), subscribePacket(2, 'a/#'), subscribePacket(3, 'a/b')),
    ).toEqual(['9003000180', '9003000280', '9003000301']);
    const writer = await server.in(null, 'w');
    await server.say(
      writer,
      publishPacket('a/secret', 's', 1),
      publishPacket('a/b', 'm', 2),
      publishPacket('c', 'n', 3),
    );
    expect(ann.packets()).toEqual(['a/b=m q1 #1']);
  }
});

test('a will is checked as a message is, before anything is done', async () => {
  const server = await Guarded.open(['ann', 'eve'], ['allow ann both #', 'allow eve both eve/#']);
  const eve = await server.in('eve', 'e');
  const { client, answer } = await server.login('eve', 'e', { will: 'bye' });
  expect([answer, client.isOpen, eve.isOpen]).toEqual(['20020005', false, true]);
  expect(server.codes()).toContain('LS_ACCESS_WILL');
  expect((await server.login('ann', 'a', { will: 'bye' })).answer).toBe('20020000');
});

test("nobody gets another user's session, connected or not, nor ends it, nor its client (MQTT 3.1.1 §5.4.2)", async () => {
  const server = await Guarded.open(['ann', 'eve']);
  const ann = await server.in('ann', 'pump', { isDurable: true });
  await server.say(ann, subscribePacket(1, 't'));
  const thefts = async (): Promise<string[]> => [
    (await server.login('eve', 'pump', { isDurable: true })).answer,
    (await server.login('eve', 'pump')).answer,
    (await server.login(null, 'pump')).answer,
  ];
  expect(await thefts()).toEqual(['20020005', '20020005', '20020005']);
  expect(ann.isOpen).toBe(true);
  ann.dropConnection();
  await turn();
  server.proposals.commit();
  const eve = await server.in('eve', 'e');
  await server.say(eve, publishPacket('t', 'm', 1));
  expect(await thefts()).toEqual(['20020005', '20020005', '20020005']);
  const back = await server.login('ann', 'pump', { isDurable: true });
  expect(back.answer.slice(0, 8)).toBe('20020100');
  // Her clean session belongs to her too, while she is connected.
  const clean = await server.in('ann', 'tap');
  expect((await server.login('eve', 'tap')).answer).toBe('20020005');
  expect(clean.isOpen).toBe(true);
});

test('a session of an anonymous client can be continued by any user, and then belongs to that user', async () => {
  const server = await Guarded.open([]);
  const before = await server.in(null, 'pump', { isDurable: true });
  await server.say(before, subscribePacket(1, 't'));
  server.change(userOp('ann'), userOp('eve'));
  expect((await server.login('ann', 'pump', { isDurable: true })).answer).toBe('20020100');
  expect(before.isOpen).toBe(false);
  expect((await server.login('eve', 'pump', { isDurable: true })).answer).toBe('20020005');
  expect((await server.login(null, 'pump', { isDurable: true })).answer).toBe('20020005');
});

test('the session of a user who was removed makes way for the next one, who gets nothing of it', async () => {
  const server = await Guarded.open(['ann', 'eve']);
  const ann = await server.in('ann', 'pump', { isDurable: true });
  await server.say(ann, subscribePacket(1, 't'));
  server.change({ type: 'removeUser', name: 'ann' });
  expect(ann.isOpen).toBe(false);
  await turn();
  const writer = await server.in('eve', 'w');
  await server.say(writer, publishPacket('t', 'for ann', 1));
  const { client, answer } = await server.login('eve', 'pump', { isDurable: true });
  expect(answer).toBe('20020000');
  expect(await server.say(client, subscribePacket(1, 'u'), publishPacket('t', 'm', 2))).toEqual([
    '9003000101',
    '40020002',
  ]);
  expect(server.broker.sessionOf('pump')?.user).toBe('eve');
});

test('who was removed, or has another password now, is disconnected at once, and its will is published; others stay', async () => {
  const server = await Guarded.open(['ann', 'bob', 'eve']);
  const bob = await server.in('bob', 'b');
  await server.say(bob, subscribePacket(1, 'wills'));
  const [ann, eve, nobody] = [
    await server.in('ann', 'a', { will: 'ann has gone' }),
    await server.in('eve', 'e', { will: 'eve has gone' }),
    await server.in(null, 'n'),
  ];
  server.change({ type: 'removeUser', name: 'ann' });
  expect([ann.isOpen, eve.isOpen, bob.isOpen, nobody.isOpen]).toEqual([false, true, true, true]);
  server.change(userOp('eve', 'another'));
  expect([eve.isOpen, bob.isOpen]).toEqual([false, true]);
  await turn();
  server.proposals.commit();
  expect(bob.packets()).toEqual(['wills=ann has gone q1 #1', 'wills=eve has gone q1 #2']);
  expect(server.codes()).toContain('LS_ACCESS_REVOKED');
  expect((await server.login('eve', 'e')).answer).toBe('20020004');
});

test('when rules change, subscriptions that they do not allow any more end: of clients that are here, and of sessions that wait', async () => {
  const server = await Guarded.open(['ann', 'eve'], ['allow * publish #', 'allow ann subscribe #']);
  const [durable, clean, away] = [
    await server.in('ann', 'durable', { isDurable: true }),
    await server.in('ann', 'clean'),
    await server.in('ann', 'away', { isDurable: true }),
  ];
  for (const client of [durable, clean, away])
    await server.say(client, subscribePacket(1, 'a'), subscribePacket(2, 'b/#'));
  away.dropConnection();
  await turn();
  server.change(addRule('deny ann subscribe b/secret'));
  await server.clock.run(1_000);
  await settled(server);
  expect([durable.isOpen, clean.isOpen]).toEqual([false, false]);
  expect(server.codes()).toEqual(expect.arrayContaining(['LS_ACCESS_UNSUBSCRIBED', 'LS_ACCESS_RESUBSCRIBE']));
  const writer = await server.in('eve', 'w');
  await server.say(writer, publishPacket('b/x', 'no', 1), publishPacket('a', 'yes', 2));
  for (const clientId of ['durable', 'away']) {
    // A CONNACK can be lost, so only a SUBSCRIBE ends this.
    await server.login('ann', clientId, { isDurable: true });
    const { client, answer } = await server.login('ann', clientId, { isDurable: true });
    expect(answer.slice(0, 8)).toBe(NO_SESSION);
    expect(answer).toContain(Buffer.from('yes').toString('hex'));
    expect(answer).not.toContain(Buffer.from('no').toString('hex'));
    await settled(server);
    expect(await server.say(client, subscribePacket(1, 'b/#'))).toEqual(['9003000180']);
    expect((await server.login('ann', clientId, { isDurable: true })).answer.slice(0, 8)).toBe(
      SESSION_PRESENT,
    );
  }
});

const subscriptionCount = ({ broker }: Guarded): number =>
  [...(broker.sessionOf('c')?.subscriptions.keys() ?? [])].filter((one) => one !== LOSS_MARK.filter).length;

const [NO_SESSION, SESSION_PRESENT] = ['20020000', '20020100'];

async function settled(server: Guarded): Promise<void> {
  for (let round = 0; round < 3; round += 1) {
    server.proposals.commit();
    await server.clock.run(200);
  }
}

test('a client that has lost a subscription first finishes its QoS 2, and reads what would end with its session', async () => {
  const server = await Guarded.open(['ann'], ['allow ann both #']);
  const [away, clean] = [
    await server.in('ann', 'away', { isDurable: true }),
    await server.in('ann', 'clean'),
  ];
  for (const client of [away, clean]) await server.say(client, subscribePacket(1, 'b'));
  await server.say(clean, subscribePacket(2, 'a'));
  await server.say(away, publishPacket('a', 'x', 7, false, 2));
  away.dropConnection();
  await turn();
  server.change(addRule('deny ann subscribe b'));
  await settled(server);
  const back = await server.login('ann', 'away', { isDurable: true });
  await settled(server);
  expect([back.answer, back.client.isOpen, clean.isOpen]).toEqual([SESSION_PRESENT, true, true]);
  await server.say(back.client, pubrelPacket(7));
  await server.say(clean, pubackPacket(1));
  await settled(server);
  expect([back.client.isOpen, clean.isOpen]).toEqual([false, false]);
  expect((await server.login('ann', 'away', { isDurable: true })).answer).toBe(NO_SESSION);
});

test('a consumer loses a queue that starts to collect a denied topic', async () => {
  const server = await Guarded.open(
    ['ann'],
    ['allow ann subscribe $queue/#', 'deny ann subscribe plant/secret/#'],
  );
  const collect = (from: string): void => {
    server.proposals.propose(collecting('alarms', from), null);
    server.proposals.commit();
  };
  collect('plant/7/alarm');
  const ann = await server.in('ann', 'a');
  expect(await server.say(ann, subscribePacket(1, '$queue/alarms'))).toEqual(['9003000101']);
  await settled(server);
  expect(ann.isOpen).toBe(true);
  collect('plant/+/alarm');
  await settled(server);
  expect(ann.isOpen).toBe(false);
  const again = await server.in('ann', 'a');
  for (const filter of ['$queue/alarms', '$share/g/$queue/alarms', '$queue/DLQ.alarms'])
    expect(await server.say(again, subscribePacket(1, filter))).toEqual(['9003000180']);
});

test('a thousand sessions that wait lose what they must, some at a time', async () => {
  const server = await Guarded.open([], ['allow * both #']);
  for (let n = 0; n < 1_200; n += 1) {
    server.proposals.propose(
      {
        type: 'openSession',
        clientId: `c${n}`,
        user: null,
        isClean: false,
        expirySeconds: 60,
        queue: { messages: 9, bytes: 99, whenFull: 'refuse' },
        will: null,
      },
      null,
    );
    const subscriptions = [plainSubscription('x', 1)];
    server.proposals.propose({ type: 'subscribe', clientId: `c${n}`, subscriptions }, null);
  }
  server.proposals.commit();
  const subscribed = (): number =>
    [...server.broker.sessions()].filter((session) => session.subscriptions.has('x')).length;
  expect(subscribed()).toBe(1_200);
  server.change(addRule('deny * subscribe x'));
  expect(subscribed()).toBeGreaterThan(0);
  await server.clock.run(100);
  server.proposals.commit();
  expect(subscribed()).toBe(0);
});

/**
 * Returns the maximum number of rules checked in a turn, and the number of turns until everything is done.
 */
async function longestTurn(server: Guarded): Promise<{ looked: number; turns: number }> {
  let [looked, turns] = [0, 0];
  for (let quiet = 0; quiet < 5; turns += 1) {
    const before = server.broker.access.rulesChecked;
    await server.clock.runUntil(() => server.broker.access.rulesChecked > before, 1);
    server.proposals.commit();
    const now = server.broker.access.rulesChecked - before;
    looked = Math.max(looked, now);
    quiet = now === 0 ? quiet + 1 : 0;
  }
  return { looked, turns };
}

test('a user who is added, and a rule that only gives, make nobody be looked at, however many rules there are', async () => {
  const rules = Array.from({ length: 300 }, (_, n) => `allow * both site/${n}/#`);
  const server = await Guarded.open(['ann'], rules);
  for (let n = 0; n < 50; n += 1) {
    const client = await server.in('ann', `c${n}`, { isDurable: n % 2 === 0 });
    await server.say(client, subscribePacket(1, `site/${n}/#`));
  }
  await longestTurn(server);
  const before = server.broker.access.rulesChecked;
  server.change(userOp('bob'), addRule('allow * both more/#'), addRule('deny * both more/x'));
  server.change(removeRule('deny * both more/x'));
  await longestTurn(server);
  const withDeny = server.broker.access.rulesChecked - before;
  expect(withDeny).toBeGreaterThan(0);
  server.change(userOp('eve'), addRule('allow * both most/#'));
  await longestTurn(server);
  expect(server.broker.access.rulesChecked - before).toBe(withDeny);
});

test('one client with thousands of subscriptions is looked at piece by piece, and loses them all', async () => {
  const server = await Guarded.open(['ann'], ['allow * both #']);
  const client = await server.in('ann', 'c', { isDurable: true });
  const subscriptions = Array.from({ length: 4_000 }, (_, n) => plainSubscription(`a/${n}`, 1));
  server.proposals.propose({ type: 'subscribe', clientId: 'c', subscriptions }, null);
  server.proposals.commit();
  await longestTurn(server);
  server.change(addRule('deny * subscribe a/+'));
  const { looked, turns } = await longestTurn(server);
  expect(looked).toBeLessThan(1_100);
  expect(turns).toBeGreaterThan(4);
  expect([...(server.broker.sessionOf('c')?.subscriptions.values() ?? [])]).toEqual([LOSS_MARK]);
  await settled(server);
  expect(client.isOpen).toBe(false);
});

test('a connected client loses subscriptions when its user leaves a group, or joins one that is denied', async () => {
  const server = await Guarded.open(['ann']);
  const rule = { isGroup: true, action: 'both', clientId: null } as const;
  server.change(
    { type: 'addRule', rule: { ...rule, effect: 'allow', who: 'Sales', filter: '#' } },
    { type: 'addRule', rule: { ...rule, effect: 'deny', who: 'Trainees', filter: 'b' } },
    { type: 'joinGroup', name: 'ann', group: 'Sales' },
  );
  const client = await server.in('ann', 'c', { isDurable: true });
  client.send(subscribePacket(1, 'a'), subscribePacket(2, 'b'));
  const countAfter = async (...ops: AccessOp[]): Promise<number | undefined> => {
    server.change(...ops);
    await longestTurn(server);
    return subscriptionCount(server);
  };
  expect(await countAfter()).toBe(2);
  expect(await countAfter({ type: 'joinGroup', name: 'ann', group: 'Trainees' })).toBe(1);
  expect(await countAfter({ type: 'leaveGroup', name: 'ann', group: 'Sales' })).toBe(0);
});

test('a thousand clients of a user who is removed are disconnected some at a time', async () => {
  const server = await Guarded.open(['ann', 'bob']);
  const clients: MemoryClient[] = [];
  for (let n = 0; n < 200; n += 1) clients.push(await server.in(n === 0 ? 'bob' : 'ann', `c${n}`));
  const open = (): number => clients.filter(({ isOpen }) => isOpen).length;
  server.change({ type: 'removeUser', name: 'ann' });
  expect(open()).toBeGreaterThan(100);
  expect(open()).toBeLessThan(200);
  await server.clock.run(100);
  expect(open()).toBe(1);
});

test('a subscription that was granted before a rule came, and is committed after it, ends too', async () => {
  const server = await Guarded.open(['ann'], ['allow * both #']);
  const client = await server.in('ann', 'c', { isDurable: true });
  const change = addRule('deny * subscribe a');
  server.proposals.propose({ type: 'access', change }, null);
  client.send(subscribePacket(1, 'a'));
  // The rule has its own entry, and the subscription is in the next one.
  server.proposals.commitOnce(1);
  await server.clock.run(100);
  server.proposals.commit();
  await server.clock.run(100);
  server.proposals.commit();
  expect(subscriptionCount(server)).toBe(0);
});

test('a server that begins to serve looks at all that was changed while another served', async () => {
  const first = await Guarded.open(['ann'], ['allow * both #']);
  const ann = await first.in('ann', 'c', { isDurable: true });
  await first.say(ann, subscribePacket(1, 'x'));
  await first.connections.close('the end');
  const change = addRule('deny * both x');
  first.proposals.propose({ type: 'access', change }, null);
  first.proposals.commit();
  expect(subscriptionCount(first)).toBe(1);
  const second = new Guarded({}, first.broker);
  await second.connections.open();
  second.proposals.commit();
  await second.clock.run(100);
  second.proposals.commit();
  expect(subscriptionCount(second)).toBe(0);
});

test('rules that let a client have less are in force for the messages that it publishes next', async () => {
  const server = await Guarded.open(['ann'], [], {}, { whenDenied: 'drop' });
  const ann = await server.in('ann', 'c');
  await server.say(ann, subscribePacket(1, 't'));
  expect(await server.say(ann, publishPacket('t', 'one', 1))).toEqual(['40020001', 't=one q1 #1']);
  ann.send(pubackPacket(1));
  server.change(addRule('allow ann subscribe #'));
  expect(await server.say(ann, publishPacket('t', 'two', 2))).toEqual(['40020002']);
  server.change(addRule('allow ann publish t'));
  expect(await server.say(ann, publishPacket('t', 'three', 3))).toEqual(['40020003', 't=three q1 #2']);
});

test('rules for the name of anonymous clients are for them alone, with those for everybody', async () => {
  const server = await Guarded.open(
    ['ann'],
    [
      'allow guest subscribe news/#',
      'allow * subscribe all/#',
      'deny guest subscribe all/secret',
      'allow * publish %u/up',
    ],
    { anonymousName: 'guest' },
  );
  const mays = async (client: MemoryClient): Promise<string[]> => {
    const answers: string[] = [];
    for (const [n, filter] of ['news/a', 'all/a', 'all/secret'].entries())
      answers.push(...(await server.say(client, subscribePacket(n + 1, filter))));
    return answers.map((answer) => answer.slice(-2));
  };
  expect(await mays(await server.in(null, 'a'))).toEqual(['01', '01', '80']);
  expect(await mays(await server.in('ann', 'b'))).toEqual(['80', '01', '01']);
});

test.each([
  ['deny', '20020004'],
  ['allow', '20020000'],
] as const)(
  'a user without a password is known by its name where access.passwordless is %s: %s; one that has a password is not',
  async (passwordless, answer) => {
    const server = await Guarded.open(['ann'], ['allow press publish press/#'], {
      anonymous: 'deny',
      passwordless,
    });
    const credential = { password: null, scram: null };
    server.change({ type: 'setUser', name: 'press', credential });
    expect((await server.login('press', 'c')).answer).toBe(answer);
    expect((await server.login('ann', 'd', { login: ['ann', ''] })).answer).toBe('20020004');
    expect((await server.login('nobody', 'e')).answer).toBe('20020004');
  },
);

test('a client that was known by its name goes when its user gets a password, or is removed', async () => {
  const server = await Guarded.open(['ann'], [], { anonymous: 'deny', passwordless: 'allow' });
  const credential = { password: null, scram: null };
  server.change({ type: 'setUser', name: 'press', credential });
  const client = await server.in('press', 'c');
  server.change(userOp('press'));
  await turn();
  expect(client.isOpen).toBe(false);
});
