/**
 * Which clients are accepted: with passwords, certificates, or anonymously. Also what waits, what is cached,
 * and what is logged.
 */
import { createHash, createHmac, pbkdf2Sync, scryptSync } from 'node:crypto';
import { expect, test } from 'vitest';
import {
  AccessState,
  credentialIssue,
  GENERATED_SCRYPT_COST,
  scramRecord,
  DEFAULT_SCRYPT_COST,
  type AccessOp,
  type Credential,
  type Rule,
  type ScryptCost,
} from '../../../src/core/access/index.ts';
import type { PasswordHashing } from '../../../src/ports/index.ts';
import {
  ACCESS_DEFAULTS,
  AccessController,
  HashSemaphore,
  PasswordVerifier,
  type AccessOptions,
  type LoginResult,
  type ClientCredentials,
} from '../../../src/runtime/access/index.ts';

/** Hashes when the test says so. The hash is real but cheap, and its intended cost is recorded. */
class HeldHashing implements PasswordHashing {
  readonly costs: ScryptCost[] = [];
  #held: (() => void)[] = [];
  isImmediate = true;

  get running(): number {
    return this.#held.length;
  }

  async scrypt(password: Uint8Array, salt: Uint8Array, cost: ScryptCost): Promise<Uint8Array> {
    this.costs.push(cost);
    if (!this.isImmediate) await new Promise<void>((resolve) => this.#held.push(resolve));
    return quick(password, salt);
  }

  async pbkdf2(password: Uint8Array, salt: Uint8Array, iterations: number): Promise<Uint8Array> {
    return pbkdf2Sync(password, salt, iterations, 64, 'sha512');
  }

  /** Finishes the hashes that are in progress now. */
  async step(): Promise<void> {
    for (const resolve of this.#held.splice(0)) resolve();
    await turn();
  }

  /** Finishes all hashes, including new ones. */
  async release(): Promise<number> {
    let rounds = 0;
    while (this.#held.length > 0) {
      rounds += 1;
      for (const resolve of this.#held.splice(0)) resolve();
      await turn();
    }
    return rounds;
  }
}

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
const quick = (password: Uint8Array | string, salt: Uint8Array): Buffer =>
  scryptSync(password, salt, 32, { N: 2, r: 1, p: 1 });
const SALT = Buffer.from('a salt of 16 byt');

const credentialOf = (password: string, cost = DEFAULT_SCRYPT_COST): Credential => ({
  password: { cost, salt: SALT, hash: quick(password, SALT) },
  scram: scramRecord(pbkdf2Sync(password, SALT, 4096, 32, 'sha256'), { iterations: 4096, salt: SALT }),
});

class Rig {
  readonly state = new AccessState({ put: () => undefined, drop: () => undefined });
  readonly hashing = new HeldHashing();
  readonly gate: AccessController;
  #seq = 0;

  constructor(options: Partial<AccessOptions> = {}) {
    this.gate = new AccessController({
      state: () => this.state,
      options: {
        ...ACCESS_DEFAULTS,
        ...options,
      },
      hashing: this.hashing,
      key: Buffer.alloc(32, 7),
      decoyKey: () => Buffer.alloc(32, 8),
      nonce: () => 'server-nonce',
    });
  }

  do(...ops: readonly AccessOp[]): this {
    for (const op of ops) this.state.apply(op, { seq: (this.#seq += 1), index: 0 });
    return this;
  }

  user(name: string, password: string, cost = DEFAULT_SCRYPT_COST): this {
    return this.do({ type: 'setUser', name, credential: credentialOf(password, cost) });
  }

  login(
    userName: string | null,
    password: string | null,
    more: Partial<ClientCredentials> = {},
  ): LoginResult | Promise<LoginResult> {
    const given = password === null ? null : Buffer.from(password);
    return this.gate.authenticate(
      { userName, password: given, certificateName: null, clientId: 'c', address: 'here', ...more },
      () => true,
    );
  }
}

/** Returns `ann` for a user, `anonymous`, or the code of the refusal. */
const said = (admission: LoginResult): string =>
  admission.type === 'admitted' ? (admission.user ?? 'anonymous') : `${admission.reason} ${admission.code}`;

test('while there are no users and anonymous clients may come, a user name is not looked at, and nobody waits', () => {
  const rig = new Rig();
  for (const [name, password] of [
    [null, null],
    ['ann', 'x'],
    ['ann', null],
  ] as const) {
    const admission = rig.login(name, password);
    expect(admission).not.toBeInstanceOf(Promise);
    expect(said(admission as LoginResult)).toBe('anonymous');
  }
});

test('with users a name must be proved; without one a client is anonymous, where the profile lets it', async () => {
  const rig = new Rig().user('ann', 'right');
  expect(said(await rig.login('ann', 'right'))).toBe('ann');
  expect(said(await rig.login('ann', 'wrong'))).toBe('badCredentials LS_ACCESS_PASSWORD');
  expect(said(await rig.login('ann', null))).toBe('badCredentials LS_ACCESS_PASSWORD');
  expect(said(await rig.login('bob', 'right'))).toBe('badCredentials LS_ACCESS_PASSWORD');
  expect(said(await rig.login(null, null))).toBe('anonymous');
  const strict = new Rig({ anonymous: 'deny' });
  expect(said(await strict.login(null, null))).toBe('notAuthorized LS_ACCESS_ANONYMOUS');
  expect(said(await strict.login('ann', 'x'))).toBe('badCredentials LS_ACCESS_PASSWORD');
});

test('an empty user name is none: such a client is anonymous, with a password or without', async () => {
  for (const password of [null, '', 'x']) {
    const rig = new Rig({ certificateNames: 'known' }).user('ann', 'right');
    expect(said(await rig.login('', password))).toBe('anonymous');
    expect(rig.hashing.costs).toEqual([]);
    expect(said(await rig.login('', password, { certificateName: 'ann' }))).toBe('ann');
    const strict = new Rig({ anonymous: 'deny' }).user('ann', 'right');
    expect(said(await strict.login('', password))).toBe('notAuthorized LS_ACCESS_ANONYMOUS');
  }
});

test('every refusal takes one hash of the usual cost: wrong password, no such user, no password, quick password', async () => {
  const rig = new Rig().user('ann', 'right').user('device', 'generated', GENERATED_SCRYPT_COST);
  rig.do({ type: 'setUser', name: 'bare', credential: { password: null, scram: null } });
  for (const [name, password] of [
    ['ann', 'wrong'],
    ['nobody', 'x'],
    ['bare', 'x'],
    ['ann', null],
  ] as const) {
    rig.hashing.costs.length = 0;
    expect(said(await rig.login(name, password))).toBe('badCredentials LS_ACCESS_PASSWORD');
    expect(rig.hashing.costs, name).toEqual([DEFAULT_SCRYPT_COST]);
  }
  rig.hashing.costs.length = 0;
  await rig.login('device', 'wrong');
  expect(rig.hashing.costs.at(0)).toEqual(GENERATED_SCRYPT_COST);
  expect(rig.hashing.costs.filter(({ logN }) => logN === DEFAULT_SCRYPT_COST.logN)).toHaveLength(1);
});

test('a refusal names a user only where there is one, and never a password', async () => {
  const rig = new Rig().user('ann', 'right');
  const texts: string[] = [];
  for (const [name, password] of [
    ['ann', 'my-secret'],
    ['my-secret', 'my-secret'],
    ['my-secret', null],
  ] as const) {
    const admission = await rig.login(name, password);
    if (admission.type === 'refused') texts.push(admission.text);
  }
  expect(texts).toHaveLength(3);
  expect(texts.join('\n')).not.toContain('my-secret');
  expect(texts[0]).toContain('"ann"');
});

test('what was right is remembered: the same name and password are let in at once, and without a hash', async () => {
  const rig = new Rig().user('ann', 'right');
  await rig.login('ann', 'right');
  rig.hashing.costs.length = 0;
  const again = rig.login('ann', 'right');
  expect(again).not.toBeInstanceOf(Promise);
  expect(said(again as LoginResult)).toBe('ann');
  expect(said(await rig.login('ann', 'wrong'))).toContain('badCredentials');
  expect(rig.hashing.costs).toEqual([DEFAULT_SCRYPT_COST]);
});

test('what was right is forgotten with the password: set anew, or the user removed', async () => {
  const rig = new Rig().user('ann', 'old');
  const identity = await rig.login('ann', 'old');
  if (identity.type !== 'admitted') throw new Error('not admitted');
  expect(rig.gate.isCurrent(identity)).toBe(true);
  rig.user('ann', 'new');
  expect(rig.gate.isCurrent(identity)).toBe(false);
  expect(said(await rig.login('ann', 'old'))).toContain('badCredentials');
  expect(said(await rig.login('ann', 'new'))).toBe('ann');
  rig.do({ type: 'removeUser', name: 'ann' }).user('other', 'x');
  expect(said(await rig.login('ann', 'new'))).toContain('badCredentials');
});

test('a password that is set anew while the old one is checked lets nobody in', async () => {
  const rig = new Rig().user('ann', 'old');
  rig.hashing.isImmediate = false;
  const login = rig.login('ann', 'old');
  rig.user('ann', 'new');
  await rig.hashing.release();
  expect(said(await login)).toBe('badCredentials LS_ACCESS_PASSWORD');
});

test('two hashes at a time, the rest in their order; the same name and password once, however many come with it', async () => {
  const rig = new Rig();
  for (let n = 0; n < 6; n += 1) rig.user(`u${n}`, 'right');
  rig.hashing.isImmediate = false;
  const order: string[] = [];
  const logins = ['u0', 'u1', 'u2', 'u0', 'u3', 'u0', 'u4', 'u5'].map(async (name) => {
    const admission = await rig.login(name, 'right');
    order.push(said(admission));
  });
  await turn();
  expect(rig.hashing.running).toBe(2);
  expect(await rig.hashing.release()).toBe(3);
  await Promise.all(logins);
  expect(order).toEqual(['u0', 'u0', 'u0', 'u1', 'u2', 'u3', 'u4', 'u5']);
  expect(rig.hashing.costs).toHaveLength(6);
});

test('two hashes at a time also where two ask for them, and each gets its turn', async () => {
  const hashing = new HeldHashing();
  hashing.isImmediate = false;
  const places = new HashSemaphore();
  const order: string[] = [];
  const logins = ['clients', 'operators'].flatMap((who) => {
    const checks = new PasswordVerifier(hashing, Buffer.alloc(32, 1), places);
    return Array.from({ length: 4 }, async (_, n) => {
      const password = Buffer.from(`${who} ${n}`);
      await checks.check({ name: 'x', password, user: null, address: 'here', isWanted: () => true });
      order.push(who);
    });
  });
  await turn();
  expect(hashing.running).toBe(2);
  for (let round = 0; round < 2; round += 1) await hashing.step();
  expect(hashing.running).toBe(2);
  await hashing.release();
  await Promise.all(logins);
  expect(order.slice(0, 6)).toContain('operators');
});

test('guesses keep nobody out: users come before names that nobody has, and each of them before anyone a second time', async () => {
  const rig = new Rig().user('ann', 'right').user('bob', 'right').user('eve', 'right');
  rig.hashing.isImmediate = false;
  const told: string[] = [];
  const login = async (name: string, password: string): Promise<void> => {
    const admission = await rig.login(name, password, { address: name });
    told.push(admission.type === 'admitted' ? name : `${name} refused`);
  };
  const guesses = Array.from({ length: 100 }, (_, n) => [
    login('ann', `guess ${n}`),
    login(`nobody ${n}`, 'guess'),
  ]).flat();
  const right = [login('bob', 'right'), login('eve', 'right')];
  // After two that are in progress, it is their turn.
  for (let round = 0; round < 3; round += 1) await rig.hashing.step();
  await Promise.all(right);
  expect(told.filter((name) => !name.endsWith('refused'))).toEqual(['bob', 'eve']);
  expect(told.length).toBeLessThan(8);
  await rig.hashing.release();
  await Promise.all(guesses);
  // The time for a refusal does not show whether a name exists: refusals come in the order of the attempts.
  const refusals = told.filter((name) => name.endsWith('refused'));
  expect(refusals).toHaveLength(200);
  for (let n = 0; n < 200; n += 20) {
    const some = refusals.slice(n, n + 20).filter((name) => name.startsWith('ann'));
    expect(some.length).toBeGreaterThan(5);
    expect(some.length).toBeLessThan(15);
  }
});

test('a login from an address that has sent the right password before does not wait behind guesses from elsewhere', async () => {
  const rig = new Rig().user('ann', 'right').user('bob', 'right');
  await rig.login('bob', 'right', { address: 'office' });
  rig.hashing.isImmediate = false;
  const guesses = Array.from({ length: 50 }, (_, n) =>
    rig.login('ann', `guess ${n}`, { address: 'elsewhere' }),
  );
  const right = rig.login('ann', 'right', { address: 'office' });
  for (let round = 0; round < 2; round += 1) await rig.hashing.step();
  expect(said(await right)).toBe('ann');
  await rig.hashing.release();
  await Promise.all(guesses);
});

test('nothing is hashed for a client that has left before its turn, and remembered clients do not wait behind it', async () => {
  const rig = new Rig().user('ann', 'right').user('bob', 'right');
  await rig.login('bob', 'right');
  rig.hashing.isImmediate = false;
  rig.hashing.costs.length = 0;
  const flood = Array.from({ length: 50 }, async (_, n) =>
    rig.gate.authenticate(
      {
        userName: 'ann',
        password: Buffer.from(`guess ${n}`),
        certificateName: null,
        clientId: 'c',
        address: 'here',
      },
      () => n < 2,
    ),
  );
  expect(said(rig.login('bob', 'right') as LoginResult)).toBe('bob');
  await rig.hashing.release();
  const ends = (await Promise.all(flood)).map(said);
  expect(ends.slice(0, 2)).toEqual(Array.from({ length: 2 }, () => 'badCredentials LS_ACCESS_PASSWORD'));
  expect(new Set(ends.slice(2))).toEqual(new Set(['busy LS_ACCESS_BUSY']));
  expect(rig.hashing.costs).toHaveLength(2);
});

test('a generated password does not wait behind those that take long, and is remembered like them', async () => {
  const rig = new Rig().user('ann', 'right').user('device', 'generated', GENERATED_SCRYPT_COST);
  const slow: PasswordHashing = {
    scrypt: (password, salt, cost) =>
      cost.logN === DEFAULT_SCRYPT_COST.logN
        ? new Promise(() => undefined)
        : Promise.resolve(quick(password, salt)),
    pbkdf2: () => expect.unreachable('no password here is from Mosquitto'),
  };
  const gate = new AccessController({
    state: () => rig.state,
    options: { ...ACCESS_DEFAULTS, anonymous: 'deny' },
    hashing: slow,
    key: Buffer.alloc(16),
    decoyKey: () => Buffer.alloc(16),
    nonce: () => 'n',
  });
  const login = (userName: string, password: string): LoginResult | Promise<LoginResult> =>
    gate.authenticate(
      { userName, password: Buffer.from(password), certificateName: null, clientId: 'c', address: 'here' },
      () => true,
    );
  for (let n = 0; n < 10; n += 1) void login('ann', `guess ${n}`);
  expect(said(await login('device', 'generated'))).toBe('device');
  expect(said(login('device', 'generated') as LoginResult)).toBe('device');
});

/** As written by mosquitto_passwd. */
const OF_MOSQUITTO = {
  'geheim ü': [
    101,
    'FZ4KnkAqcq8nsH2v',
    'Wh0zH8/n8I0YjuNNlofuqgumm39JEiu/SkZbZ2nWSWec3FVFg3RC+UWUSgGc0AW3SruuIJdaduZyVsdHXYmSPA==',
  ],
  second: [
    0,
    'x1aAetBO8lp/yKDj',
    'Pg8pH+C38M0/DfZCP9uoAaAfiLHMSM1X95/zqEDwxBAgfqnQf2JroUb4q3i6BlFWHB3rOyG+kP7lkhJpgkx7+w==',
  ],
  third: [
    20_000,
    'uaLYe593jJTc5FhR',
    '5XT+Q25Vt1yE5V18m3wyWbkB0SG5gTqoaOn7wrN76pcODd9pHc2l6QhUdawwRLNL35omswZ6m5pC7tVmPLtf3Q==',
  ],
} as const;

test.each(Object.entries(OF_MOSQUITTO))(
  'a password that Mosquitto has hashed is checked as it is, and no other one is right: %s',
  async (password, [iterations, salt, hash]) => {
    const record = { iterations, salt: Buffer.from(salt, 'base64'), hash: Buffer.from(hash, 'base64') };
    const credential = { password: record, scram: null };
    expect(credentialIssue(credential)).toBeNull();
    const rig = new Rig().do({ type: 'setUser', name: 'ann', credential });
    expect(said(await rig.login('ann', password))).toBe('ann');
    expect(said(await rig.login('ann', `${password} `))).toBe('badCredentials LS_ACCESS_PASSWORD');
    // A wrong password takes one hash of the normal cost, as everywhere.
    expect(rig.hashing.costs).toEqual([DEFAULT_SCRYPT_COST]);
  },
);

test('a flood is refused beyond a bound, and a hash that fails is no verdict', async () => {
  const rig = new Rig().user('ann', 'right');
  rig.hashing.isImmediate = false;
  const flood = Array.from({ length: 20_010 }, (_, n) => rig.login('ann', `guess ${n}`));
  expect(said(await (flood.at(-1) as Promise<LoginResult>))).toBe('busy LS_ACCESS_BUSY');
  const noMemory = (): Promise<never> => Promise.reject(new Error('no memory'));
  const failing = new AccessController({
    state: () => rig.state,
    options: { ...ACCESS_DEFAULTS, anonymous: 'deny' },
    hashing: { scrypt: noMemory, pbkdf2: noMemory },
    key: Buffer.alloc(16),
    decoyKey: () => Buffer.alloc(16),
    nonce: () => 'n',
  });
  const given = {
    userName: 'ann',
    password: Buffer.from('right'),
    certificateName: null,
    clientId: 'c',
    address: 'here',
  };
  expect(said(await failing.authenticate(given, () => true))).toBe('busy LS_ACCESS_BUSY');
});

test.each<[AccessOptions['certificateNames'], string | null, string | null, string]>([
  ['ignore', 'press', null, 'anonymous'],
  ['known', 'press', null, 'press'],
  ['known', 'press', 'press', 'press'],
  ['known', 'press', 'ann', 'badCredentials LS_ACCESS_CERTIFICATE_NAME'],
  ['known', 'stranger', null, 'notAuthorized LS_ACCESS_CERTIFICATE'],
  ['known', null, null, 'anonymous'],
  ['any', 'stranger', null, 'stranger'],
  ['any', 'stranger', 'ann', 'badCredentials LS_ACCESS_CERTIFICATE_NAME'],
])(
  'certificateNames %s: a certificate for %s and the user name %s make %s',
  async (certificateNames, certificateName, userName, end) => {
    const rig = new Rig({ certificateNames });
    rig.do({ type: 'setUser', name: 'press', credential: { password: null, scram: null } });
    expect(said(await rig.login(userName, null, { certificateName }))).toBe(end);
  },
);

test.each([
  ['CN=ann, OU=Shop, O=Smith\\, Ltd', 'ann'],
  ['emailAddress=b@x, UID=7 + CN=B\\C3\\B6', 'bob'],
  ['CN=ann, OU=Sales, O=Smith\\, Ltd', 'notAuthorized LS_ACCESS_CERTIFICATE_SUBJECT'],
  ['CN=ann\\, OU=Shop, O=Smith\\, Ltd', 'notAuthorized LS_ACCESS_CERTIFICATE_SUBJECT'],
  ['CN=Ann, OU=Shop, O=Smith\\, Ltd', 'notAuthorized LS_ACCESS_CERTIFICATE_SUBJECT'],
  ['CN=ann', 'notAuthorized LS_ACCESS_CERTIFICATE_SUBJECT'],
  ['', 'notAuthorized LS_ACCESS_CERTIFICATE_SUBJECT'],
])('with certificateUsers, the subject %s makes %s, whatever name is sent', async (certificateName, end) => {
  const certificateUsers = {
    ann: { subjects: ['cn=ann,OU=Shop, O="Smith, Ltd"'] },
    bob: { subjects: ['EMAILADDRESS=b@x, CN=Bö + UID=7'] },
  };
  const rig = new Rig({ certificateNames: 'any', certificateUsers });
  expect(said(await rig.login('other', null, { certificateName }))).toBe(end);
});

test('a certificate counts until its user is removed, also when a password is set; with any, for good', async () => {
  for (const certificateNames of ['known', 'any'] as const) {
    const rig = new Rig({ certificateNames }).user('press', 'x');
    const identity = await rig.login(null, null, { certificateName: 'press' });
    if (identity.type !== 'admitted') throw new Error('not admitted');
    rig.user('press', 'y');
    expect(rig.gate.isCurrent(identity)).toBe(true);
    rig.do({ type: 'removeUser', name: 'press' });
    expect([rig.gate.isCurrent(identity), rig.gate.isKnown('press')]).toEqual(
      certificateNames === 'any' ? [true, true] : [false, false],
    );
  }
});

const RULE: Rule = { effect: 'allow', who: 'ann', action: 'both', filter: 'a/#', clientId: null };

test('a rule that is changed is in force with the next question', async () => {
  const rig = new Rig().user('ann', 'right');
  const identity = await rig.login('ann', 'right');
  if (identity.type !== 'admitted') throw new Error('not admitted');
  const may = (): boolean[] => [rig.gate.mayPublish(identity, 'b'), rig.gate.maySubscribe(identity, 'a/+')];
  expect([rig.gate.mayDeny, ...may()]).toEqual([false, true, true]);
  rig.do({ type: 'addRule', rule: RULE });
  expect([rig.gate.mayDeny, ...may()]).toEqual([true, false, true]);
  rig.do({ type: 'addRule', rule: { ...RULE, effect: 'deny', filter: 'a/x' } });
  expect(may()).toEqual([false, false]);
  rig.do(
    { type: 'removeRule', rule: { ...RULE, effect: 'deny', filter: 'a/x' } },
    { type: 'removeRule', rule: RULE },
  );
  expect([rig.gate.mayDeny, ...may()]).toEqual([false, true, true]);
});

/** Runs an RFC 5802 client with this password until the last answer. */
function scram(rig: Rig, name: string, password: string): [string, string] {
  const conversation = rig.gate.beginScramLogin('c');
  const bare = `n=${name},r=client`;
  const first = conversation.step(Buffer.from(`n,,${bare}`));
  if (first.type !== 'challenge') return [first.type, first.data.toString()];
  const challenge = first.data.toString();
  const [, nonce = '', salt = '', iterations = ''] = /^r=(.*),s=(.*),i=(\d+)$/.exec(challenge) ?? [];
  const hmac = (key: Buffer, text: string): Buffer => createHmac('sha256', key).update(text).digest();
  const key = hmac(
    pbkdf2Sync(password, Buffer.from(salt, 'base64'), Number(iterations), 32, 'sha256'),
    'Client Key',
  );
  const without = `c=biws,r=${nonce}`;
  const signature = hmac(createHash('sha256').update(key).digest(), `${bare},${challenge},${without}`);
  const proof = Buffer.from(key.map((byte, at) => byte ^ signature.readUInt8(at))).toString('base64');
  const last = conversation.step(Buffer.from(`${without},p=${proof}`));
  if (last.type === 'admitted') expect(rig.gate.isCurrent(last.identity)).toBe(true);
  return [
    last.type === 'admitted' ? (last.identity.user ?? '') : last.type,
    last.data.toString().slice(0, 2),
  ];
}

test('SCRAM accepts a client that proves that it knows the password, and needs no slow hash here', () => {
  const rig = new Rig().user('ann', 'right');
  expect(scram(rig, 'ann', 'right')).toEqual(['ann', 'v=']);
  expect(scram(rig, 'ann', 'wrong')).toEqual(['refused', 'e=']);
  expect(scram(rig, 'nobody', 'right')).toEqual(['refused', 'e=']);
  expect(rig.hashing.costs).toEqual([]);
});
