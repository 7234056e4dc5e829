/** The servers of an LDAP directory. Nothing is cached, and no promise rejects. */

/** An account that may log in. */
export type DirectoryEntry = Readonly<{
  /** `entryUUID` or `objectGUID`. An account that is deleted and created again gets another one. */
  id: string;
  dn: string;
  /** The name in the entry, folded. */
  name: string;
  /** The same as the entry spells it, if that differs. A directory may not find it by the folded one. */
  spelling?: string | undefined;
  /** DNs, sorted, including nested groups. */
  groups: readonly string[];
  /** Its further groups, for which only denials apply: see `ldap.groups`. */
  denyOnlyGroups?: readonly string[] | undefined;
  /** Changes with the password. If the directory does not record that, it changes with the entry. */
  passwordVersion: string;
  /** True if that version is the entry's. */
  isVersionOfEntry?: boolean;
  /** Until this time, a domain with the default policy also accepts the previous password. */
  oldPasswordUntil?: number | undefined;
  /** True if the directory has counted wrong passwords, which it forgets after a right one. */
  hasFailedBinds?: boolean;
}>;

/**
 * The steps of a login, in order. `bind` is that of the service account. `name` fails if no single entry has the name,
 * `account` if the entry is disabled or expired, and `lockout` if wrong passwords have locked it or its password has expired.
 */
export type DirectoryStep =
  | 'connect'
  | 'tls'
  | 'bind'
  | 'search'
  | 'name'
  | 'account'
  | 'lockout'
  | 'password'
  | 'groups';

export type DirectoryFailure = Readonly<{
  /** `unavailable`: there is no answer about the account, so a client should retry. */
  type: 'refused' | 'unavailable';
  step: DirectoryStep;
  /** What happened and what to do. It contains neither the password nor the name as typed. */
  why: string;
  /** The name in the entry, if one was found. */
  name?: string;
  /** The groups of a locked account, if they were read. Its subscriptions still follow them. */
  groups?: readonly string[];
  denyOnlyGroups?: readonly string[] | undefined;
  /** If only the groups are unavailable, and the directory records changes of the password. */
  passwordVersion?: string | undefined;
}>;

/** `server`: the URL of the server that answered. */
export type DirectoryAnswer =
  | Readonly<{ type: 'found'; entry: DirectoryEntry; server: string }>
  | DirectoryFailure;

export type DirectoryServerCheck = Readonly<{
  server: string;
  ms: number;
  failure: DirectoryFailure | null;
  /** Null if the service account could not bind. */
  certificateExpiresAt: number | null;
}>;

export interface Directory {
  /** Finds the account, binds as it, and reads its groups. */
  login(name: string, password: Uint8Array): Promise<DirectoryAnswer>;
  /** The same without a bind, for the name in an entry. */
  find(name: string, spelling?: string): Promise<DirectoryAnswer>;
  /** Connects to each server, binds as the service account, and reads the bases. */
  checkServers(): Promise<readonly DirectoryServerCheck[]>;
  close(): void;
}
