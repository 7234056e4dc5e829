/** Logins by search and bind, on the first server of the directory that answers. Source: RFC 4513 §5.1. */
import { isUtf8 } from 'node:buffer';
import type { Clock } from '../../base/index.ts';
import type {
  Directory,
  DirectoryAnswer,
  DirectoryFailure,
  DirectoryServerCheck,
} from '../../ports/index.ts';
import { whyDisabled, whyLocked, passwordStateOf, passwordTimeOf } from './account-state.ts';
import {
  accountFilters,
  findByLoginName,
  findByName,
  ID_ATTRIBUTES,
  requireSomeAccount,
  type FoundAccount,
} from './find-account.ts';
import type { LdapConnection } from './ldap-connection.ts';
import type { LdapEntry } from './ldap-entry.ts';
import { LdapServer } from './ldap-server.ts';
import type { LdapOptions } from './options.ts';
import { findGroups, readGroups, requireReadableGroups } from './read-groups.ts';
import { hasResult, refusal, StepError } from './step-error.ts';

/** The results with which servers refuse a bind, as opposed to failing. Source: RFC 4511 §A.2. */
const BIND_REFUSALS = [19, 32, 48, 49, 50, 53];

type Lookup = (connection: LdapConnection) => Promise<FoundAccount>;

export class LdapDirectory implements Directory {
  readonly #options: LdapOptions;
  readonly #clock: Clock;
  readonly #servers: readonly LdapServer[];
  readonly #hasDenials: () => boolean;

  /** `hasDenials`: returns true if a rule denies something to a group. */
  constructor(options: LdapOptions, clock: Clock, hasDenials = (): boolean => true) {
    this.#hasDenials = hasDenials;
    this.#options = options;
    this.#clock = clock;
    this.#servers = options.servers.map((url) => new LdapServer(url, options, clock));
  }

  async login(name: string, password: Uint8Array): Promise<DirectoryAnswer> {
    // A bind without a password succeeds as an anonymous one, and some servers stop reading at a NUL.
    if (password.length === 0 || password.includes(0) || !isUtf8(password))
      return refusal('password', 'the password is empty or is not text').failure;
    return this.#ask(
      (connection) => findByLoginName(connection, this.#options, name),
      Buffer.from(password).toString(),
    );
  }

  find(name: string, spelling?: string): Promise<DirectoryAnswer> {
    return this.#ask((connection) => findByName(connection, this.#options, name, spelling), null);
  }

  checkServers(): Promise<readonly DirectoryServerCheck[]> {
    return Promise.all(this.#servers.map((server) => this.#check(server)));
  }

  /** Returns the DNs of the groups with these names. */
  findGroups(
    names: readonly string[],
  ): Promise<Readonly<{ type: 'found'; dns: string[] }> | DirectoryFailure> {
    return this.#first(async (connection) => ({
      type: 'found',
      dns: await findGroups(connection, this.#options, names),
    }));
  }

  /** Returns the name in rules of the account that a login name leads to. */
  findName(typed: string): Promise<Readonly<{ type: 'found'; name: string }> | DirectoryFailure> {
    return this.#first(async (connection) => ({
      type: 'found',
      name: (await findByLoginName(connection, this.#options, typed)).name,
    }));
  }

  close(): void {
    for (const server of this.#servers) server.closeIdle();
  }

  async #check(server: LdapServer): Promise<DirectoryServerCheck> {
    const options = this.#options;
    const start = this.#clock.now();
    let certificateExpiresAt: number | null = null;
    server.closeIdle();
    const failure = await server.request(async (connection) => {
      certificateExpiresAt = connection.certificateExpiresAt;
      await connection.search('search', {
        base: options.base,
        scope: 'base',
        filters: accountFilters(options),
        attributes: ['cn'],
      });
      if (options.groups !== 'none') await requireReadableGroups(connection, options);
      await requireSomeAccount(connection, options);
      return null;
    });
    return { server: server.url, ms: Math.round(this.#clock.now() - start), failure, certificateExpiresAt };
  }

  #ask(lookup: Lookup, password: string | null): Promise<DirectoryAnswer> {
    return this.#first(async (connection, server) =>
      this.#answer(server, connection, await lookup(connection), password),
    );
  }

  /** A refusal is final, because each further bind would count towards a lockout. */
  async #first<T extends Readonly<{ type: 'found' }>>(
    work: (connection: LdapConnection, server: LdapServer) => Promise<T | DirectoryFailure>,
  ): Promise<T | DirectoryFailure> {
    const failures: DirectoryFailure[] = [];
    for (const server of this.#servers.toSorted((a, b) => Number(a.hasFailed) - Number(b.hasFailed))) {
      const answer = await server.request((connection) => work(connection, server));
      if (answer.type !== 'unavailable') return answer;
      failures.push(answer);
    }
    const why = [...new Set(failures.map((failure) => failure.why))].join('. ') || 'ldap.servers is empty';
    const furthest = failures.find(({ name }) => name !== undefined) ?? failures[0];
    return { type: 'unavailable', step: 'connect', ...furthest, why };
  }

  async #answer(
    server: LdapServer,
    connection: LdapConnection,
    found: FoundAccount,
    password: string | null,
  ): Promise<DirectoryAnswer> {
    const { name, spelling } = found;
    let { entry } = found;
    const passwordTime = passwordTimeOf(entry);
    try {
      const id = entry.first(...ID_ATTRIBUTES);
      if (id === null)
        throw refusal('search', `${entry.dn} shows no entryUUID or objectGUID. Let ldap.bindDn read it`);
      if (password !== null) {
        await this.#bind(server, entry, password);
        // In OpenLDAP, a bind can change the entry: it removes a lock that has run out.
        if (this.#options.kind === 'ldap')
          ({ entry } = await findByName(connection, this.#options, name, spelling));
      }
      this.#requireEnabled(entry);
      const groups = await readGroups(connection, this.#options, entry, this.#hasDenials());
      const why = whyLocked(entry, this.#clock.wall());
      if (why !== null) return { type: 'refused', step: 'lockout', why, name, ...groups };
      return {
        type: 'found',
        server: server.url,
        entry: {
          id,
          dn: entry.dn,
          name,
          ...(spelling !== name && { spelling }),
          ...groups,
          ...passwordStateOf(entry, passwordTime),
        },
      };
    } catch (error) {
      if (!(error instanceof StepError)) throw error;
      if (error.failure.type === 'refused') return { name, ...error.failure };
      // What the entry itself shows applies even without its groups.
      const why = whyLocked(entry, this.#clock.wall());
      if (why !== null) return { type: 'refused', step: 'lockout', why, name };
      throw new StepError({ name, passwordVersion: passwordTime, ...error.failure });
    }
  }

  async #bind(server: LdapServer, entry: LdapEntry, password: string): Promise<void> {
    try {
      await server.verifyPassword(entry.dn, password);
    } catch (error) {
      if (!hasResult(error, BIND_REFUSALS) || error.failure.step !== 'password') throw error;
      this.#requireEnabled(entry);
      const why = whyLocked(entry, this.#clock.wall());
      if (why !== null) throw refusal('lockout', why);
      throw refusal('password', `${error.message}. Check the password`);
    }
  }

  #requireEnabled(entry: LdapEntry): void {
    if (this.#options.kind === 'activeDirectory' && entry.first('userAccountControl') === null)
      throw refusal('search', `${entry.dn} shows no userAccountControl. Let ldap.bindDn read it`);
    const why = whyDisabled(entry, this.#clock.wall());
    if (why !== null) throw refusal('account', why);
  }
}
