/**
 * Stores what the directory last said about each account that has logged in. The active server writes a note for each,
 * so the other one knows it after a failover. A server that is not active keeps its changes in memory.
 */
import type { LoginName, ScryptCost } from '../../core/access/index.ts';
import type { DirectoryEntry } from '../../ports/index.ts';

/** Times are pair times. A record is never removed, because its generation tells the owners of sessions apart. */
export type AccountRecord = Pick<DirectoryEntry, 'spelling' | 'denyOnlyGroups' | 'oldPasswordUntil'> &
  Readonly<{
    name: string;
    id: string;
    /** Counts the entries that have had this name. */
    generation: number;
    /** `suspended`: locked or not found. It can't log in, but keeps its subscriptions. */
    state: 'enabled' | 'suspended' | 'disabled';
    groups: readonly string[];
    passwordVersion: string;
    /** Null if no earlier login is valid any more. */
    fingerprint: string | null;
    /** The last password that the directory accepted. Salt and hash are in base64. */
    password: Readonly<{ cost: ScryptCost; salt: string; hash: string }> | null;
    confirmedAt: number;
    usedAt: number;
  }>;

type Written = AccountRecord & Readonly<{ writtenAt: number }>;

type AccountNotes = Readonly<{
  read: (name: string) => string | null;
  /** Settles when the note is committed, or after a timeout. */
  write: (name: string, text: string) => Promise<unknown>;
  /** Returns the rest of each name that starts with the prefix. */
  namesBelow: (prefix: string) => Promise<readonly string[]>;
}>;

export type AccountRecordsDeps = Readonly<{
  notes: AccountNotes;
  isActive: () => boolean;
  time: () => number;
}>;

const ACCOUNTS = 'ldap/account/';
const ALIASES = 'ldap/alias/';

const encoded = (name: string): string => Buffer.from(name).toString('base64url');

export class AccountRecords {
  readonly #deps: AccountRecordsDeps;
  /** Records that are newer than their notes. */
  readonly #unreplicated = new Map<string, Written>();
  readonly #parsed = new Map<string, Readonly<{ text: string; record: Written }>>();

  constructor(deps: AccountRecordsDeps) {
    this.#deps = deps;
  }

  get(name: string): Written | null {
    const noted = this.#noted(name);
    const own = this.#unreplicated.get(name);
    if (own !== undefined && (noted === null || own.writtenAt > noted.writtenAt)) return own;
    this.#unreplicated.delete(name);
    return noted;
  }

  /** Applies here immediately. */
  async set(record: AccountRecord): Promise<void> {
    const { notes, isActive, time } = this.#deps;
    const written = { ...record, writtenAt: Math.max(time(), (this.get(record.name)?.writtenAt ?? 0) + 1) };
    this.#unreplicated.set(record.name, written);
    if (isActive()) await notes.write(ACCOUNTS + encoded(record.name), JSON.stringify(written));
  }

  /** Returns the accounts that this server has to check. */
  async names(): Promise<ReadonlySet<string>> {
    const noted = this.#deps.isActive() ? await this.#deps.notes.namesBelow(ACCOUNTS) : [];
    return new Set([
      ...noted.map((name) => Buffer.from(name, 'base64url').toString()),
      ...this.#unreplicated.keys(),
    ]);
  }

  /** Returns the account to which a login name last led. A user principal name need not contain its name. */
  nameFor({ full, short }: LoginName): string {
    return this.#deps.notes.read(ALIASES + encoded(full)) ?? short;
  }

  setNameFor(login: LoginName, name: string): void {
    if (this.nameFor(login) !== name && this.#deps.isActive())
      void this.#deps.notes.write(ALIASES + encoded(login.full), name === login.short ? '' : name);
  }

  #noted(name: string): Written | null {
    const text = this.#deps.notes.read(ACCOUNTS + encoded(name));
    if (text === null) return null;
    const known = this.#parsed.get(name);
    if (known?.text === text) return known.record;
    // `set` has written this, in this release or a newer one.
    const record = JSON.parse(text) as Written;
    this.#parsed.set(name, { text, record });
    return record;
  }
}
