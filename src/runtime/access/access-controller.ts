/**
 * Controls the access of clients: passes logins to login-methods.ts, and checks topics against the replicated rules
 * (ACL). The rules are looked up for each request, so a committed change applies from the next request on.
 * Source: MQTT 3.1.1 §5.4.
 */
import { QUEUES } from '../../base/index.ts';
import { withoutShare, type AclChecker } from '../../core/access/index.ts';
import { temporaryDestination, type UserIdRule } from '../../core/translation/index.ts';
import type {
  Access,
  LoginResult,
  ClientCredentials,
  ClientIdentity,
  ClientOrigin,
  LoginOffer,
  ScramLogin,
  SentLogin,
} from './access.ts';
import { collectedTopicsOf, slashSpellingsOf, virtualTopicsOf } from './destination-rights.ts';
import type { ClientDirectory, DirectoryView } from './directory-access.ts';
import { LoginMethods, type AccessDeps } from './login-methods.ts';

type Acl = Pick<
  AclChecker,
  'mayPublish' | 'maySubscribe' | 'mayAdminister' | 'mayUseExchange' | 'denies' | 'deniesBoth'
>;

const NO_ACCESS: Acl = {
  mayPublish: () => false,
  maySubscribe: () => false,
  mayAdminister: () => false,
  mayUseExchange: () => false,
  denies: () => true,
  deniesBoth: () => true,
};

const TEMPORARY_QUEUES = temporaryDestination('temporaryQueue', '').address;
/** Stands for every temporary destination in rules, so that a rule for all queues allows none. */
const ANY_TEMPORARY = temporaryDestination('temporaryTopic', 'any').address;

export class AccessController implements Access {
  readonly #deps: AccessDeps;
  readonly #logins: LoginMethods;
  #acls = new WeakMap<ClientIdentity, Acl>();
  /** The version of the rules that `#acls` were made from. */
  #aclsVersion: object = {};
  #directory: DirectoryView | null = null;
  /** Each is replaced if its source in the state is, or if a directory account changes. */
  #userRevocation = { source: {}, userCount: 0 };
  #permissionRevocation = { source: {}, topicsVersion: 0 };

  constructor(deps: AccessDeps) {
    this.#deps = deps;
    this.#logins = new LoginMethods(deps, () => this.#directory);
  }

  /** Must be called before the first client connects. */
  useDirectory(directory: ClientDirectory): void {
    this.#directory = directory;
    directory.onChange(() => {
      this.#acls = new WeakMap();
      this.#userRevocation = { ...this.#userRevocation };
      this.#permissionRevocation = { ...this.#permissionRevocation };
    });
  }

