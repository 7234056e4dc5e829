/** Directory logins on a simulated clock: the cache, rechecks and outages. Source: docs/setup/ldap.md. */
import { randomBytes } from 'node:crypto';
import { expect, test } from 'vitest';
import { AccessState, hmacSha256, parseLoginName, type AccessOp } from '../../../src/core/access/index.ts';
import type { Directory, DirectoryAnswer, DirectoryFailure } from '../../../src/ports/index.ts';
import {
  ACCESS_DEFAULTS,
  AccessController,
  DirectoryService,
  type ClientCredentials,
  type ClientIdentity,
} from '../../../src/runtime/access/index.ts';
import type { DirectorySettings } from '../../../src/runtime/access/options.ts';
import { SimClock } from '../../../src/verify/simulator/time/sim-clock.ts';

const RECHECK = 60_000;
const GRACE = 300_000;
const DOWN = { type: 'unavailable', step: 'connect', why: 'down' } as const;
const EMPTY = { type: 'refused', step: 'search', why: 'no account is visible' } as const;
const NO_BIND = { type: 'unavailable', step: 'bind', why: 'wrong password' } as const;
const ORDERS = 'cn=orders,dc=corp';
const SETTINGS: DirectorySettings = {
  servers: ['ldaps://dc'],
  base: 'dc=corp,dc=example',
  domains: [],
  recheckWithin: RECHECK,
  outageGrace: GRACE,
  loginsWithoutTls: 'deny',
};

/** Has one account. */
class FakeDirectory implements Directory {
  entry = { id: '1', dn: 'uid=ann', name: 'ann', groups: [ORDERS], passwordVersion: '1' };
  password = 'secret';
  refusal: DirectoryFailure['step'] | null = null;
  isDown = false;
  logins = 0;
  /** It is accepted too. */
  previous = '';
  wrongLogins = 0;
  hasSlowGroups = false;

  async login(name: string, password: Uint8Array): Promise<DirectoryAnswer> {
    this.logins += 1;
    const answer = await this.find(parseLoginName(name, SETTINGS)?.full ?? '');
    const isWrong =
      answer.type === 'found' && ![this.password, this.previous].includes(Buffer.from(password).toString());
    if (isWrong) this.wrongLogins += 1;
    return isWrong ? { type: 'refused', step: 'password', why: '', name: 'ann' } : answer;
  }

  async find(name: string): Promise<DirectoryAnswer> {
    if (this.isDown) return DOWN;
    if (this.hasSlowGroups) return { ...DOWN, step: 'groups', passwordVersion: this.entry.passwordVersion };
    if (!['ann', 'ann@corp', 'a.smith@mail'].includes(name) || this.refusal === 'name')
      return { type: 'refused', step: 'name', why: '' };
    if (this.refusal === 'lockout')
      return { type: 'refused', step: 'lockout', why: '', name: 'ann', groups: this.entry.groups };
    if (this.refusal !== null) return { type: 'refused', step: this.refusal, why: '', name: 'ann' };
    return { type: 'found', entry: { ...this.entry }, server: '' };
  }

  checkServers = async () => [
    {
      server: '',
      ms: 0,
      failure: this.isDown
        ? DOWN
        : this.refusal === 'name'
          ? EMPTY
          : this.refusal === 'bind'
            ? NO_BIND
            : null,
      certificateExpiresAt: null,
    },
  ];
  close = (): void => undefined;
}

class Rig {
  readonly clock = new SimClock();
  readonly ldap = new FakeDirectory();
  readonly notes = new Map<string, string>();
  readonly state = new AccessState({ put: () => undefined, drop: () => undefined });
  /** Each is disconnected by the first review after it has lost its access. */
  connected: ClientIdentity[] = [];
  hashGate = Promise.resolve();
  service!: DirectoryService;
  access!: AccessController;

  constructor(more: Partial<DirectorySettings> = {}) {
    this.failOver(more);
  }

