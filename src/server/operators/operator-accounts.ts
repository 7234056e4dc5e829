/**
 * Manages the accounts of operators. Both servers store them under one metadata key, so that each knows them even while
 * no server is active. Only the active server changes them. Source: src/runtime/metadata/replicated-metadata.ts.
 */
import {
  base64,
  tokenHash,
  type OperatorAuthenticator,
  type OperatorChange,
  type OperatorLogin,
  type ApiRefusal,
  type Principal,
  type Permissions,
  AdminError,
  adminErrors,
} from '../../admin/index.ts';
import { required, grantsText, LIMITS, type Clock, type Log } from '../../base/index.ts';
import { credentialIssue, foldName, type ScryptCost, type User } from '../../core/access/index.ts';
import { OPERATORS_NOTE, type ReplicatedMetadata } from '../../runtime/metadata/index.ts';
import type { PasswordVerifier } from '../../runtime/access/index.ts';
import { accessApiErrors } from '../errors.ts';
import type { DirectoryOperators } from './directory-operators.ts';
import { LoginRateLimiter } from './login-rate-limiter.ts';
import type { TrustedAddressStore } from './trusted-addresses.ts';
import type { MetadataUpdates } from '../metadata-updates.ts';

const FINGERPRINT_LENGTH = 16;
/** A small state is copied within this time. */
const [COPY_MS, POLL_MS] = [10_000, 50] as const;

/** An operator in the metadata. */
type StoredOperator = Readonly<
  Permissions &
    (
      | { password: Readonly<{ cost: ScryptCost; salt: string; hash: string }> }
      | { tokenHash: string; until: number }
    )
>;
type Operators = Readonly<Record<string, StoredOperator>>;
type Done = Readonly<{ kind: 'done' }>;
/** `until`: expiry of the token; null for an operator with a password. */
type OperatorSummary = Permissions & Readonly<{ name: string; until: number | null }>;
type ParsedOperators = Readonly<{ text: string; operators: Operators; users: ReadonlyMap<string, User> }>;

export type OperatorAccountsDeps = Readonly<{
  metadata: Pick<ReplicatedMetadata, 'read'>;
  changes: MetadataUpdates;
  /** True while the store is empty, is being synchronised, or has entries that a start has not applied yet. */
  mayLackState: () => boolean;
  passwordVerifier: PasswordVerifier;
  /** Gets the logins whose names are not local. */
  directoryOperators: Pick<DirectoryOperators, 'isEnabled' | 'byPassword'>;
  trustedAddresses: TrustedAddressStore;
  /**
   * Pair time in milliseconds since 1970. Tokens expire by it, so that both servers refuse them at the same time,
   * whatever their own clocks show.
   */
  time: () => number;
  clock: Clock;
  log: Log;
}>;

export class OperatorAccounts implements OperatorAuthenticator {
  readonly #deps: OperatorAccountsDeps;
  /** The accounts as last read. The password verifier remembers passwords for these user objects. */
  #cache: ParsedOperators = { text: '', operators: {}, users: new Map() };
  readonly #rateLimiter: LoginRateLimiter<User>;

