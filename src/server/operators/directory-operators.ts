/** Operators who log in with an account of the directory. Their groups give them a role, by `ldap.roles`, and grants, by `ldap.queues`. */
import {
  AdminError,
  adminErrors,
  ROLES,
  tokenHash,
  type OperatorLogin,
  type Principal,
  type Permissions,
} from '../../admin/index.ts';
import { GRANTS, type Cancel, type Clock, type Log } from '../../base/index.ts';
import { accountNameOf, DIRECTORY_PREFIX, isInGroup, parseLoginName } from '../../core/access/index.ts';
import type { Profile } from '../../profile/index.ts';
import type { DirectoryAccess, DirectoryAccount } from '../../runtime/access/index.ts';
import { accessApiErrors } from '../errors.ts';
import type { EndedSessions } from './ended-sessions.ts';
import { LoginRateLimiter } from './login-rate-limiter.ts';

/** Interval at which the account behind an open stream is marked as in use, and compared with `ldap.roles`. */
const STREAM_CHECK_MS = 500;

export type DirectoryOperatorsDeps = Readonly<{
  directory: Pick<
    DirectoryAccess,
    'isEnabled' | 'login' | 'current' | 'resume' | 'onChange' | 'onAccountChange'
  >;
  endedSessions: Pick<EndedSessions, 'has' | 'end'>;
  /** Returns the pair time. */
  time: () => number;
  options: () => Profile['ldap'];
  /** False while this server has no data of the pair, and so can't tell which names are local. */
  isReady: () => boolean;
  clock: Clock;
  log: Log;
}>;

type Assignments = Pick<Profile['ldap'], 'roles' | 'queues'>;
/** `key`: where the profile names it. */
type OperatorGroup = Permissions & Readonly<{ name: string; key: string }>;

export const operatorGroups = ({ roles, queues }: Assignments): OperatorGroup[] => [
  ...ROLES.flatMap((role) =>
    role === 'none' ? [] : roles[role].map((name) => ({ name, role, key: `ldap.roles.${role}` })),
  ),
  ...Object.entries(queues).flatMap(([pattern, groups]) =>
    GRANTS.flatMap((grant) =>
      groups[grant].map((name): OperatorGroup => ({
        name,
        role: 'none',
        grants: { [grant]: [pattern] },
        key: 'ldap.queues',
      })),
    ),
  ),
];

/** Returns the highest role and all grants of these groups; null if they have neither. */
export function permissionsOfGroups(groups: readonly string[], ldap: Assignments): Permissions | null {
  const own = operatorGroups(ldap).filter(({ name }) => isInGroup(groups, name));
  const role = ROLES.findLast((one) => own.some((group) => group.role === one));
  if (role === undefined) return null;
  const [read, manage] = GRANTS.map((grant) => [
    ...new Set(own.flatMap(({ grants }) => grants?.[grant] ?? [])),
  ]);
  return own.some(({ grants }) => grants) ? { role, grants: { read, manage } } : { role };
}

export class DirectoryOperators {
  readonly #deps: DirectoryOperatorsDeps;
  readonly #rateLimiter: LoginRateLimiter<never>;
  readonly #streamChecks = new Set<() => void>();

