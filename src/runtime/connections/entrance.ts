/**
 * Admits clients: decides who may connect, under which client ID and with which permissions. It checks the client
 * with `Access`, and its client ID with the broker. A session is found by its client ID alone, so a client must not
 * use the ID of another user's session.
 * Source: MQTT 3.1.1 §5.4.2; MQTT 5.0 §5.4.2.
 */
import type { Broker } from '../../core/broker/index.ts';
import {
  accessFaults,
  whoText,
  type Access,
  type Identity,
  type Permissions,
  type Refusal,
} from '../access/index.ts';

export type EntranceParts = Readonly<{
  access: Access;
  broker: Broker;
  /** Returns the client that is connected with this client ID; null if there is none. */
  connected: (clientId: string) => Identity | null;
  /** `text` continues the sentence "A client …". */
  warn: (code: string, text: string) => void;
}>;

export type Entered = Readonly<{ type: 'entered'; identity: Identity; permissions: Permissions }>;

export class Entrance {
  readonly #parts: EntranceParts;

  constructor(parts: EntranceParts) {
    this.#parts = parts;
  }

  get access(): Access {
    return this.#parts.access;
  }

  /**
   * Called just before the session is opened, because the state of the client ID can change at any time.
   * `willTopic`: null without a will.
   */
  enter(identity: Identity, willTopic: string | null): Entered | Refusal {
    const { access } = this.#parts;
    const owner = this.#ownerOf(identity.clientId);
    // The client may have waited since its password was checked.
    if (!access.isCurrent(identity))
      return notAuthorized('LS_ACCESS_REVOKED', accessFaults.LS_ACCESS_REVOKED(whoIs(identity)));
    const isForeign = owner !== null && owner !== identity.user;
    if (isForeign && access.isKnown(owner))
      return notAuthorized('LS_ACCESS_SESSION', accessFaults.LS_ACCESS_SESSION(whoIs(identity)));
    if (willTopic !== null && !access.mayPublish(identity, willTopic))
      return notAuthorized('LS_ACCESS_WILL', accessFaults.LS_ACCESS_WILL(whoIs(identity), willTopic));
    return { type: 'entered', identity, permissions: this.#permissionsOf(identity, isForeign) };
  }

  /** Authenticates a connected client again. Its identity must stay the same. Source: MQTT 5.0 §4.12.1. */
  enterAgain(identity: Identity, former: Identity | null): Entered | Refusal {
    if (former === null || identity.user !== former.user)
      return notAuthorized('LS_ACCESS_SESSION', accessFaults.LS_ACCESS_SESSION(whoIs(identity)));
    return { type: 'entered', identity, permissions: this.#permissionsOf(identity, false) };
  }

  /** Check the user of a connected client first. Its session may not be durable, or may not exist yet. */
  #ownerOf(clientId: string): string | null {
    const { broker, connected } = this.#parts;
    return connected(clientId)?.user ?? broker.sessionOf(clientId)?.user ?? null;
  }

  #permissionsOf(identity: Identity, mustBeClean: boolean): Permissions {
    const { access, warn } = this.#parts;
    return {
      user: identity.user,
      mustBeClean,
      mayPublish: (topic) => {
        const may = access.mayPublish(identity, topic);
        if (!may) warn('LS_ACCESS_PUBLISH', accessFaults.LS_ACCESS_PUBLISH(whoIs(identity), topic));
        return may;
      },
      maySubscribe: (filter) => {
        const may = access.maySubscribe(identity, filter);
        if (!may) warn('LS_ACCESS_SUBSCRIBE', accessFaults.LS_ACCESS_SUBSCRIBE(whoIs(identity), filter));
        return may;
      },
    };
  }
}

/** Quote names only for warnings, because this takes longer than the rest of the check. */
const whoIs = ({ user, clientId }: Identity): string => whoText(user, clientId);

const notAuthorized = (code: Refusal['code'], text: string): Refusal => ({
  type: 'refused',
  reason: 'notAuthorized',
  code,
  text,
});
