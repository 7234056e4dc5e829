/** The interface through which connections check who a client is and what it may do. */
import type { User } from '../../core/access/index.ts';
import type { UserIdRule } from '../../core/translation/index.ts';
import type { AccessErrorCode } from './errors.ts';

/** What a client states about itself, and what its certificate states. */
export type ClientCredentials = Readonly<{
  userName: string | null;
  password: Uint8Array | null;
  /** The name in a client certificate that the listener has verified; null if there is none. */
  certificateName: string | null;
  clientId: string;
  /** The client's address, without a port. */
  address: string;
  hasTls: boolean;
  /** It did not connect over loopback, or a proxy has passed it on. */
  isRemote: boolean;
}>;

export type ClientOrigin = Pick<ClientCredentials, 'certificateName' | 'address' | 'hasTls' | 'isRemote'>;

/** What a connection remembers of its client's credentials. */
export type SentLogin = Readonly<{ userName: string | null; hasPassword: boolean }>;

/** A client that was accepted. Pass this same object to check what it may do. */
export type ClientIdentity = Readonly<{
  type: 'admitted';
  /** Null for an anonymous client. */
  user: string | null;
  clientId: string;
  /**
   * What the login is based on: a user's record (with the password that was checked, or without one), a
   * certificate's name, a directory account, or nothing.
   */
  loginMethod: Readonly<
    | { kind: 'password'; user: User }
    | { kind: 'certificate'; mustBeKnown: boolean }
    | { kind: 'directory'; fingerprint: string }
    | { kind: 'none' }
  >;
}>;

/** What an accepted client may do, checked for one topic at a time. */
export interface ClientPermissions {
  /** The user who owns the client's session; null if there is none. */
  readonly user: string | null;
  /** True if the session belonged to a user who was removed since. The client must not get anything from it. */
  readonly mustBeClean: boolean;
  readonly stamp?: ((properties: Uint8Array) => Uint8Array) | undefined;
  mayPublish(topic: string): boolean;
  maySubscribe(filter: string): boolean;
}

export type LoginRefusal = Readonly<{
  type: 'refused';
  /**
   * `badCredentials`: MQTT 3.1.1 code 4, MQTT 5 0x86. `notAuthorized`: 5, 0x87. `busy`: 3, 0x89.
   * `unavailable`: 3, 0x88. Source: MQTT 3.1.1 §3.2.2.3; MQTT 5.0 §3.2.2.2.
   */
  reason: 'badCredentials' | 'notAuthorized' | 'busy' | 'unavailable';
  code: AccessErrorCode;
  /** The text for the log. */
  text: string;
}>;

export type LoginResult = ClientIdentity | LoginRefusal;

export type ScramResponse = Readonly<
  | { type: 'challenge'; data: Buffer }
  | { type: 'admitted'; identity: ClientIdentity; data: Buffer }
  | { type: 'refused'; refusal: LoginRefusal; data: Buffer }
>;

/** One client's login by SCRAM-SHA-256. Any answer other than a challenge ends it. */
export interface ScramLogin {
  step(data: Uint8Array): ScramResponse;
}

/** The login methods that can succeed, besides the password of a local user. */
export type LoginOffer = Readonly<{
  certificate: boolean;
  scram: boolean;
  anonymous: boolean;
  directory: boolean;
}>;

export interface Access {
  /** A new object whenever a user may have lost access. Connected clients are then checked again. */
  readonly userRevocation: object;
  /** A new object whenever a change of rules or queues may have removed permissions. Subscriptions are then checked again. */
  readonly permissionRevocation: object;
  /** The total cost of all topic checks so far, as the number of rules examined. */
  readonly rulesChecked: number;
  /** False if every accepted client may do everything except publish to $SYS. */
  readonly mayDeny: boolean;
  /**
   * Returns the result directly if nothing has to be computed, otherwise a promise that never rejects.
   * `isWanted` is called when the check's turn has come, so that nothing is computed for a client that is
   * gone.
   */
  authenticate(credentials: ClientCredentials, isWanted: () => boolean): LoginResult | Promise<LoginResult>;
  beginScramLogin(clientId: string): ScramLogin;
  /** For protocols in which the client chooses from the server's methods, and gives up if its choice fails. */
  loginOffer(origin: ClientOrigin): LoginOffer;
  /** False if the user was removed or has a new password since. */
  isCurrent(identity: ClientIdentity): boolean;
  /** False if this user was removed, so that nobody owns the user's sessions. */
  isKnown(user: string): boolean;
  mayPublish(identity: ClientIdentity, topic: string): boolean;
  /** `$share/<group>/<filter>` is checked as its filter. `topicPrefix`: that of a listener whose clients create queues. */
  maySubscribe(identity: ClientIdentity, filter: string, topicPrefix?: string): boolean;
  /** Returns false if the client may not create or delete this queue, even if it may use it. */
  mayAdminister(identity: ClientIdentity, queue: string): boolean;
  /** `subscribe`: it may bind something to the exchange. */
  mayUseExchange(identity: ClientIdentity, exchange: string, action: 'publish' | 'subscribe'): boolean;
  /** `prefix`: that of a virtual host. */
  mayPublishToAllQueues(identity: ClientIdentity, prefix: string): boolean;
  /** Returns the filter of a topic that the queue at this address collects, and whose rules keep the client from it; otherwise null. */
  deniedQueueTopic(identity: ClientIdentity, address: string, topicPrefix?: string): string | null;
  /** Returns null if senders choose their JMSXUserID. */
  userIdRule(identity: ClientIdentity): UserIdRule | null;
  /** Checks the address of a temporary destination. `subscribe` includes creating it. */
  mayUseTemporary(identity: ClientIdentity, address: string, action: 'publish' | 'subscribe'): boolean;
}
