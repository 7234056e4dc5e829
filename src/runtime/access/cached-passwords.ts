/** The slow hashes with which directory accounts log in during an outage. They take no slots from local users. */
import { DEFAULT_SCRYPT_COST, hmacSha256, isSameDigest } from '../../core/access/index.ts';
import type { PasswordHashing } from '../../ports/index.ts';
import type { AccountRecord, AccountRecords } from './account-records.ts';
import { HashSemaphore } from './semaphore.ts';

export type CachedPasswordsDeps = Readonly<{
  records: AccountRecords;
  hashing: PasswordHashing;
  /** Random, and for this process alone. */
  key: Uint8Array;
  salt: () => Buffer;
}>;

export class CachedPasswords {
  readonly #deps: CachedPasswordsDeps;
  readonly #semaphore = new HashSemaphore();
  /** The password that each stored hash has matched, as in password-verifier.ts. */
  readonly #verified = new Map<string, Readonly<{ hash: string; tag: Buffer }>>();

  constructor(deps: CachedPasswordsDeps) {
    this.#deps = deps;
  }

  /** Returns true if this is the stored password, and still is when the hash has been computed. */
  async matches(name: string, password: Uint8Array, isWanted = (): boolean => true): Promise<boolean> {
    const { records, key } = this.#deps;
    const stored = records.get(name)?.password ?? null;
    if (stored === null) return false;
    const tag = hmacSha256(key, stored.salt, password);
    const verified = this.#verified.get(name);
    if (verified?.hash === stored.hash) return isSameDigest(verified.tag, tag);
    const hash = await this.#hash(password, stored, isWanted);
    if (hash === null || !isSameDigest(hash, Buffer.from(stored.hash, 'base64'))) return false;
    this.#verified.set(name, { hash: stored.hash, tag });
    return records.get(name)?.password?.hash === stored.hash;
  }

  /** Stores a password that the directory has accepted, unless the account is logged out meanwhile. */
  async store({ name, fingerprint }: AccountRecord, password: Uint8Array): Promise<void> {
    const { records, key } = this.#deps;
    if (await this.matches(name, password)) return;
    const recipe = { cost: DEFAULT_SCRYPT_COST, salt: this.#deps.salt().toString('base64') };
    const hash = (await this.#hash(password, recipe, () => true))?.toString('base64');
    const record = records.get(name);
    if (record?.fingerprint !== fingerprint) return;
    if (hash !== undefined) this.#verified.set(name, { hash, tag: hmacSha256(key, recipe.salt, password) });
    await records.set({ ...record, password: hash === undefined ? null : { hash, ...recipe } });
  }

  /** Returns null if the hash is no longer wanted, or there is no memory for it. */
  #hash(
    password: Uint8Array,
    { salt, cost }: Omit<NonNullable<AccountRecord['password']>, 'hash'>,
    isWanted: () => boolean,
  ): Promise<Buffer | null> {
    const compute = async (): Promise<Buffer | null> =>
      isWanted()
        ? Buffer.from(await this.#deps.hashing.scrypt(password, Buffer.from(salt, 'base64'), cost))
        : null;
    return this.#semaphore.run(compute).catch(() => null);
  }
}
