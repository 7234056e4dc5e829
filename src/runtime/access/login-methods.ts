/**
 * The login methods of clients: by certificate, by password, by SCRAM, and anonymous. `authenticate` chooses the method
 * by the profile and the client's credentials. Users are looked up for each login, so a committed change applies
 * from the next one on. Source: MQTT 3.1.1 §5.4.
 */
import { assert } from '../../base/index.ts';
import {
  decoyRecord,
  ScramServer,
  type AccessState,
  type ScramStep,
  type User,
} from '../../core/access/index.ts';
import type { PasswordHashing } from '../../ports/index.ts';
import type { Admission, Credentials, Identity, Refusal, ScramAnswer, ScramConversation } from './access.ts';
import { accessFaults, type AccessFaultCode } from './faults.ts';
import type { AccessOptions } from './options.ts';
import type { HashPlaces } from './hash-places.ts';
import { PasswordChecks, type CheckOutcome } from './password-checks.ts';

export type AccessParts = Readonly<{
  /** Returns the broker's current state, because loading replaces the object. */
  state: () => AccessState;
  options: AccessOptions;
  hashing: PasswordHashing;
  /** Slots for slow hashes, shared with other parts of the server. By default, it has its own. */
  places?: HashPlaces;
  /** A key for this process alone: 16 random bytes or more. */
  key: Uint8Array;
  /**
   * Derived from the pair's secret, so that both servers always give an unknown user the same salt. Otherwise
   * a client could find out which users exist.
   */
  decoyKey: Uint8Array;
  /** Returns a new nonce for SCRAM. */
  nonce: () => string;
}>;

export class LoginMethods {
  readonly #parts: AccessParts;
  readonly #checks: PasswordChecks;

  constructor(parts: AccessParts) {
    assert(parts.key.length >= 16, 'a key that nobody guesses');
    this.#parts = parts;
    this.#checks = new PasswordChecks(parts.hashing, parts.key, parts.places);
  }

  authenticate(said: Credentials, isWanted: () => boolean): Admission | Promise<Admission> {
    const { options } = this.#parts;
    // An empty name counts as no name, because some clients always send one. Its password proves nothing either.
    const credentials = said.userName === '' ? { ...said, userName: null, password: null } : said;
    const { certificateName, userName, clientId } = credentials;
    if (certificateName !== null && options.certificateNames !== 'ignore')
      return this.#byCertificate(certificateName, credentials);
    if (userName !== null && this.#mustBeProved()) return this.#byPassword(userName, credentials, isWanted);
    if (options.anonymous === 'deny')
      return refused('notAuthorized', 'LS_ACCESS_ANONYMOUS', accessFaults.LS_ACCESS_ANONYMOUS());
    return { type: 'admitted', user: null, clientId, proof: { kind: 'none' } };
  }

  beginScram(clientId: string): ScramConversation {
    const { decoyKey, nonce } = this.#parts;
    const found: { user: User | null } = { user: null };
    const server = new ScramServer({
      nonce: nonce(),
      recordOf: (name) => {
        found.user = this.#parts.state().user(name);
        const record = found.user?.credential.scram ?? null;
        return record === null
          ? { record: decoyRecord(decoyKey, name), isDecoy: true }
          : { record, isDecoy: false };
      },
    });
    return { step: (data) => scramAnswer(server.step(data), found.user, clientId) };
  }

  isCurrent({ user, proof }: Identity): boolean {
    const state = this.#parts.state();
    switch (proof.kind) {
      case 'password':
        return state.user(proof.user.name) === proof.user;
      case 'certificate':
        return !proof.mustBeKnown || (user !== null && state.user(user) !== null);
      case 'none':
        return true;
    }
  }

  isKnown(user: string): boolean {
    return this.#parts.options.certificateNames === 'any' || this.#parts.state().user(user) !== null;
  }

  /**
   * False while there is no user and anonymous clients are allowed. A name is then ignored, because no name could
   * be correct.
   */
  #mustBeProved(): boolean {
    return this.#parts.options.anonymous === 'deny' || this.#parts.state().userCount > 0;
  }

  #byCertificate(name: string, { userName, clientId }: Credentials): Admission {
    const mustBeKnown = this.#parts.options.certificateNames === 'known';
    if (mustBeKnown && this.#parts.state().user(name) === null)
      return refused('notAuthorized', 'LS_ACCESS_CERTIFICATE', accessFaults.LS_ACCESS_CERTIFICATE(name));
    if (userName !== null && userName !== name) {
      const text = accessFaults.LS_ACCESS_CERTIFICATE_NAME(name);
      return refused('badCredentials', 'LS_ACCESS_CERTIFICATE_NAME', text);
    }
    return { type: 'admitted', user: name, clientId, proof: { kind: 'certificate', mustBeKnown } };
  }

  #byPassword(
    name: string,
    { password, clientId, address }: Credentials,
    isWanted: () => boolean,
  ): Admission | Promise<Admission> {
    const user = this.#parts.state().user(name);
    const isNameEnough = this.#parts.options.passwordless === 'allow' && user !== null && !hasPassword(user);
    if (isNameEnough) return { type: 'admitted', user: name, clientId, proof: { kind: 'password', user } };
    const judged = (outcome: CheckOutcome): Admission => this.#judged(outcome, user, clientId);
    // A name without a password is checked with an empty one, so that it takes the same time.
    const outcome = this.#checks.check({
      name,
      password: password ?? new Uint8Array(0),
      user,
      address,
      isWanted,
    });
    return typeof outcome === 'string' ? judged(outcome) : outcome.then(judged);
  }

  #judged(outcome: CheckOutcome, user: User | null, clientId: string): Admission {
    if (outcome === 'busy')
      return refused('busy', 'LS_ACCESS_BUSY', accessFaults.LS_ACCESS_BUSY(this.#checks.waiting));
    // The password may have been changed while the old one was being checked.
    if (outcome === 'wrong' || user === null || this.#parts.state().user(user.name) !== user) {
      const text = accessFaults.LS_ACCESS_PASSWORD(user?.name ?? null);
      return refused('badCredentials', 'LS_ACCESS_PASSWORD', text);
    }
    return { type: 'admitted', user: user.name, clientId, proof: { kind: 'password', user } };
  }
}

const hasPassword = ({ credential }: User): boolean =>
  credential.password !== null || credential.scram !== null;

const refused = (reason: Refusal['reason'], code: AccessFaultCode, text: string): Refusal => ({
  type: 'refused',
  reason,
  code,
  text,
});

function scramAnswer(step: ScramStep, user: User | null, clientId: string): ScramAnswer {
  switch (step.type) {
    case 'challenge':
      return step;
    case 'accepted': {
      assert(user?.name === step.user, 'SCRAM accepts the user whose record it was given');
      const identity: Identity = {
        type: 'admitted',
        user: step.user,
        clientId,
        proof: { kind: 'password', user },
      };
      return { type: 'admitted', identity, data: step.data };
    }
    case 'refused': {
      const text = accessFaults.LS_ACCESS_SCRAM(step.why);
      return {
        type: 'refused',
        refusal: refused('badCredentials', 'LS_ACCESS_SCRAM', text),
        data: step.data,
      };
    }
  }
}