  /** Keeps only what is replicated. */
  failOver(more: Partial<DirectorySettings> = {}, isActive = true): void {
    const { clock, notes } = this;
    const scrypt = async (password: Uint8Array, salt: Uint8Array) => hmacSha256(salt, password);
    const key = randomBytes(16);
    this.service?.close();
    this.service = new DirectoryService(
      {
        ...{ clock, key },
        hashing: {
          scrypt: (password, salt) => this.hashGate.then(() => scrypt(password, salt)),
          pbkdf2: scrypt,
        },
        notes: {
          read: (name) => notes.get(name) || null,
          write: async (name, text) => notes.set(name, text),
          namesBelow: async (prefix) => [...notes.keys()].flatMap((name) => name.split(prefix)[1] ?? []),
        },
        isActive: () => isActive,
        usersInUse: () => this.connected.map(({ user }) => user),
        time: () => clock.wall(),
        salt: () => randomBytes(16),
        onStatus: () => undefined,
        log: { write: () => undefined },
      },
      { ...SETTINGS, ...more },
      this.ldap,
    );
    this.access = new AccessController({
      state: () => this.state,
      options: { ...ACCESS_DEFAULTS, passwordless: 'allow', certificateNames: 'any' },
      hashing: { scrypt, pbkdf2: scrypt },
      ...{ key, decoyKey: () => key, nonce: () => '' },
    });
    this.access.useDirectory(this.service);
    this.service.onChange(
      () => (this.connected = this.connected.filter((one) => this.access.isCurrent(one))),
    );
  }

  async login(
    userName = 'ann',
    password = 'secret',
    more: Partial<ClientCredentials> = {},
  ): Promise<string | null> {
    const client = { certificateName: null, clientId: 'c', address: 'here', hasTls: true, ...more };
    const result = await this.access.authenticate(
      { userName, password: Buffer.from(password), ...client },
      () => true,
    );
    if (result.type === 'refused') return result.reason;
    this.connected.push(result);
    return result.user;
  }

  apply(op: AccessOp): void {
    this.state.apply(op, { seq: 1, index: 0 });
  }

  keepsSubscription(filter = 'a', user = 'ldap:ann'): boolean {
    return this.access.maySubscribe(
      { type: 'admitted', user, clientId: 'c', loginMethod: { kind: 'none' } },
      filter,
    );
  }

  get hasHash(): boolean {
    return [...this.notes.values()].join().includes('"hash"');
  }
}

async function loggedIn(more: Partial<DirectorySettings> = {}): Promise<Rig> {
  const rig = new Rig(more);
  expect(await rig.login()).toBe('ldap:ann');
  return rig;
}

test.each([
  ['secret', 'ldap:ann'],
  ['wrong', 'badCredentials'],
])('a thousand logins with the password "%s" make one request', async (password, expected) => {
  const rig = new Rig();
  const results = await Promise.all(Array.from({ length: 500 }, () => rig.login('ann', password)));
  for (let n = 0; n < 500; n += 1) results.push(await rig.login('CORP\\Ann', password));
  expect([new Set(results), rig.ldap.logins]).toEqual([new Set([expected]), 1]);
});

test('guesses make a few requests, learn nothing from the cache, and log nobody out', async () => {
  const rig = await loggedIn();
  for (let n = 0; n < 200; n += 1) await rig.login('ann', `guess ${n}`, { address: n % 2 ? 'far' : 'here' });
  expect(rig.ldap.logins).toBe(11);
  expect([await rig.login('ann', 'secret', { address: 'far' }), await rig.login()]).toEqual([
    'unavailable',
    'ldap:ann',
  ]);
});

test('no request is made for an empty password, another domain, or without TLS', async () => {
  const rig = new Rig();
  expect(await rig.login('ann', '')).toBe('badCredentials');
  expect(await rig.login('OTHER\\ann')).toBe('badCredentials');
  expect(await rig.login('ann', 'secret', { hasTls: false })).toBe('badCredentials');
  expect(await rig.login('', '', { certificateName: 'ldap:ann' })).toBe('notAuthorized');
  expect(rig.ldap.logins).toBe(0);
  rig.service.configure({ ...SETTINGS, loginsWithoutTls: 'allow' }, rig.ldap);
  expect(await rig.login('ann', 'secret', { hasTls: false })).toBe('ldap:ann');
});

