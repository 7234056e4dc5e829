/**
 * A client's login. The name and password are checked immediately or later. The result is kept here until
 * this server accepts operations from clients. Source: MQTT 3.1.1 §5.4.
 *
 * A login method that needs only what the client sends first belongs in `Access.authenticate`. One with a
 * challenge also needs a mechanism in its protocol, as in `mqtt/scram-mechanism.ts`.
 */
import type {
  LoginResult,
  ClientCredentials,
  ClientIdentity,
  ClientOrigin,
  LoginRefusal,
  SentLogin,
} from '../access/index.ts';
import type { Admitted, ClientAdmission } from './client-admission.ts';

export type ClientLoginDeps = Readonly<{
  clientAdmission: ClientAdmission;
  origin: ClientOrigin;
  /** Returns true while the connection is open. */
  isOpen: () => boolean;
  /** Called when a delayed check is complete. */
  onResult: () => void;
}>;

const NOTHING_SENT: SentLogin = { userName: null, hasPassword: false };

export class ClientLogin {
  readonly #deps: ClientLoginDeps;
  #identity: ClientIdentity | null = null;
  /** The result of the check, until it is used. */
  #admission: LoginResult | null = null;
  #willTopic: string | null = null;
  #isWaiting = false;
  #sent: SentLogin = NOTHING_SENT;

  constructor(deps: ClientLoginDeps) {
    this.#deps = deps;
  }

  /** The identity of the client; null if it was not accepted yet. */
  get identity(): ClientIdentity | null {
    return this.#identity;
  }

  /** True while the check is in progress. */
  get isWaiting(): boolean {
    return this.#isWaiting;
  }

  get origin(): ClientOrigin {
    return this.#deps.origin;
  }

  /** SCRAM sends neither a name nor a password in this way. */
  get sent(): SentLogin {
    return this.#sent;
  }

  /** Starts the check. Calls `onResult` if it takes a while. `willTopic`: null without a will. */
  authenticate(credentials: Omit<ClientCredentials, keyof ClientOrigin>, willTopic: string | null): void {
    const { clientAdmission, origin, isOpen, onResult } = this.#deps;
    const { certificateName, address, hasTls, isRemote } = origin;
    const { userName, password } = credentials;
    this.#willTopic = willTopic;
    if (userName) this.#sent = { userName, hasPassword: password !== null && password.length > 0 };
    const admission = clientAdmission.access.authenticate(
      { certificateName, address, hasTls, isRemote, ...credentials },
      isOpen,
    );
    if (!(admission instanceof Promise)) {
      this.#admission = admission;
      return;
    }
    this.#isWaiting = true;
    void admission.then((result) => {
      this.#isWaiting = false;
      if (!isOpen()) return;
      this.#admission = result;
      onResult();
    });
  }

  /** Returns the result of the check once; null if there is none or it was already used. */
  takeResult(): Admitted | LoginRefusal | null {
    const admission = this.#admission;
    if (admission === null) return null;
    this.#admission = null;
    if (admission.type === 'refused') return admission;
    return this.setIdentity(this.#deps.clientAdmission.admit(admission, this.#willTopic));
  }

  /** Sets the identity of an accepted client. A protocol with its own authentication also calls this. */
  setIdentity<T extends Admitted | LoginRefusal>(result: T): T {
    if (result.type === 'entered') this.#identity = result.identity;
    return result;
  }
}