  /** Returns a controller that decides as this one would with other users, rules, queues or settings. */
  alternative({ directory, ...deps }: Partial<AccessDeps & { directory: DirectoryView }>): AccessController {
    const other = new AccessController({ ...this.#deps, ...deps });
    other.#directory = directory ?? this.#directory;
    return other;
  }

  /** Returns the user of a client that logs in as before; null if it would be refused. It checks no password. */
  nextLogin(
    identity: ClientIdentity,
    origin: ClientOrigin,
    sent: SentLogin,
  ): Pick<ClientIdentity, 'user'> | null {
    return this.#logins.nextLogin(identity, origin, sent);
  }

  get userRevocation(): object {
    const { userRevocation: source, userCount } = this.#deps.state();
    // A new local user ends the logins of a directory account with its name.
    const hasNewUser = userCount !== this.#userRevocation.userCount && this.#directory?.isEnabled === true;
    if (hasNewUser || source !== this.#userRevocation.source) this.#userRevocation = { source, userCount };
    return this.#userRevocation;
  }

  get permissionRevocation(): object {
    const source = this.#deps.state().permissionRevocation;
    const topicsVersion = this.#deps.queues?.().topicsVersion ?? 0;
    const last = this.#permissionRevocation;
    if (source !== last.source || topicsVersion !== last.topicsVersion)
      this.#permissionRevocation = { source, topicsVersion };
    return this.#permissionRevocation;
  }

  get rulesChecked(): number {
    return this.#deps.state().rulesChecked;
  }

  get mayDeny(): boolean {
    return (
      this.#deps.state().ruleCount > 0 ||
      this.#deps.options.withoutRules === 'deny' ||
      this.#directory?.isEnabled === true
    );
  }

  authenticate(credentials: ClientCredentials, isWanted: () => boolean): LoginResult | Promise<LoginResult> {
    return this.#logins.authenticate(credentials, isWanted);
  }

  beginScramLogin(clientId: string): ScramLogin {
    return this.#logins.beginScramLogin(clientId);
  }

  loginOffer(origin: ClientOrigin): LoginOffer {
    return this.#logins.offer(origin);
  }

  isCurrent(identity: ClientIdentity): boolean {
    return this.#logins.isCurrent(identity);
  }

  isKnown(user: string): boolean {
    return this.#logins.isKnown(user);
  }

  mayPublish(identity: ClientIdentity, topic: string): boolean {
    const acl = this.#aclOf(identity);
    if (
      this.#deps.options.temporaryRights === 'rule' &&
      topic.startsWith(TEMPORARY_QUEUES) &&
      !acl.mayPublish(ANY_TEMPORARY)
    )
      return false;
    return acl.mayPublish(topic) && !(topic.includes('.') && this.#deniesSpelling(acl, 'publish', topic));
  }

  maySubscribe(identity: ClientIdentity, filter: string, topicPrefix = ''): boolean {
    const [acl, plain] = [this.#aclOf(identity), withoutShare(filter)];
    return (
      acl.maySubscribe(filter) &&
      !this.#deniesSpelling(acl, 'subscribe', plain) &&
      this.deniedQueueTopic(identity, plain, topicPrefix) === null
    );
  }

  mayAdminister(identity: ClientIdentity, queue: string): boolean {
    return this.#deps.options.queueAdmin === 'use' || this.#aclOf(identity).mayAdminister(queue);
  }

  mayUseExchange(identity: ClientIdentity, exchange: string, action: 'publish' | 'subscribe'): boolean {
    return this.#aclOf(identity).mayUseExchange(exchange, action);
  }

  mayPublishToAllQueues(identity: ClientIdentity, prefix: string): boolean {
    const acl = this.#aclOf(identity);
    // No rule can have a control character, so only wildcards match these names.
    const unnamed = ['\u0001', '\u0001.\u0001'].map((name) => QUEUES + prefix + name);
    return (
      unnamed.every((address) => acl.mayPublish(address)) && !acl.denies('publish', `${QUEUES}${prefix}+`)
    );
  }

  deniedQueueTopic(identity: ClientIdentity, address: string, topicPrefix = ''): string | null {
    if (!this.mayDeny) return null;
    const acl = this.#aclOf(identity);
    const virtual = virtualTopicsOf(address, this.#deps, topicPrefix);
    const needsRight = this.#deps.options.virtualTopicRights === 'both';
    const isDenied = (topic: string): boolean =>
      acl.denies('subscribe', topic) || this.#deniesSpelling(acl, 'subscribe', topic);
    return (
      virtual.find((topic) => isDenied(topic) || (needsRight && !acl.maySubscribe(topic))) ??
      collectedTopicsOf(address, this.#deps).find(isDenied) ??
      null
    );
  }

  userIdRule({ user }: ClientIdentity): UserIdRule | null {
    const { jmsxUserId, jmsxUserIdTrusted } = this.#deps.options;
    return jmsxUserId === 'sender'
      ? null
      : { user, isTrusted: user !== null && jmsxUserIdTrusted.includes(user) };
  }

  mayUseTemporary(identity: ClientIdentity, address: string, action: 'publish' | 'subscribe'): boolean {
    const acl = this.#aclOf(identity);
    if (acl.deniesBoth(address)) return false;
    if (this.#deps.options.temporaryRights === 'open') return true;
    return action === 'publish' ? acl.mayPublish(ANY_TEMPORARY) : acl.maySubscribe(ANY_TEMPORARY);
  }

  #deniesSpelling(acl: Acl, action: 'publish' | 'subscribe', filter: string): boolean {
    const { dottedPrefixes = [] } = this.#deps;
    return this.mayDeny && slashSpellingsOf(filter, dottedPrefixes).some((one) => acl.denies(action, one));
  }

  #aclOf(identity: ClientIdentity): Acl {
    const state = this.#deps.state();
    if (state.ruleCount === 0 && this.#deps.options.withoutRules === 'deny') return NO_ACCESS;
    if (state.rulesVersion !== this.#aclsVersion) {
      this.#acls = new WeakMap();
      this.#aclsVersion = state.rulesVersion;
    }
    const known = this.#acls.get(identity);
    if (known !== undefined) return known;
    const acl =
      this.#directoryAclOf(identity) ?? state.aclOf(identity, this.#deps.options.anonymousName || null);
    this.#acls.set(identity, acl);
    return acl;
  }

  /** Returns null for other users. The owner of a stored session has no login method. */
  #directoryAclOf({ user, clientId, loginMethod }: ClientIdentity): Acl | null {
    const state = this.#deps.state();
    if (user === null || loginMethod.kind === 'certificate' || state.user(user) !== null) return null;
    const owner = this.#directory?.ownerOf(user) ?? null;
    if (owner === null) return null;
    return owner.state === 'enabled' || owner.state === 'suspended'
      ? state.aclOf({ user: owner.name, clientId }, null, owner.groups, owner.denyOnlyGroups)
      : NO_ACCESS;
  }
}
