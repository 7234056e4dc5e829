/**
 * Random users, rules and operations for property tests. There are only a few names, so that operations
 * affect each other.
 */
import * as fc from 'fast-check';
import {
  GENERATED_SCRYPT_COST,
  DEFAULT_SCRYPT_COST,
  type AccessOp,
  type Credential,
  type Rule,
} from '../../../src/core/access/index.ts';

const bytes = (length: number) =>
  fc.uint8Array({ minLength: length, maxLength: length }).map((array) => Buffer.from(array));
const credential: fc.Arbitrary<Credential> = fc.record({
  password: fc.option(
    fc.oneof(
      fc.record({
        cost: fc.constantFrom(DEFAULT_SCRYPT_COST, GENERATED_SCRYPT_COST),
        salt: bytes(16),
        hash: bytes(32),
      }),
      fc.record({ iterations: fc.constantFrom(0, 101), salt: bytes(12), hash: bytes(64) }),
    ),
  ),
  scram: fc.option(
    fc.record({
      iterations: fc.integer({ min: 4096, max: 1_000_000 }),
      salt: bytes(16),
      storedKey: bytes(32),
      serverKey: bytes(32),
    }),
  ),
});
const name = fc.constantFrom('ann', 'bob', 'ü'.repeat(100));
const rule: fc.Arbitrary<Rule> = fc.record({
  effect: fc.constantFrom('allow', 'deny'),
  who: fc.constantFrom('*', 'ann', 'bob'),
  action: fc.constantFrom('publish', 'subscribe', 'both'),
  filter: fc.constantFrom('a', '%u/#', '+/b'),
  clientId: fc.constantFrom(null, 'c-*'),
});
const group = fc.constantFrom('ann', 'Sales', 'SALES');
const groupRule = fc.tuple(rule, group).map(([one, who]): Rule => ({ ...one, who, isGroup: true }));
export const accessOp: fc.Arbitrary<AccessOp> = fc.oneof(
  fc.record({ type: fc.constant('setUser' as const), name, credential }),
  fc.record({ type: fc.constant('removeUser' as const), name }),
  fc.record({ type: fc.constant('addRule' as const), rule }),
  fc.record({ type: fc.constant('removeRule' as const), rule }),
  fc.record({ type: fc.constantFrom('addRule', 'removeRule'), rule: groupRule }),
  fc.record({ type: fc.constantFrom('joinGroup', 'leaveGroup'), name, group }),
);