test('a new local user takes the name from the account, in every spelling', async () => {
  const rig = await loggedIn();
  const before = rig.access.userRevocation;
  rig.apply({ type: 'setUser', name: 'Ann', credential: { password: null, scram: null } });
  expect(rig.access.userRevocation).not.toBe(before);
  expect([rig.access.isCurrent(rig.connected[0] as ClientIdentity), rig.access.isKnown('ldap:ann')]).toEqual([
    false,
    false,
  ]);
  for (const name of ['ann', ' ANN', 'ａｎｎ', 'a\u00adnn', 'ann@corp', 'CORP\\ann', 'CORP\\CORP\\ann'])
    expect(await rig.login(name)).toBe('badCredentials');
  expect([await rig.login('Ann'), rig.ldap.logins]).toEqual(['Ann', 1]);
  expect(await rig.login('a.smith@mail')).toBe('badCredentials');
});

test('rules follow the groups, and those of a local name do not apply', async () => {
  const rig = await loggedIn();
  const rule = { effect: 'allow', action: 'both', clientId: null } as const;
  rig.apply({ type: 'addRule', rule: { ...rule, who: 'orders', isGroup: true, filter: 'orders' } });
  rig.apply({ type: 'addRule', rule: { ...rule, who: 'ldap:ann', filter: 'home/%u' } });
  rig.apply({ type: 'addRule', rule: { ...rule, who: 'ann', filter: 'local' } });
  const allowed = () =>
    ['orders', 'home/ann', 'local'].filter((topic) =>
      rig.access.mayPublish(rig.connected[0] as ClientIdentity, topic),
    );
  expect([allowed(), rig.keepsSubscription('orders')]).toEqual([['orders', 'home/ann'], true]);
  rig.ldap.entry.groups = [];
  await rig.clock.run(RECHECK);
  expect([allowed(), rig.keepsSubscription('orders')]).toEqual([['home/ann'], false]);
});

test('after a failover in an outage, an account gets back in until the grace is over', async () => {
  const rig = await loggedIn();
  await rig.login('a.smith@mail');
  await rig.clock.run(3 * GRACE);
  rig.ldap.isDown = true;
  rig.failOver();
  await rig.clock.run(GRACE - 2_000);
  for (const name of ['ann', 'ann@corp', 'a.smith@mail']) expect(await rig.login(name)).toBe('ldap:ann');
  expect([await rig.login('ann', 'wrong'), await rig.login('bob')]).toEqual(['unavailable', 'unavailable']);
  await rig.clock.run(2_100);
  expect(await rig.login()).toBe('unavailable');
  await rig.clock.run(RECHECK);
  expect([rig.connected, rig.keepsSubscription()]).toEqual([[], true]);
  rig.failOver();
  expect(await rig.login()).toBe('unavailable');
});

test('without a grace, no hash is stored and an outage ends the access', async () => {
  const rig = await loggedIn({ outageGrace: 0 });
  await rig.clock.run(5 * RECHECK);
  expect([rig.hasHash, rig.connected.length]).toEqual([false, 1]);
  rig.ldap.isDown = true;
  expect(await rig.login()).toBe('unavailable');
  await rig.clock.run(RECHECK + 100);
  expect(rig.connected).toEqual([]);
});

test.each([
  [{ outageGrace: 0 }, 1],
  [{ servers: [] }, 1],
  [{}, 2 * GRACE],
])('a hash without a use is removed: %j', async (more, ms) => {
  const rig = await loggedIn();
  expect(rig.hasHash).toBe(true);
  rig.connected = [];
  rig.service.configure({ ...SETTINGS, ...more }, rig.ldap);
  await rig.clock.run(ms);
  expect(rig.hasHash).toBe(false);
});

