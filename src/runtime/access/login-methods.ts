/**
 * The login methods of clients: by certificate, by password, by SCRAM, by the directory, and anonymous.
 * `authenticate` chooses the method by the profile and the client's credentials. Users are looked up for each login,
 * so a committed change applies from the next one on. Source: MQTT 3.1.1 §5.4.
 */
import { assert } from '../../base/index.ts';
import {
  accountNameOf,
  decoyRecord,
  ScramServer,
  type AccessState,
  type ScramStep,
  type User,
} from '../../core/access/index.ts';
import type { PasswordHashing } from '../../ports/index.ts';
import type {
  LoginResult,
  ClientCredentials,
  ClientIdentity,
  ClientOrigin,
  LoginOffer,
  LoginRefusal,
  ScramResponse,
  ScramLogin,
  SentLogin,
} from './access.ts';
import { namesBySubject, usersBySubject } from './certificate-users.ts';
import type { QueueTopics } from './destination-rights.ts';
import type { DirectoryView, DirectoryLoginResult } from './directory-access.ts';
import { accessErrors, type AccessErrorCode } from './errors.ts';
import type { AccessOptions } from './options.ts';
import type { HashSemaphore } from './semaphore.ts';
import { PasswordVerifier, type PasswordResult } from './password-verifier.ts';

export type AccessDeps = QueueTopics &
  Readonly<{
    /** Returns the broker's current state, because loading replaces the object. */
    state: () => AccessState;
    options: AccessOptions;
    /** The topic prefixes of the listeners whose clients separate levels with dots. */
    dottedPrefixes?: readonly string[];
    hashing: PasswordHashing;
    /** Slots for slow hashes, shared with other parts of the server. By default, it has its own. */
    semaphore?: HashSemaphore;
    /** A key for this process alone: 16 random bytes or more. */
    key: Uint8Array;
    /**
     * Derived from the pair's secret, so that both servers always give an unknown user the same salt. Otherwise
     * a client could find out which users exist.
     */
    decoyKey: () => Uint8Array;
    /** Returns a new nonce for SCRAM. */
    nonce: () => string;
  }>;

export class LoginMethods {
  readonly #deps: AccessDeps;
  readonly #verifier: PasswordVerifier;
  readonly #userOfSubject: (subject: string) => string | undefined;
  readonly #directory: () => DirectoryView | null;

  constructor(deps: AccessDeps, directory: () => DirectoryView | null) {
    assert(deps.key.length >= 16, 'a key that nobody guesses');
    this.#deps = deps;
    this.#directory = directory;
    this.#userOfSubject = usersBySubject(deps.options.certificateUsers);
    this.#verifier = new PasswordVerifier(deps.hashing, deps.key, deps.semaphore);
  }