  constructor(deps: DirectoryOperatorsDeps) {
    this.#deps = deps;
    this.#rateLimiter = new LoginRateLimiter({
      now: () => deps.clock.now(),
      trustedAddresses: {},
      save: () => undefined,
      onLockout: ({ name, address }) => {
        const text = accessApiErrors.LS_OPERATOR_GUESSED(DIRECTORY_PREFIX + name, address);
        deps.log.write({ level: 'warn', code: 'LS_OPERATOR_GUESSED', text });
      },
    });
    deps.directory.onAccountChange((previous, next) => {
      const mark = this.#principalOf(previous)?.directoryMark;
      if (mark !== undefined && mark !== this.#principalOf(next)?.directoryMark)
        void deps.endedSessions.end(mark, deps.time());
    });
    deps.directory.onChange(() => {
      for (const check of this.#streamChecks) check();
    });
  }

  get isEnabled(): boolean {
    const { directory, options } = this.#deps;
    return directory.isEnabled && operatorGroups(options()).length > 0;
  }

  /** Rejects with `AdminError` if the login fails for another reason than its name or password. */
  async byPassword(
    login: OperatorLogin,
    isLocal: (name: string) => boolean,
  ): Promise<Principal | 'wait' | null> {
    const { directory, options, isReady } = this.#deps;
    if (!login.isEncrypted && options().loginsWithoutTls === 'deny')
      throw new AdminError('LS_ADMIN_DIRECTORY_TLS', adminErrors.LS_ADMIN_DIRECTORY_TLS());
    if (!isReady()) throw new AdminError('LS_ADMIN_EARLY', adminErrors.LS_ADMIN_EARLY());
    const name = parseLoginName(login.name, options());
    if (name === null) return null;
    const attempt = { ...login, name: name.short, record: null };
    // A password that was refused is tried again, because the account may have been enabled since.
    if (this.#rateLimiter.begin(attempt) === 'wait') return 'wait';
    const result = await directory.login({ ...login, password: Buffer.from(login.password), isLocal });
    if (result.type === 'unavailable')
      throw new AdminError('LS_ADMIN_DIRECTORY', adminErrors.LS_ADMIN_DIRECTORY());
    if (result.type !== 'accepted') {
      // An unknown name may be a password in the wrong field, so it must not reach the log.
      if (result.name !== undefined) this.#rateLimiter.recordFailure(attempt);
      return null;
    }
    this.#rateLimiter.recordSuccess(attempt);
    const principal = this.#principalOf(result.account);
    if (principal === null)
      throw new AdminError('LS_ADMIN_NO_ROLE', adminErrors.LS_ADMIN_NO_ROLE(result.account.user));
    return principal;
  }

  /** Checks a login again, which may come from the other server or from before a restart. Null if it has ended. */
  async resume({ name, directoryMark = '' }: Principal, startedAt: number): Promise<Principal | null> {
    const { directory, endedSessions, time } = this.#deps;
    if (!this.isEnabled || endedSessions.has(directoryMark, startedAt)) return null;
    let account = directory.current(name);
    if (account === null) {
      const result = await directory.resume(accountNameOf(name) ?? '');
      if (result.type === 'unavailable') return null;
      if (result.type === 'accepted') account = result.account;
    }
    const principal = this.#principalOf(account);
    // The session may come from the previous password, and outlasts the process that could try that again.
    const { oldPasswordUntil = 0 } = account ?? {};
    const mayHaveOldPassword = startedAt < oldPasswordUntil && time() >= oldPasswordUntil;
    if (principal?.directoryMark === directoryMark && !mayHaveOldPassword) return principal;
    void endedSessions.end(directoryMark, startedAt);
    return null;
  }

  /** Calls `end` when this operator's account loses its access, or has another password or role. */
  whenRevoked({ name, directoryMark }: Principal, end: () => void): Cancel {
    const { directory, endedSessions, time, clock } = this.#deps;
    const openedAt = time();
    if (directoryMark === undefined) return () => undefined;
    const check = (): void => {
      cancelTimer();
      if (
        this.#principalOf(directory.current(name))?.directoryMark === directoryMark &&
        !endedSessions.has(directoryMark, openedAt)
      )
        cancelTimer = clock.after(STREAM_CHECK_MS, check);
      else end();
    };
    let cancelTimer = clock.after(STREAM_CHECK_MS, check);
    this.#streamChecks.add(check);
    return () => {
      cancelTimer();
      this.#streamChecks.delete(check);
    };
  }

  #principalOf(account: DirectoryAccount | null): Principal | null {
    if (account === null) return null;
    const permissions = permissionsOfGroups(account.groups, this.#deps.options());
    return permissions === null
      ? null
      : {
          name: account.user,
          ...permissions,
          directoryMark: tokenHash(`${permissions.role} ${account.entryMark}`),
        };
  }
}
