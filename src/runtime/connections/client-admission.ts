/**
 * Admits clients: decides who may connect, under which client ID and with which permissions. It checks the client
 * with `Access`, and its client ID with the broker. A session is found by its client ID alone, so a client must not
 * use the ID of another user's session.
 * Source: MQTT 3.1.1 §5.4.2; MQTT 5.0 §5.4.2.
 */
import { DELAYED_QUEUE_NAME, queueAddress, type Broker } from '../../core/broker/index.ts';
import { mqttStamp } from '../../core/translation/index.ts';
import {
  accessErrors,
  describeClient,
  type Access,
  type ClientIdentity,
  type ClientPermissions,
  type LoginRefusal,
} from '../access/index.ts';

export type ClientAdmissionDeps = Readonly<{
  access: Access;
  broker: Broker;
  /** Returns the client that is connected with this client ID; null if there is none. */
  connected: (clientId: string) => ClientIdentity | null;
  /** `text` continues the sentence "A client …". */
  warn: (code: string, text: string) => void;
}>;

export type Admitted = Readonly<{
  type: 'entered';
  identity: ClientIdentity;
  permissions: ClientPermissions;
}>;

const DELAYED_ADDRESS = queueAddress(DELAYED_QUEUE_NAME);

export class ClientAdmission {
  readonly #deps: ClientAdmissionDeps;

  constructor(deps: ClientAdmissionDeps) {
    this.#deps = deps;
  }

  get access(): Access {
    return this.#deps.access;
  }

  /**
   * Called just before the session is opened, because the state of the client ID can change at any time.
   * `willTopic`: null without a will.
   */
  admit(identity: ClientIdentity, willTopic: string | null): Admitted | LoginRefusal {
    const { access } = this.#deps;
    const owner = this.#ownerOf(identity.clientId);
    // The client may have waited since its password was checked.
    if (!access.isCurrent(identity))
      return notAuthorized('LS_ACCESS_REVOKED', accessErrors.LS_ACCESS_REVOKED(clientText(identity)));
    const isForeign = owner !== null && owner !== identity.user;
    if (isForeign && access.isKnown(owner))
      return notAuthorized('LS_ACCESS_SESSION', accessErrors.LS_ACCESS_SESSION(clientText(identity)));
    if (willTopic !== null && !access.mayPublish(identity, willTopic))
      return notAuthorized('LS_ACCESS_WILL', accessErrors.LS_ACCESS_WILL(clientText(identity), willTopic));
    return { type: 'entered', identity, permissions: this.#permissionsOf(identity, isForeign) };
  }

  /** Returns true if only the AMQP client that owns this temporary destination may get its messages, or no client may. */
  isPrivate(address: string): boolean {
    return address === DELAYED_ADDRESS || this.#deps.broker.queues.isTemporaryAddress(address);
  }

  /** Returns true if only other users have durable subscriptions under this AMQP client ID. Removed users don't count. */
  belongsToOthers(clientId: string, user: string | null): boolean {
    const users = this.#deps.broker.queues.owners.usersOf(clientId, 'subscription');
    return !users.some((one) => one === user) && users.some((one) => this.access.isKnown(one));
  }

  /** Ranks a user's right to an AMQP client ID: 2 with a durable subscription, 1 with a temporary destination, else 0. */
  rankOf(clientId: string, user: string | null): number {
    const { owners } = this.#deps.broker.queues;
    if (user === null) return 0;
    if (owners.usersOf(clientId, 'subscription').includes(user)) return 2;
    return owners.usersOf(clientId, 'temporary').includes(user) ? 1 : 0;
  }

  /** Admits a client whose ID names no session, so that other clients may have the same one. */
  admitWithoutSession(identity: ClientIdentity): Admitted | LoginRefusal {
    if (!this.#deps.access.isCurrent(identity))
      return notAuthorized('LS_ACCESS_REVOKED', accessErrors.LS_ACCESS_REVOKED(clientText(identity)));
    if (this.belongsToOthers(identity.clientId, identity.user))
      return notAuthorized('LS_ACCESS_SESSION', accessErrors.LS_ACCESS_SESSION(clientText(identity)));
    return { type: 'entered', identity, permissions: this.#permissionsOf(identity, false) };
  }

  /** Authenticates a connected client again. Its identity must stay the same. Source: MQTT 5.0 §4.12.1. */
  reauthenticate(identity: ClientIdentity, previous: ClientIdentity | null): Admitted | LoginRefusal {
    if (previous === null || identity.user !== previous.user)
      return notAuthorized('LS_ACCESS_SESSION', accessErrors.LS_ACCESS_SESSION(clientText(identity)));
    return { type: 'entered', identity, permissions: this.#permissionsOf(identity, false) };
  }

  /** Check the user of a connected client first. Its session may not be durable, or may not exist yet. */
  #ownerOf(clientId: string): string | null {
    const { broker, connected } = this.#deps;
    return connected(clientId)?.user ?? broker.sessionOf(clientId)?.user ?? null;
  }

  #permissionsOf(identity: ClientIdentity, mustBeClean: boolean): ClientPermissions {
    const { access, warn } = this.#deps;
    const rule = access.userIdRule(identity);
    return {
      user: identity.user,
      mustBeClean,
      stamp: rule === null ? undefined : mqttStamp(rule),
      mayPublish: (topic) => {
        const may = access.mayPublish(identity, topic);
        if (!may) warn('LS_ACCESS_PUBLISH', accessErrors.LS_ACCESS_PUBLISH(clientText(identity), topic));
        return may;
      },
      maySubscribe: (filter) => {
        if (this.isPrivate(filter)) {
          warn('LS_ACCESS_PRIVATE', accessErrors.LS_ACCESS_PRIVATE(clientText(identity)));
          return false;
        }
        const may = access.maySubscribe(identity, filter);
        if (!may) warn('LS_ACCESS_SUBSCRIBE', accessErrors.LS_ACCESS_SUBSCRIBE(clientText(identity), filter));
        return may;
      },
    };
  }
}

/** Quote names only for warnings, because this takes longer than the rest of the check. */
const clientText = ({ user, clientId }: ClientIdentity): string => describeClient(user, clientId);

const notAuthorized = (code: LoginRefusal['code'], text: string): LoginRefusal => ({
  type: 'refused',
  reason: 'notAuthorized',
  code,
  text,
});