  authenticate(sent: ClientCredentials, isWanted: () => boolean): LoginResult | Promise<LoginResult> {
    const { options } = this.#deps;
    // An empty name counts as no name, because some clients always send one. Its password proves nothing either.
    const credentials = sent.userName === '' ? { ...sent, userName: null, password: null } : sent;
    const { certificateName, userName, clientId } = credentials;
    if (certificateName !== null && options.certificateNames !== 'ignore')
      return namesBySubject(options)
        ? this.#loginBySubject(certificateName, credentials)
        : this.#loginByCertificate(certificateName, credentials);
    const directory = this.#directory();
    if (userName !== null && directory?.isEnabled === true && this.#deps.state().user(userName) === null)
      return this.#loginByDirectory(directory, userName, credentials, isWanted);
    const mayBeAnonymous = this.#mayBeAnonymous(credentials);
    // While there is no user, the name of a client that may be anonymous is ignored, because no name could be correct.
    if (userName !== null && (!mayBeAnonymous || this.#deps.state().userCount > 0))
      return this.#loginByPassword(userName, credentials, isWanted);
    if (!mayBeAnonymous)
      return refused(
        'notAuthorized',
        'LS_ACCESS_ANONYMOUS',
        accessErrors.LS_ACCESS_ANONYMOUS(options.anonymous),
      );
    return { type: 'admitted', user: null, clientId, loginMethod: { kind: 'none' } };
  }

  beginScramLogin(clientId: string): ScramLogin {
    const { decoyKey, nonce } = this.#deps;
    const found: { user: User | null } = { user: null };
    const server = new ScramServer({
      nonce: nonce(),
      recordOf: (name) => {
        found.user = this.#deps.state().user(name);
        const record = found.user?.credential.scram ?? null;
        return record === null
          ? { record: decoyRecord(decoyKey(), name), isDecoy: true }
          : { record, isDecoy: false };
      },
    });
    return { step: (data) => scramResponse(server.step(data), found.user, clientId) };
  }

  offer(origin: ClientOrigin): LoginOffer {
    const { options } = this.#deps;
    const { userCount, usersWithoutScram } = this.#deps.state();
    const certificate = origin.certificateName !== null && options.certificateNames !== 'ignore';
    const hasOnlyScramUsers = userCount > 0 && usersWithoutScram === 0 && options.passwordless === 'deny';
    return {
      certificate,
      scram: !certificate && hasOnlyScramUsers,
      anonymous: this.#mayBeAnonymous(origin),
      directory: this.#directory()?.acceptsLogins(origin.hasTls) ?? false,
    };
  }

  isCurrent({ user, loginMethod }: ClientIdentity): boolean {
    const state = this.#deps.state();
    switch (loginMethod.kind) {
      case 'password':
        return state.user(loginMethod.user.name) === loginMethod.user;
      case 'certificate':
        return !loginMethod.mustBeKnown || (user !== null && state.user(user) !== null);
      case 'directory': {
        const account = this.#directory()?.current(user ?? '');
        return account?.fingerprint === loginMethod.fingerprint && !state.hasUserLike(account.name);
      }
      case 'none':
        return true;
    }
  }

  nextLogin(
    { user, clientId, loginMethod }: ClientIdentity,
    origin: ClientOrigin,
    sent: SentLogin,
  ): Pick<ClientIdentity, 'user'> | null {
    const [{ options }, state, directory] = [this.#deps, this.#deps.state(), this.#directory()];
    const userName = loginMethod.kind === 'password' ? user : sent.userName;
    if (origin.certificateName !== null && options.certificateNames !== 'ignore') {
      const result = this.authenticate({ ...origin, clientId, userName, password: null }, () => false);
      return !(result instanceof Promise) && result.type === 'admitted' ? result : null;
    }
    const found = userName === null ? null : state.user(userName);
    if (found !== null) {
      const isProven = sent.hasPassword || loginMethod.kind === 'password';
      return (hasPassword(found) ? isProven : options.passwordless === 'allow') ? { user: userName } : null;
    }
    if (userName !== null && directory?.isEnabled === true)
      return loginMethod.kind === 'directory' && directory.acceptsLogins(origin.hasTls) ? { user } : null;
    return this.#mayBeAnonymous(origin) && (userName === null || state.userCount === 0)
      ? { user: null }
      : null;
  }

  isKnown(user: string): boolean {
    const [state, directory] = [this.#deps.state(), this.#directory()];
    if (state.user(user) !== null) return true;
    const owner = directory?.isEnabled === true ? directory.ownerOf(user) : null;
    if (owner === null) return this.#deps.options.certificateNames === 'any';
    return owner.state !== 'replaced' && !state.hasUserLike(owner.name);
  }

  #mayBeAnonymous({ isRemote }: ClientOrigin): boolean {
    const { anonymous } = this.#deps.options;
    return anonymous === 'allow' || (anonymous === 'loopback' && !isRemote);
  }

  /** As in ActiveMQ, a name that the client sends is ignored. */
  #loginBySubject(subject: string, credentials: ClientCredentials): LoginResult {
    const user = this.#userOfSubject(subject);
    return user === undefined
      ? refused(
          'notAuthorized',
          'LS_ACCESS_CERTIFICATE_SUBJECT',
          accessErrors.LS_ACCESS_CERTIFICATE_SUBJECT(subject),
        )
      : this.#loginByCertificate(user, { ...credentials, userName: null });
  }

  #loginByCertificate(name: string, { userName, clientId }: ClientCredentials): LoginResult {
    const mustBeKnown = this.#deps.options.certificateNames === 'known';
    if (mustBeKnown && this.#deps.state().user(name) === null)
      return refused('notAuthorized', 'LS_ACCESS_CERTIFICATE', accessErrors.LS_ACCESS_CERTIFICATE(name));
    if (!mustBeKnown && this.#directory()?.isEnabled === true && accountNameOf(name) !== null)
      return refused(
        'notAuthorized',
        'LS_ACCESS_CERTIFICATE_LDAP',
        accessErrors.LS_ACCESS_CERTIFICATE_LDAP(name),
      );
    if (userName !== null && userName !== name) {
      const text = accessErrors.LS_ACCESS_CERTIFICATE_NAME(name);
      return refused('badCredentials', 'LS_ACCESS_CERTIFICATE_NAME', text);
    }
    return { type: 'admitted', user: name, clientId, loginMethod: { kind: 'certificate', mustBeKnown } };
  }

  #loginByPassword(
    name: string,
    { password, clientId, address }: ClientCredentials,
    isWanted: () => boolean,
  ): LoginResult | Promise<LoginResult> {
    const user = this.#deps.state().user(name);
    const isNameEnough = this.#deps.options.passwordless === 'allow' && user !== null && !hasPassword(user);
    if (isNameEnough)
      return { type: 'admitted', user: name, clientId, loginMethod: { kind: 'password', user } };
    const toAdmission = (outcome: PasswordResult): LoginResult => this.#toAdmission(outcome, user, clientId);
    // A name without a password is checked with an empty one, so that it takes the same time.
    const outcome = this.#verifier.check({
      name,
      password: password ?? new Uint8Array(0),
      user,
      address,
      isWanted,
    });
    return typeof outcome === 'string' ? toAdmission(outcome) : outcome.then(toAdmission);
  }

  #loginByDirectory(
    directory: DirectoryView,
    name: string,
    { password, clientId, address, hasTls }: ClientCredentials,
    isWanted: () => boolean,
  ): LoginResult | Promise<LoginResult> {
    if (!directory.acceptsLogins(hasTls))
      return refused('badCredentials', 'LS_LDAP_TLS', accessErrors.LS_LDAP_TLS());
    const isLocal = (folded: string): boolean => this.#deps.state().hasUserLike(folded);
    return directory
      .login({ name, password: password ?? new Uint8Array(0), address, isLocal, isWanted })
      .then((result) => directoryAdmission(result, clientId));
  }