test.each<[string, (ldap: FakeDirectory) => unknown, boolean]>([
  ['is disabled', (ldap) => (ldap.refusal = 'account'), false],
  ['is locked', (ldap) => (ldap.refusal = 'lockout'), true],
  ['is not found', (ldap) => (ldap.refusal = 'name'), true],
  ['is hidden by another entry', (ldap) => (ldap.entry.id = '2'), true],
  ['has unreadable groups', (ldap) => (ldap.refusal = 'groups'), true],
  ['has a new password', (ldap) => (ldap.entry.passwordVersion = '2'), true],
])(
  'an account that %s is logged out, and an outage does not let it in',
  async (_, change, keepsSubscription) => {
    const rig = await loggedIn();
    change(rig.ldap);
    await rig.clock.run(RECHECK);
    expect([rig.connected, rig.keepsSubscription()]).toEqual([[], keepsSubscription]);
    rig.ldap.isDown = true;
    rig.failOver();
    expect(await rig.login()).toBe('unavailable');
  },
);

test.each(['lockout', 'name'] as const)(
  'after a refusal at "%s", an account still owns its sessions',
  async (step) => {
    const rig = await loggedIn();
    rig.ldap.refusal = step;
    await rig.clock.run(2 * GRACE);
    rig.failOver();
    expect([await rig.login(), rig.access.isKnown('ldap:ann'), rig.keepsSubscription()]).toEqual([
      'badCredentials',
      true,
      true,
    ]);
    rig.ldap.refusal = null;
    await rig.clock.run(RECHECK);
    expect(await rig.login()).toBe('ldap:ann');
  },
);

test.each<[string, (ldap: FakeDirectory) => unknown]>([
  ['is disabled', (ldap) => (ldap.refusal = 'account')],
  ['leaves its group', (ldap) => (ldap.entry.groups = [])],
])('a locked account that %s loses its subscriptions', async (_, change) => {
  const rig = await loggedIn();
  rig.apply({
    type: 'addRule',
    rule: { effect: 'allow', action: 'both', clientId: null, who: 'orders', isGroup: true, filter: 'a' },
  });
  rig.ldap.refusal = 'lockout';
  await rig.clock.run(RECHECK);
  expect(rig.keepsSubscription()).toBe(true);
  const before = rig.access.permissionRevocation;
  change(rig.ldap);
  await rig.clock.run(RECHECK);
  expect(rig.access.permissionRevocation).not.toBe(before);
  expect(rig.keepsSubscription()).toBe(false);
});

test('a directory that shows no account is reported, and gives no grace', async () => {
  const rig = await loggedIn({ recheckWithin: 4 * RECHECK });
  await rig.clock.run(1);
  rig.ldap.refusal = 'name';
  await rig.clock.run(4 * RECHECK);
  expect([rig.service.status?.state, rig.connected]).toEqual(['down', []]);
});

test.each(['secret', 'new'])(
  'a change that the entry does not show ends the old password at a login with "%s"',
  async (password) => {
    const rig = await loggedIn();
    rig.ldap.password = 'new';
    await rig.login('ann@corp', password);
    await rig.clock.run(1);
    rig.ldap.isDown = true;
    expect(await rig.login()).toBe('unavailable');
  },
);

test('a refusal wins over a login whose hash is still being computed', async () => {
  const rig = await loggedIn();
  rig.ldap.entry.passwordVersion = '2';
  rig.failOver();
  rig.hashGate = new Promise((resolve) => rig.clock.after(RECHECK - 1_000, resolve));
  const login = rig.login();
  rig.clock.after(1_000, () => (rig.ldap.refusal = 'account'));
  await rig.clock.run(RECHECK - 500);
  expect([await login, rig.hasHash]).toEqual(['unavailable', false]);
});

test('an account that is created again owns nothing of the old one', async () => {
  const rig = await loggedIn();
  rig.ldap.entry.id = '2';
  expect(await rig.login('ann@corp')).toBe('ldap:ann#2');
  expect(['ldap:ann', 'ldap:ann#2'].map((user) => rig.access.isKnown(user))).toEqual([false, true]);
});

test.each<[string, (rig: Rig) => unknown]>([
  ['new settings', ({ service, ldap }) => service.configure(SETTINGS, ldap)],
  ['a test that succeeds', ({ service }) => service.tryLogin('ann', Buffer.from('secret'))],
])('a standby whose service account was refused waits long, but not after %s', async (_, act) => {
  const rig = new Rig();
  rig.ldap.refusal = 'bind';
  rig.failOver({}, false);
  await rig.clock.run(700_000);
  rig.ldap.refusal = null;
  await rig.clock.run(600_000);
  expect(rig.service.status?.state).toBe('down');
  await act(rig);
  await rig.clock.run(100);
  expect(rig.service.status?.state).toBe('up');
});

