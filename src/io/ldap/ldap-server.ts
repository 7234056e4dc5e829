/** One server of the directory: its connections, and whether its last request failed. */
import { createSecureContext, type SecureContext } from 'node:tls';
import { errorText, type Cancel, type Clock } from '../../base/index.ts';
import type { DirectoryFailure, DirectoryStep } from '../../ports/index.ts';
import { authoritiesIn, readPasswordFile } from '../credentials/index.ts';
import { HostAddresses } from './host-addresses.ts';
import { LdapConnection } from './ldap-connection.ts';
import type { LdapOptions } from './options.ts';
import { StepError } from './step-error.ts';

/** Connections are kept only within a burst of requests, because firewalls drop idle ones without notice. */
const IDLE_MS = 1_000;

export class LdapServer {
  readonly url: string;
  readonly #options: LdapOptions;
  readonly #clock: Clock;
  readonly #addresses: HostAddresses;
  /** Bound as the service account. Each serves one request at a time, because OpenLDAP pages only one search. */
  readonly #idle = new Map<LdapConnection, Cancel>();
  #trusted: Readonly<{ ca: string; context: SecureContext }> | null = null;
  #failure: DirectoryFailure | null = null;
  #requests = 0;

  constructor(url: string, options: LdapOptions, clock: Clock) {
    this.url = url;
    this.#options = options;
    this.#clock = clock;
    this.#addresses = new HostAddresses(url, clock);
  }

  get hasFailed(): boolean {
    return this.#failure !== null;
  }

  /** After a failure, only one request at a time waits for this server. The others get that failure. */
  async request<T>(work: (connection: LdapConnection) => Promise<T>): Promise<T | DirectoryFailure> {
    if (this.#failure?.step === 'connect' && this.#requests > 0) return this.#failure;
    this.#requests += 1;
    let connection = this.#takeIdle();
    try {
      connection ??= await this.#connectAsService();
      const result = await work(connection);
      this.#failure = null;
      return result;
    } catch (error) {
      const { failure } = error instanceof StepError ? error : unavailable('search', this.url, error);
      this.#failure = failure.type === 'unavailable' ? failure : null;
      return failure;
    } finally {
      this.#requests -= 1;
      if (connection !== null) this.#keep(connection);
    }
  }

  /** Binds on a connection of its own. Rejects with a `StepError`. */
  async verifyPassword(dn: string, password: string): Promise<void> {
    (await this.#connect('password', dn, password)).close();
  }

  /** Requests in progress continue. */
  closeIdle(): void {
    for (let idle = this.#takeIdle(); idle !== null; idle = this.#takeIdle()) idle.close();
  }

  #takeIdle(): LdapConnection | null {
    for (const [connection, cancel] of this.#idle) {
      this.#idle.delete(connection);
      cancel();
      if (connection.isOpen) return connection;
      connection.close();
    }
    return null;
  }

  #keep(connection: LdapConnection): void {
    const expire = (): void => {
      this.#idle.delete(connection);
      connection.close();
    };
    this.#idle.set(connection, this.#clock.after(IDLE_MS, expire));
  }

  async #connectAsService(): Promise<LdapConnection> {
    const { bindDn, passwordFile } = this.#options;
    if (bindDn === '') return this.#connect('bind', '', '');
    const password = await readPasswordFile(passwordFile).catch((error: unknown) => {
      throw unavailable('bind', 'ldap.passwordFile', error);
    });
    return this.#connect('bind', bindDn, password);
  }

  async #connect(step: DirectoryStep, dn: string, password: string): Promise<LdapConnection> {
    const context = await this.#secureContext().catch((error: unknown) => {
      throw unavailable('tls', 'ldap.caFile', error);
    });
    const addresses = await this.#addresses.get().catch((error: unknown) => {
      throw unavailable(
        'connect',
        this.url,
        `its name was not resolved: ${errorText(error)}. Check ldap.servers and the name servers`,
      );
    });
    const library = await import('ldapts');
    const connection = new LdapConnection({
      library,
      addresses,
      url: this.url,
      timeout: this.#options.timeout,
      clock: this.#clock,
    });
    try {
      await connection.open(context);
      await connection.bind(step, dn, password);
      return connection;
    } catch (error) {
      connection.close();
      throw error;
    }
  }

  /** Parses the authorities only if they have changed, because those of the system take tens of milliseconds. */
  async #secureContext(): Promise<SecureContext> {
    const ca = (await authoritiesIn(this.#options.caFile)).join('\n');
    if (this.#trusted?.ca !== ca) this.#trusted = { ca, context: createSecureContext({ ca }) };
    return this.#trusted.context;
  }
}

const unavailable = (step: DirectoryStep, subject: string, error: unknown): StepError =>
  new StepError({ type: 'unavailable', step, why: `${subject}: ${errorText(error)}` });