  #toAdmission(outcome: PasswordResult, user: User | null, clientId: string): LoginResult {
    if (outcome === 'busy')
      return refused('busy', 'LS_ACCESS_BUSY', accessErrors.LS_ACCESS_BUSY(this.#verifier.waiting));
    // The password may have been changed while the old one was being checked.
    if (outcome === 'wrong' || user === null || this.#deps.state().user(user.name) !== user) {
      const text = accessErrors.LS_ACCESS_PASSWORD(user?.name ?? null);
      return refused('badCredentials', 'LS_ACCESS_PASSWORD', text);
    }
    return { type: 'admitted', user: user.name, clientId, loginMethod: { kind: 'password', user } };
  }
}

const hasPassword = ({ credential }: User): boolean =>
  credential.password !== null || credential.scram !== null;

const refused = (reason: LoginRefusal['reason'], code: AccessErrorCode, text: string): LoginRefusal => ({
  type: 'refused',
  reason,
  code,
  text,
});

/** Unreadable groups are no fault of the client, which may stop trying after a wrong password. */
function directoryAdmission(result: DirectoryLoginResult, clientId: string): LoginResult {
  if (result.type === 'accepted') {
    const { user, fingerprint } = result.account;
    return { type: 'admitted', user, clientId, loginMethod: { kind: 'directory', fingerprint } };
  }
  return result.type === 'unavailable' || result.step === 'groups'
    ? refused('unavailable', 'LS_LDAP_UNAVAILABLE', accessErrors.LS_LDAP_UNAVAILABLE(result.why))
    : refused('badCredentials', 'LS_LDAP_REFUSED', accessErrors.LS_LDAP_REFUSED(result.why));
}

function scramResponse(step: ScramStep, user: User | null, clientId: string): ScramResponse {
  switch (step.type) {
    case 'challenge':
      return step;
    case 'accepted': {
      assert(user?.name === step.user, 'SCRAM accepts the user whose record it was given');
      const identity: ClientIdentity = {
        type: 'admitted',
        user: step.user,
        clientId,
        loginMethod: { kind: 'password', user },
      };
      return { type: 'admitted', identity, data: step.data };
    }
    case 'refused': {
      const text = accessErrors.LS_ACCESS_SCRAM(step.why);
      return {
        type: 'refused',
        refusal: refused('badCredentials', 'LS_ACCESS_SCRAM', text),
        data: step.data,
      };
    }
  }
}
