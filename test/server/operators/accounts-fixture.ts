/** Operator accounts in memory, with passwords that are hashed at once. */
import { createHash } from 'node:crypto';
import { expect } from 'vitest';
import type { Clock } from '../../../src/base/index.ts';
import { GENERATED_SCRYPT_COST } from '../../../src/core/access/index.ts';
import type { PasswordHashing } from '../../../src/ports/index.ts';
import { PasswordVerifier } from '../../../src/runtime/access/index.ts';
import type { ReplicatedMetadata } from '../../../src/runtime/metadata/index.ts';
import { MetadataUpdates } from '../../../src/server/metadata-updates.ts';
import type { TrustedAddresses } from '../../../src/server/operators/login-rate-limiter.ts';
import { OperatorAccounts } from '../../../src/server/operators/operator-accounts.ts';
import { STAYS_ACTIVE } from '../api/endpoint-harness.ts';

export const HOME = '10.0.0.7';

/** Immediately, because the hash itself is not tested. */
export const hashed = async (password: Uint8Array, salt: Uint8Array): Promise<Buffer> =>
  createHash('sha256').update(salt).update(password).digest();

export async function recordOf(password: string) {
  const salt = Buffer.alloc(16, 7);
  return { cost: GENERATED_SCRYPT_COST, salt, hash: await hashed(Buffer.from(password), salt) };
}

export async function accountsWith(...names: readonly string[]) {
  const lines: string[] = [];
  const notes = new Map<string, string>();
  const time = { now: 0, pair: 1_000_000 };
  const kept: { homes: TrustedAddresses } = { homes: {} };
  const hashing: PasswordHashing = { scrypt: hashed, pbkdf2: hashed };
  const clock: Clock = {
    now: () => time.now,
    wall: () => time.now,
    after: () => () => undefined,
    soon: (act) => void setImmediate(act),
  };
  const read = (name: string): string | null => notes.get(name) ?? null;
  const write: ReplicatedMetadata['write'] = (name, text, _, done) => {
    notes.set(name, text);
    done();
  };
  let directoryOperators = { isEnabled: false };
  const useDirectory = (given: typeof directoryOperators): void => void (directoryOperators = given);
  const start = (): OperatorAccounts =>
    new OperatorAccounts({
      metadata: { read },
      mayLackState: () => false,
      get directoryOperators() {
        return directoryOperators;
      },
      changes: new MetadataUpdates({ write }, { replication: STAYS_ACTIVE, clock }),
      time: () => time.pair,
      passwordVerifier: new PasswordVerifier(hashing, Buffer.alloc(32, 1)),
      log: { write: (line) => void lines.push(line.text) },
      clock,
      trustedAddresses: { trustedAddresses: kept.homes, save: (homes) => void (kept.homes = homes) },
    });
  let accounts = start();
  for (const name of names) {
    const password = await recordOf(`${name}'s`);
    expect(await accounts.change({ type: 'person', name, role: 'run', password })).toEqual({ kind: 'done' });
  }
  const come = async (password: string, address = HOME): Promise<string | null> => {
    const who = await accounts.byPassword({ name: 'ann', password, address, isWanted: () => true });
    return typeof who === 'object' ? (who?.name ?? null) : who;
  };
  const restart = (): void => void (accounts = start());
  return { accounts, time, come, lines, restart, useDirectory, kept, hashing, notes: { read, write } };
}
