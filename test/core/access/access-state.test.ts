import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  ACCESS_KINDS,
  AccessState,
  decodeAccessOp,
  encodeAccessOp,
  credentialIssue,
  userNameIssue,
  DEFAULT_SCRYPT_COST,
  type AccessOp,
  type Credential,
  type Rule,
} from '../../../src/core/access/index.ts';
import { accessOp as op } from './arbitraries.ts';

/** Applies `put` and `drop` to a store. Removing a missing key is an error. */
class Store {
  readonly values = new Map<string, Uint8Array>();
  put(key: Uint8Array, value: Uint8Array): void {
    this.values.set(Buffer.from(key).toString('hex'), Uint8Array.from(value));
  }
  drop(key: Uint8Array): void {
    if (!this.values.delete(Buffer.from(key).toString('hex')))
      throw new Error('dropped what was never stored');
  }
}

const partsOf = (state: AccessState): string[] =>
  [...state.entries()].map(({ key, value }) => `${key.toString('hex')} ${value.toString('hex')}`).sort();

function loadedFrom(store: Store): AccessState {
  const state = new AccessState(store);
  for (const [name, value] of [...store.values].sort(([a], [b]) => (a < b ? -1 : 1))) {
    const key = Buffer.from(name, 'hex');
    expect(key.length).toBe(13);
    const place = { seq: Number(key.readBigUInt64BE(1)), index: key.readUInt32BE(9) };
    state.restore(key.readUInt8(0), place, value);
  }
  return state;
}

test('operations come out of their bytes as they went in', async () => {
  await fc.assert(
    fc.property(op, (input) => {
      expect(decodeAccessOp(encodeAccessOp(input))).toEqual(input);
    }),
  );
});

test('two servers that apply the same operations have the same state and say the same, and one that is loaded goes on as they do', async () => {
  await fc.assert(
    fc.property(fc.array(op, { maxLength: 30 }), fc.array(fc.boolean()), (ops, moments) => {
      const store = new Store();
      const stored = new AccessState(store);
      const other = new AccessState(new Store());
      ops.forEach((input, n) => {
        const place = { seq: n + 1, index: n % 3 };
        expect(stored.apply(input, place)).toBe(other.apply(input, place));
        if (moments[n] === true) stored.collect();
      });
      stored.collect();
      expect(partsOf(stored)).toEqual(partsOf(other));
      expect(store.values.size).toBe(stored.userCount + stored.ruleCount + stored.memberships.count);
      const loaded = loadedFrom(store);
      expect(partsOf(loaded)).toEqual(partsOf(other));
      for (const [n, input] of ops.entries()) {
        const place = { seq: 1000 + n, index: 0 };
        expect(loaded.apply(input, place)).toBe(other.apply(input, place));
        if (moments[n] === true) loaded.collect();
      }
      expect(partsOf(loaded)).toEqual(partsOf(other));
    }),
  );
});

const SOME: Credential = { password: null, scram: null };
const RULE: Rule = { effect: 'allow', who: 'ann', action: 'both', filter: 'a/#', clientId: null };

test('two operators who change different things do not undo each other, and a repeat changes nothing', () => {
  const state = new AccessState(new Store());
  const other: Rule = { ...RULE, who: 'bob' };
  const all: AccessOp[] = [
    { type: 'addRule', rule: RULE },
    { type: 'addRule', rule: other },
    { type: 'addRule', rule: { ...RULE } },
    { type: 'removeRule', rule: { ...RULE } },
  ];
  all.forEach((input, n) => expect(state.apply(input, { seq: n + 1, index: 0 })).toBe(true));
  expect(state.rules()).toEqual([other]);
  const seen = (): object[] => [state.rulesVersion, state.permissionRevocation, state.userRevocation];
  const before = seen();
  expect(state.apply({ type: 'removeRule', rule: RULE }, { seq: 9, index: 0 })).toBe(false);
  expect(state.apply({ type: 'removeUser', name: 'ann' }, { seq: 10, index: 0 })).toBe(false);
  expect(state.apply({ type: 'addRule', rule: other }, { seq: 11, index: 0 })).toBe(true);
  seen().forEach((edition, n) => expect(edition).toBe(before[n]));
});

test('a new password makes another user, so that clients with the old one can be told from others', () => {
  const state = new AccessState(new Store());
  state.apply({ type: 'setUser', name: 'ann', credential: SOME }, { seq: 1, index: 0 });
  const first = state.user('ann');
  const { userRevocation } = state;
  state.apply({ type: 'setUser', name: 'ann', credential: SOME }, { seq: 2, index: 0 });
  expect(state.user('ann')).not.toBe(first);
  expect(state.userRevocation).not.toBe(userRevocation);
});

test("rights are made of the rules for the user and for everybody, and of no other's", () => {
  const state = new AccessState(new Store());
  expect(state.aclOf({ user: 'bob', clientId: 'c' }).maySubscribe('#')).toBe(true);
  state.apply({ type: 'addRule', rule: RULE }, { seq: 1, index: 0 });
  state.apply({ type: 'addRule', rule: { ...RULE, who: '*', filter: 'open' } }, { seq: 2, index: 0 });
  const may = (user: string | null, topic: string): boolean =>
    state.aclOf({ user, clientId: 'c' }).mayPublish(topic);
  expect([
    may('ann', 'a/x'),
    may('ann', 'open'),
    may('bob', 'a/x'),
    may('bob', 'open'),
    may(null, 'open'),
  ]).toEqual([true, true, false, true, true]);
});

test.each(['', '*', 'a\nb', 'a\u0000', 'a\u009b', 'x'.repeat(257)])('%j is no name for a user', (input) => {
  expect(userNameIssue(input)).not.toBeNull();
});

test('records that would cost a server too much, or are none, are refused', () => {
  const password = { cost: DEFAULT_SCRYPT_COST, salt: Buffer.alloc(16), hash: Buffer.alloc(32) };
  const scram = {
    iterations: 4096,
    salt: Buffer.alloc(16),
    storedKey: Buffer.alloc(32),
    serverKey: Buffer.alloc(32),
  };
  expect(credentialIssue({ password, scram })).toBeNull();
  const wrong: Credential[] = [
    { password: { ...password, cost: { logN: 20, r: 8, p: 1 } }, scram },
    { password: { ...password, cost: { logN: 0, r: 8, p: 1 } }, scram },
    { password: { ...password, cost: { logN: 1.5, r: 8, p: 1 } }, scram },
    { password: { ...password, salt: Buffer.alloc(7) }, scram },
    { password: { ...password, hash: Buffer.alloc(31) }, scram },
    { password, scram: { ...scram, iterations: 4095 } },
    { password, scram: { ...scram, iterations: 1e9 } },
    { password, scram: { ...scram, storedKey: Buffer.alloc(0) } },
  ];
  for (const input of wrong) expect(credentialIssue(input)).not.toBeNull();
  expect(Object.values(ACCESS_KINDS)).toEqual([16, 17, 23]);
});