  constructor(deps: OperatorAccountsDeps) {
    this.#deps = deps;
    this.#rateLimiter = new LoginRateLimiter({
      ...deps.trustedAddresses,
      now: () => deps.clock.now(),
      // Unknown names are not reported, because there can be any number of them.
      onLockout: ({ name, address, record }) => {
        if (record !== null) this.#warn(name, address);
      },
    });
  }

  #warn(name: string, address: string): void {
    const text = accessApiErrors.LS_OPERATOR_GUESSED(name, address);
    this.#deps.log.write({ level: 'warn', code: 'LS_OPERATOR_GUESSED', text });
  }

  get all(): readonly OperatorSummary[] {
    return Object.entries(this.#read().operators)
      .map(([name, stored]) => ({
        name,
        ...permissionsOf(stored),
        until: 'until' in stored ? stored.until : null,
      }))
      .sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  /** Must be called on the active server. */
  change(change: OperatorChange): Promise<ApiRefusal | Done> {
    return this.#deps.changes.serialised(OPERATORS_NOTE, () => this.#change(change));
  }

  awaitAccounts(token: string | null): Promise<void> | null {
    const { metadata, mayLackState, clock } = this.#deps;
    const areMissing = (): boolean =>
      mayLackState() && (token === null ? !metadata.read(OPERATORS_NOTE) : this.byToken(token) === null);
    const wait = async (until: number): Promise<void> => {
      while (areMissing()) {
        if (clock.now() >= until) throw new AdminError('LS_ADMIN_EARLY', adminErrors.LS_ADMIN_EARLY());
        await new Promise<void>((resolve) => clock.after(POLL_MS, resolve));
      }
    };
    return areMissing() ? wait(clock.now() + COPY_MS) : null;
  }

  byToken(token: string): Principal | null {
    const hash = tokenHash(token);
    const now = this.#deps.time();
    const found = Object.entries(this.#read().operators).find(
      ([, stored]) => 'tokenHash' in stored && stored.tokenHash === hash && stored.until > now,
    );
    return found === undefined ? null : { name: found[0], ...permissionsOf(found[1]) };
  }

  /**
   * Returns the permissions of an operator, and a fingerprint that changes with the password or token. Null if there is no
   * such operator, or if the token has expired.
   */
  fingerprintOf(name: string): (Permissions & Readonly<{ mark: string }>) | null {
    const { operators } = this.#read();
    const stored = Object.hasOwn(operators, name) ? operators[name] : undefined;
    if (stored === undefined || ('until' in stored && stored.until <= this.#deps.time())) return null;
    const credential = 'password' in stored ? stored.password.salt + stored.password.hash : stored.tokenHash;
    return { ...permissionsOf(stored), mark: tokenHash(credential).slice(0, FINGERPRINT_LENGTH) };
  }

  /** `folded`: from `foldName`. */
  hasNameLike(folded: string): boolean {
    return Object.keys(this.#read().operators).some((name) => name.toLowerCase() === folded);
  }

  byPassword(login: OperatorLogin): Promise<Principal | 'wait' | null> {
    const { directoryOperators } = this.#deps;
    return directoryOperators.isEnabled && !this.hasNameLike(foldName(login.name))
      ? directoryOperators.byPassword(login, (name) => this.hasNameLike(name))
      : this.#byLocalPassword(login);
  }

  async #byLocalPassword({
    name,
    password,
    address,
    isWanted,
  }: OperatorLogin): Promise<Principal | 'wait' | null> {
    const user = this.#read().users.get(name) ?? null;
    const attempt = { name, password, address, record: user };
    const admission = this.#rateLimiter.begin(attempt);
    if (admission !== 'try') return admission === 'wait' ? 'wait' : null;
    const mark = this.fingerprintOf(name)?.mark;
    const login = { name, password: Buffer.from(password), user, address, isWanted };
    const outcome = await this.#deps.passwordVerifier.check(login);
    if (outcome === 'busy') return 'wait';
    // Reads the operator again, who may have been removed or got another password in the meantime.
    const current = this.fingerprintOf(name);
    if (outcome === 'wrong' || current === null || current.mark !== mark) {
      this.#rateLimiter.recordFailure(attempt);
      return null;
    }
    this.#rateLimiter.recordSuccess(attempt);
    return { name, ...permissionsOf(current) };
  }

  async #change(change: OperatorChange): Promise<ApiRefusal | Done> {
    const { name } = change;
    const { operators } = this.#read();
    const present = Object.hasOwn(operators, name) ? operators[name] : undefined;
    if ((change.type === 'remove' || change.type === 'permissions') && present === undefined)
      return refused('LS_OPERATOR_UNKNOWN', accessApiErrors.LS_OPERATOR_UNKNOWN(name));
    const { [name]: _, ...others } = operators;
    if (Object.keys(others).length >= LIMITS.operators)
      return refused('LS_ACCESS_FULL', accessApiErrors.LS_ACCESS_FULL(`${LIMITS.operators} operators`));
    const issue =
      change.type === 'person' ? credentialIssue({ password: change.password, scram: null }) : null;
    if (issue !== null) return refused('LS_ACCESS_CHANGE', accessApiErrors.LS_ACCESS_CHANGE(issue));
    const next = change.type === 'remove' ? others : { ...others, [name]: toStored(change, present) };
    // An empty text would remove the key.
    const refusal = await this.#deps.changes.write(OPERATORS_NOTE, JSON.stringify(next));
    // Forgets a removed operator now, because a new one with the same name could be added before the next read.
    this.#read();
    return refusal ?? { kind: 'done' };
  }

  #read(): ParsedOperators {
    const text = this.#deps.metadata.read(OPERATORS_NOTE) ?? '{}';
    if (text === this.#cache.text) return this.#cache;
    // `#change` has written this, in this release or a newer one.
    const operators = JSON.parse(text) as Operators;
    const users = new Map(
      Object.entries(operators).flatMap(([name, stored]) => {
        if (!('password' in stored)) return [];
        const { cost, salt, hash } = stored.password;
        const password = { cost, salt: Buffer.from(salt, 'base64'), hash: Buffer.from(hash, 'base64') };
        return [[name, { name, credential: { password, scram: null } }] as const];
      }),
    );
    this.#cache = { text, operators, users };
    this.#rateLimiter.keepOnly((name) => Object.hasOwn(operators, name));
    return this.#cache;
  }
}

export const permissionsOf = ({ role, grants }: Permissions): Permissions =>
  grantsText(grants) === '' ? { role } : { role, grants };

function toStored(
  change: Exclude<OperatorChange, { type: 'remove' }>,
  present?: StoredOperator,
): StoredOperator {
  const permissions = permissionsOf(change);
  if (change.type === 'permissions') {
    const { role: _, grants: __, ...credential } = required(present, 'the operator to change');
    return { ...permissions, ...credential };
  }
  if (change.type === 'machine') return { ...permissions, tokenHash: change.tokenHash, until: change.until };
  const { cost, salt, hash } = change.password;
  return { ...permissions, password: { cost, salt: base64(salt), hash: base64(hash) } };
}

const refused = (code: string, why: string): ApiRefusal => ({ kind: 'refused', code, why });
