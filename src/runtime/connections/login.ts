/**
 * A client's login. The name and password are checked immediately or later. The result is kept here until
 * this server accepts operations from clients. Source: MQTT 3.1.1 §5.4.
 *
 * A login method that needs only what the client sends first belongs in `Access.authenticate`. One with a
 * challenge also needs a mechanism in its protocol, as in `mqtt/scram-mechanism.ts`.
 */
import type { Admission, Credentials, Identity, Refusal } from '../access/index.ts';
import type { Entered, Entrance } from './entrance.ts';

export type LoginParts = Readonly<{
  entrance: Entrance;
  /** The name in the client's certificate; null if there is none. */
  certificateName: string | null;
  /** The client's address, without a port. */
  address: string;
  /** Returns true while the connection is open. */
  isWanted: () => boolean;
  /** Called when a delayed check is complete. */
  judged: () => void;
}>;

export class Login {
  readonly #parts: LoginParts;
  #identity: Identity | null = null;
  /** The result of the check, until it is used. */
  #admission: Admission | null = null;
  #willTopic: string | null = null;
  #isWaiting = false;

  constructor(parts: LoginParts) {
    this.#parts = parts;
  }

  /** The identity of the client; null if it was not accepted yet. */
  get identity(): Identity | null {
    return this.#identity;
  }

  /** True while the check is in progress. */
  get isWaiting(): boolean {
    return this.#isWaiting;
  }

  /** Starts the check. Calls `onResult` if it takes a while. `willTopic`: null without a will. */
  ask(said: Omit<Credentials, 'certificateName' | 'address'>, willTopic: string | null): void {
    const { entrance, certificateName, address, isWanted, judged } = this.#parts;
    this.#willTopic = willTopic;
    const admission = entrance.access.authenticate({ certificateName, address, ...said }, isWanted);
    if (!(admission instanceof Promise)) {
      this.#admission = admission;
      return;
    }
    this.#isWaiting = true;
    void admission.then((found) => {
      this.#isWaiting = false;
      if (!isWanted()) return;
      this.#admission = found;
      judged();
    });
  }

  /** Returns the result of the check once; null if there is none or it was already used. */
  take(): Entered | Refusal | null {
    const admission = this.#admission;
    if (admission === null) return null;
    this.#admission = null;
    if (admission.type === 'refused') return admission;
    return this.entered(this.#parts.entrance.enter(admission, this.#willTopic));
  }

  /** Sets the identity of an accepted client. A protocol with its own authentication also calls this. */
  entered<T extends Entered | Refusal>(found: T): T {
    if (found.type === 'entered') this.#identity = found.identity;
    return found;
  }
}
