/** The interface through which clients and operators log in with directory accounts. No promise rejects. */
import type { DirectoryAnswer, DirectoryFailure, DirectoryServerCheck } from '../../ports/index.ts';
import type { AccountRecord } from './account-records.ts';

export type DirectoryAccount = Readonly<{
  /** The owner of sessions, and the name in lists and logs: see `directoryUser`. */
  user: string;
  /** The name in the entry, folded. It takes the place of `%u`. */
  name: string;
  /** DNs, including nested groups. */
  groups: readonly string[];
  /** A login is valid while the account has the same fingerprint. It never returns after a logout. */
  fingerprint: string;
  /** The same on both servers. It changes with the entry's ID and password. */
  entryMark: string;
  /** As in `DirectoryEntry`. */
  oldPasswordUntil?: number | undefined;
}>;

export type DirectoryLogin = Readonly<{
  name: string;
  password: Uint8Array;
  /** The client's address. */
  address: string;
  /** Returns true if a local account has this folded name. It is then refused, and not looked up. */
  isLocal: (name: string) => boolean;
  isWanted: () => boolean;
}>;

export type DirectoryLoginResult =
  | Readonly<{ type: 'accepted'; account: DirectoryAccount }>
  | DirectoryFailure;

/** `next`: null if the account was logged out. */
export type AccountListener = (previous: DirectoryAccount, next: DirectoryAccount | null) => void;

/** Works on both servers. Only what the active server learns is replicated. */
export interface DirectoryAccess {
  /** False while `ldap.servers` is empty. */
  readonly isEnabled: boolean;
  /** Uses the login cache. The caller must check that the connection has TLS, or that `ldap.loginsWithoutTls` allows it. */
  login(login: DirectoryLogin): Promise<DirectoryLoginResult>;
  /**
   * Returns the account as last checked, and keeps it among those that are checked. Null if it has no access: it was
   * refused, or not confirmed in time.
   */
  current(user: string): DirectoryAccount | null;
  /** Like `current`, for the name of an account that may have logged in on the other server. Compare its mark. */
  resume(name: string): Promise<DirectoryLoginResult>;
  /** `listener` is called when an account may have lost its access, or has other groups. */
  onChange(listener: () => void): void;
  /** The same at once, for each such account. */
  onAccountChange(listener: AccountListener): void;
  /** Asks the directory, and neither reads nor changes the cache. */
  tryLogin(name: string, password: Uint8Array): Promise<DirectoryAnswer>;
  checkServers(): Promise<readonly DirectoryServerCheck[]>;
}

/** The owner of a session, as the directory last described it, however long ago. */
export type DirectoryOwner = Pick<AccountRecord, 'name' | 'groups' | 'denyOnlyGroups'> &
  Readonly<{
    /** `replaced`: another entry has logged in with its name. */
    state: AccountRecord['state'] | 'replaced';
  }>;

/** What the logins and sessions of clients need in addition. */
export interface ClientDirectory extends DirectoryAccess {
  acceptsLogins(hasTls: boolean): boolean;
  /** Returns null unless the user is, or was, a directory account. */
  ownerOf(user: string): DirectoryOwner | null;
}

/** The part that decides about a client. */
export type DirectoryView = Pick<
  ClientDirectory,
  'isEnabled' | 'acceptsLogins' | 'login' | 'current' | 'ownerOf'
>;
