/**
 * Controls the access of clients: passes logins to login-methods.ts, and checks topics against the replicated rules
 * (ACL). The rules are looked up for each request, so a committed change applies from the next request on.
 * Source: MQTT 3.1.1 §5.4.
 */
import type { Rights } from '../../core/access/index.ts';
import type { Access, Admission, Credentials, Identity, ScramConversation } from './access.ts';
import { LoginMethods, type AccessParts } from './login-methods.ts';

export class AccessGate implements Access {
  readonly #parts: AccessParts;
  readonly #logins: LoginMethods;
  #rights = new WeakMap<Identity, Rights>();
  /** The version of the rules that `#acls` were made from. */
  #rightsEdition: object = {};

  constructor(parts: AccessParts) {
    this.#parts = parts;
    this.#logins = new LoginMethods(parts);
  }

  get usersLost(): object {
    return this.#parts.state().usersLost;
  }

  get rightsLost(): object {
    return this.#parts.state().rightsLost;
  }

  get looked(): number {
    return this.#parts.state().looked;
  }

  get hasRules(): boolean {
    return this.#parts.state().ruleCount > 0;
  }

  authenticate(credentials: Credentials, isWanted: () => boolean): Admission | Promise<Admission> {
    return this.#logins.authenticate(credentials, isWanted);
  }

  beginScram(clientId: string): ScramConversation {
    return this.#logins.beginScram(clientId);
  }

  isCurrent(identity: Identity): boolean {
    return this.#logins.isCurrent(identity);
  }

  isKnown(user: string): boolean {
    return this.#logins.isKnown(user);
  }

  mayPublish(identity: Identity, topic: string): boolean {
    return this.#rightsOf(identity).mayPublish(topic);
  }

  maySubscribe(identity: Identity, filter: string): boolean {
    return this.#rightsOf(identity).maySubscribe(filter);
  }

  #rightsOf(identity: Identity): Rights {
    const state = this.#parts.state();
    if (state.rulesEdition !== this.#rightsEdition) {
      this.#rights = new WeakMap();
      this.#rightsEdition = state.rulesEdition;
    }
    const known = this.#rights.get(identity);
    if (known !== undefined) return known;
    const rights = state.rightsOf(identity, this.#parts.options.anonymousName || null);
    this.#rights.set(identity, rights);
    return rights;
  }
}