test('a standby writes no note, and the other server resumes its login', async () => {
  const rig = new Rig();
  rig.failOver({}, false);
  await rig.login();
  const account = rig.service.current('ldap:ann');
  expect(rig.notes.size).toBe(0);
  rig.failOver();
  expect(await rig.service.resume('ann')).toEqual({ type: 'accepted', account });
});

test.each([GRACE, 0])(
  'the previous password ends when the domain refuses it, and is tried once (grace: %i)',
  async (outageGrace) => {
    const rig = await loggedIn({ outageGrace });
    Object.assign(rig.ldap, { password: 'new', previous: 'secret' });
    Object.assign(rig.ldap.entry, { passwordVersion: '2', oldPasswordUntil: rig.clock.wall() + 5 * RECHECK });
    await rig.clock.run(RECHECK);
    expect([await rig.login(), await rig.login('ann', 'new')]).toEqual(['ldap:ann', 'ldap:ann']);
    await rig.clock.run(4 * RECHECK);
    const [old] = rig.connected;
    rig.ldap.previous = '';
    await rig.clock.run(RECHECK);
    await rig.login('ann', 'new');
    expect(old && rig.access.isCurrent(old)).toBe(false);
    await rig.clock.run(100 * RECHECK);
    expect([rig.connected.length, rig.ldap.wrongLogins]).toEqual([1, 1]);
  },
);

test('a change of the entry logs out only if the password is refused, and no bind resets a count of failures', async () => {
  const rig = await loggedIn();
  const after = async (change: object): Promise<number[]> => {
    Object.assign(rig.ldap.entry, { isVersionOfEntry: true, ...change });
    await rig.clock.run(2 * RECHECK);
    return [rig.connected.length, rig.ldap.logins];
  };
  expect(await after({ passwordVersion: '2', hasFailedBinds: true })).toEqual([1, 1]);
  expect(await after({ passwordVersion: '3', hasFailedBinds: false })).toEqual([1, 2]);
  rig.ldap.password = 'new';
  expect(await after({ passwordVersion: '4' })).toEqual([0, 3]);
});

test('a reset that the entry does not show applies within an hour', async () => {
  const rig = await loggedIn();
  rig.ldap.password = 'new';
  await rig.clock.run(60 * RECHECK);
  expect([rig.connected, rig.ldap.logins]).toEqual([[], 2]);
});

test.each([
  ['the grace is over', '1', GRACE],
  ['the password is reset', '2', RECHECK],
])('slow groups give a lasting warning, and the earlier ones apply until %s', async (_, version, ms) => {
  const rig = await loggedIn();
  rig.ldap.hasSlowGroups = true;
  await rig.clock.run(2 * RECHECK);
  expect([rig.connected.length, rig.service.status]).toEqual([
    1,
    { state: 'down', why: expect.stringContaining('ldap:ann') },
  ]);
  rig.ldap.entry.passwordVersion = version;
  await rig.clock.run(ms);
  expect(rig.connected).toEqual([]);
  rig.ldap.hasSlowGroups = false;
  await rig.clock.run(RECHECK);
  expect(rig.service.status?.state).toBe('up');
});

test.each(['cn=far,dc=corp', '*'])('the further group %s denies, and allows nothing', async (group) => {
  const rig = await loggedIn();
  const rule = { action: 'both', clientId: null, isGroup: true } as const;
  for (const [effect, who, filter] of [
    ['allow', 'orders', 'a/#'],
    ['deny', 'far', 'a/1'],
    ['allow', 'far', 'b'],
  ] as const)
    rig.apply({ type: 'addRule', rule: { ...rule, effect, who, filter } });
  Object.assign(rig.ldap.entry, { denyOnlyGroups: [group] });
  await rig.clock.run(RECHECK);
  expect(['a/1', 'a/2', 'b'].filter((one) => rig.keepsSubscription(one))).toEqual(['a/2']);
});
