/**
 * Resolves the addresses of one client, and decides whether it may use them. By default, temporary destinations need
 * no rule, because only their owner consumes. Rules that deny both actions still forbid them.
 */
import {
  EXCHANGE_FAMILY_PREFIX,
  FAMILY_PREFIX,
  foreignQueueName,
  foreignTopic,
  isServerNamed,
  QUEUES,
  type ForeignName,
} from '../../../base/index.ts';
import { excessOf, isDeadLetterQueue, sourceQueueOf } from '../../../core/broker/index.ts';
import {
  addressesIn,
  parseAddress,
  splitAddress,
  temporaryDestination,
  type Destination,
  type DestinationKind,
  type Naming,
  type WrittenAddress,
} from '../../../core/translation/index.ts';
import type { ClientIdentity } from '../../access/index.ts';
import type { DestinationOwner } from '../destinations.ts';
import type { JmsContext } from './context.ts';
import {
  EndedDestination,
  invalidAddress,
  notFound,
  quoted,
  Refusal,
  refusal,
  TEMPORARY_DENIED,
  unsupported,
} from './errors.ts';

export type AddressUse = 'send' | 'receive';

const TEMPORARY_QUEUE = temporaryDestination('temporaryQueue', '').name;
const TEMPORARY_TOPIC = temporaryDestination('temporaryTopic', '').name;

const LIST_MAX = 100;

const NOT_CREATOR = refusal(
  'LS_AMQP_DESTINATION',
  'denied',
  'only the client that has created a temporary destination can consume from it, or use its dead letters',
);

/** Returns the queue that records the owner, if the destination can be a temporary one; otherwise null. */
export function temporaryQueueOf({ kind, name }: Destination): string | null {
  if (kind === 'temporaryTopic') return TEMPORARY_QUEUE + name.slice(TEMPORARY_TOPIC.length);
  return kind !== 'topic' && name.startsWith(TEMPORARY_QUEUE) ? name : null;
}

/** The reverse of `temporaryQueueOf`. */
export const temporaryAt = (queue: string, kind: 'temporaryQueue' | 'temporaryTopic'): Destination =>
  temporaryDestination(kind, queue.slice(TEMPORARY_QUEUE.length));

export const topicAt = (filter: string): Destination => ({ kind: 'topic', address: filter, name: filter });

export const isQueue = ({ kind }: Destination): boolean => kind === 'queue' || kind === 'temporaryQueue';

/** Programs for ActiveMQ never mean these names literally. */
function whyUnsupported(written: string): Refusal | null {
  if (/(?:^|\/)ActiveMQ\.(?:Advisory|Statistics|Scheduler)\./.test(written))
    return unsupported(
      `ActiveMQ's own destinations, such as ${quoted(written)}`,
      'Use the metrics or the API, and set staticBridge="true" in a networkConnector',
    );
  return /^(?:topic:\/|\/topic)\/.*,/.test(written)
    ? unsupported('consumers of a list of topics', 'Open one for each, or use a wildcard')
    : null;
}

export class Addressing {
  readonly naming: Naming;
  /** For the addresses inside a stored message. */
  readonly storedNaming: Naming;
  /** True once `amqp.plainAddress` has decided the kind of an address. */
  hasPlainAddress = false;
  readonly #isActiveMq: boolean;
  readonly #context: JmsContext;
  readonly #identity: ClientIdentity;

  /** `isActiveMq`: the client names topics in ActiveMQ's style, whatever `amqp.topicNames` is, and has virtual topics. */
  constructor(context: JmsContext, identity: ClientIdentity, topicPrefix: string, isActiveMq: boolean) {
    const { topicNames, plainAddress } = context.amqp;
    this.storedNaming = { topicNames, plainAddress, topicPrefix };
    this.naming = isActiveMq ? { ...this.storedNaming, topicNames: 'activemq' } : this.storedNaming;
    this.#isActiveMq = isActiveMq;
    this.#context = context;
    this.#identity = identity;
  }

  /** Parses and checks an address. `hint`: its kind if it has no prefix. `mayBeGone`: if it is temporary. */
  resolve(
    written: string,
    hint: DestinationKind | null,
    use: AddressUse,
    mayBeGone = false,
  ): Destination | Refusal {
    const lacking = this.#isActiveMq ? whyUnsupported(written) : null;
    if (lacking !== null) return lacking;
    this.hasPlainAddress ||= hint === null && splitAddress(written).name === written;
    const destination = parseAddress(written, hint, use, this.naming);
    if ('why' in destination)
      return new Refusal(
        destination.code,
        'invalid',
        this.#isActiveMq ? `in ${quoted(written)}, ${destination.why}` : destination.why,
      );
    const { topicSizeMax: bytesMax, topicLevelsMax: levelsMax } = this.#context.options;
    const excess =
      destination.kind === 'topic' ? excessOf(destination.address, { bytesMax, levelsMax }) : null;
    if (excess !== null) return new Refusal('LS_MQTT_TOPIC', 'invalid', `the client ${excess}`);
    const refused = this.check(destination, use) ?? this.#checkForm(written, destination);
    const isGone = refused?.reason === 'notFound' && destination.kind !== 'queue';
    return refused === null || (isGone && mayBeGone) ? destination : refused;
  }

  /** Returns the addresses of a producer's list, such as `a,b`. Null: it is none, or an operator has given a queue this name. */
  listAt(to: WrittenAddress): readonly string[] | Refusal | null {
    if (!to.name.includes(',')) return null;
    if (to.kind === 'queue' && this.#context.broker.queues.get(to.name) !== null) return null;
    const list = addressesIn(to);
    return list.length > 0 && list.length <= LIST_MAX
      ? list
      : invalidAddress(
          `the list ${quoted(to.name)} has ${list.length} destinations. Name from 1 to ${LIST_MAX}`,
        );
  }

  /** Returns the filter of the virtual topic that this queue collects, if it is such a queue. */
  virtualTopicOf({ kind, name }: Destination): string | undefined {
    const written =
      this.#isActiveMq && kind === 'queue' ? this.#context.destinations().virtualTopicOf(name) : undefined;
    const topic = written === undefined ? null : parseAddress(written, 'topic', 'receive', this.naming);
    return topic === null || 'why' in topic ? undefined : topic.address;
  }

  /** `what`: an address or a selector of this client that is taken literally. */
  warn(what: string, why: string): void {
    this.#context.literalWarnings.warn(this.#identity, what, why);
  }

  /** Returns null unless the rules forbid the client this temporary destination. */
  checkTemporary({ address }: Destination, use: AddressUse): Refusal | null {
    const { access } = this.#context.clientAdmission;
    const action = use === 'send' ? 'publish' : 'subscribe';
    return access.mayUseTemporary(this.#identity, address, action) ? null : TEMPORARY_DENIED;
  }

  /** Returns null if the client may read, empty or delete a subscription that somebody has made with this filter. */
  checkStored(filter: string): Refusal | null {
    if (filter.startsWith(this.naming.topicPrefix) || filter.startsWith('$')) {
      // The topic is not named, because another user may have chosen it.
      const text =
        'no rule allows it to subscribe to the topic of this subscription. See `lockstep rule list`';
      return this.check(topicAt(filter), 'receive') && new Refusal('LS_AMQP_DENIED', 'denied', text);
    }
    const why =
      "a subscription with this name exists outside of the listener's topicPrefix. Use another name";
    return refusal('LS_AMQP_DESTINATION', 'denied', why);
  }

  /** Returns null if the client may use the destination now. Called for each message that it sends. */
  check(destination: Destination, use: AddressUse): Refusal | null {
    const { broker, clientAdmission, destinations } = this.#context;
    const { kind, address, name } = destination;
    const temporary = temporaryQueueOf(destination);
    const owner = temporary === null ? null : destinations().ownerOf(temporary);
    const identity = this.#identity;
    if (owner !== null)
      return use === 'send' || this.#is(owner) ? this.checkTemporary(destination, use) : NOT_CREATOR;
    if (
      isDeadLetterQueue(name) &&
      clientAdmission.isPrivate(address) &&
      !this.#is(destinations().ownerOf(sourceQueueOf(name)))
    )
      return NOT_CREATOR;
    // An operator can give an ordinary queue the name of a temporary one.
    if (temporary !== null && (kind === 'temporaryTopic' || broker.queues.get(name) === null))
      return kind === 'queue'
        ? notFound(
            `queue names that start with ${TEMPORARY_QUEUE} are reserved for temporary queues. Use another name`,
          )
        : new EndedDestination(address);
    const declared = kind === 'queue' ? broker.queues.get(name) : null;
    if (declared?.terms?.declaration !== undefined) {
      if (use === 'receive' && declared.terms.owner !== undefined && !this.#is(declared.terms.owner))
        return NOT_CREATOR;
      if (isServerNamed(name) && (use === 'send' || declared.terms.owner !== undefined))
        return this.checkTemporary(destination, use) ?? (use === 'send' ? null : this.#checkSources(name));
    }
    const { access } = clientAdmission;
    const { topicPrefix } = this.naming;
    // The first message would create a queue that collects the topic.
    const collects =
      use === 'receive' || (declared === null && this.virtualTopicOf(destination) !== undefined);
    const topic = collects ? access.deniedQueueTopic(identity, address, topicPrefix) : null;
    if (topic !== null) {
      const text = `the queue ${quoted(name)} collects ${quoted(topic)}, and the rules do not allow it to subscribe to all of that. See \`lockstep rule list\``;
      return new Refusal('LS_AMQP_DENIED', 'denied', text);
    }
    if (
      use === 'send'
        ? access.mayPublish(identity, address)
        : access.maySubscribe(identity, address, topicPrefix)
    )
      return kind === 'queue' && declared === null ? this.checkAdmin(name, 'create') : null;
    return refusal('LS_AMQP_DENIED', 'denied', use === 'send' ? 'publish' : 'subscribe', address);
  }

  /** Returns null if the client may do this to a queue that it may use. */
  checkAdmin(queue: string, action: 'create' | 'delete'): Refusal | null {
    if (this.#context.clientAdmission.access.mayAdminister(this.#identity, queue)) return null;
    const text = `no rule allows it to ${action} the queue ${quoted(queue)}, and access.queueAdmin is rule. Use \`lockstep queue ${action}\`, or add a rule with activemq-admin#`;
    return new Refusal('LS_AMQP_DENIED', 'denied', text);
  }

  /** Returns null if the client may use the exchange. `receive`: bind to it. */
  checkExchange(name: string, use: AddressUse): Refusal | null {
    const action = use === 'send' ? 'publish' : 'subscribe';
    return this.#context.clientAdmission.access.mayUseExchange(this.#identity, name, action)
      ? null
      : refusal('LS_AMQP_DENIED', 'denied', action, EXCHANGE_FAMILY_PREFIX + name);
  }

  /** Returns null if the client may use this queue of AMQP 0-9-1. If it is missing, the client need not be allowed to create it. */
  checkQueue(name: string, use: AddressUse): Refusal | null {
    const destination = { kind: 'queue', address: QUEUES + name, name } as const;
    if (this.#context.broker.queues.get(name) !== null) return this.check(destination, use);
    return isServerNamed(name) ? this.checkTemporary(destination, use) : this.checkRule(name, use);
  }

  /** Returns null if a rule allows the client to use a queue of this name. */
  checkRule(name: string, use: AddressUse): Refusal | null {
    const [{ access }, address] = [this.#context.clientAdmission, QUEUES + name];
    return access[use === 'send' ? 'mayPublish' : 'maySubscribe'](this.#identity, address)
      ? null
      : refusal('LS_AMQP_DENIED', 'denied', use === 'send' ? 'publish' : 'subscribe', address);
  }

  /** Returns null if the client may publish to every queue of the virtual host with this prefix. */
  checkAllQueues(prefix: string): Refusal | null {
    return this.#context.clientAdmission.access.mayPublishToAllQueues(this.#identity, prefix)
      ? null
      : refusal('LS_AMQP_DENIED', 'denied', 'publish', `${FAMILY_PREFIX}${prefix}*`);
  }

  /** No rule names a queue that the server has named, so its reader needs the right to the exchanges that fill it. */
  #checkSources(name: string): Refusal | null {
    for (const { source } of this.#context.broker.exchanges.bindingsTo({ kind: 'queue', name })) {
      const refused = this.checkExchange(source, 'receive');
      if (refused !== null) return refused;
    }
    return null;
  }

  #is(owner: DestinationOwner | null): boolean {
    return owner?.container === this.#identity.clientId && owner.user === this.#identity.user;
  }

  /** An address in another broker's form creates no queue. A queue that exists keeps working, with a warning. */
  #checkForm(written: string, destination: Destination): Refusal | null {
    const { kind, name } = destination;
    if (this.virtualTopicOf(destination) !== undefined) return null;
    const foreign =
      kind === 'topic' ? foreignTopic(name) : kind === 'queue' ? this.#foreignQueue(written, name) : null;
    if (foreign === null) return null;
    const { queues } = this.#context.broker;
    if (foreign.isCertain && (queues.get(name) ?? queues.get(sourceQueueOf(name))) === null)
      return new Refusal(
        'LS_AMQP_ADDRESS',
        'invalid',
        `the queue ${quoted(name)} was not created: ${foreign.why}. For exactly this name, use \`lockstep queue create\``,
      );
    this.warn(`the address ${quoted(written)}`, foreign.why);
    return null;
  }

  /** Adds the forms of IBM MQ, which has the name of a queue manager before that of the queue. */
  #foreignQueue(written: string, name: string): ForeignName | null {
    const { queues } = this.#context.broker;
    const isVirtual = this.#context.destinations().virtualTopicOf(name) !== undefined;
    if (isVirtual && (queues.get(name)?.settings.filters.length ?? 0) > 0) return null;
    if (isVirtual)
      return {
        why: 'only OpenWire and STOMP clients create the queues of virtual topics. Give the queue the topic as its `from`',
        isCertain: true,
      };
    if (queues.deadLetterQueues.isShared(name)) return null;
    const foreign = foreignQueueName(name);
    if (foreign?.isCertain === true || !name.includes('/') || !written.startsWith('queue://')) return foreign;
    if (name.startsWith('/'))
      return { why: 'the / at its start is part of the name. Remove it', isCertain: true };
    const plain = name.slice(name.indexOf('/') + 1);
    return queues.get(name) === null && (queues.get(plain) !== null || /^[A-Z\d._]*QM[A-Z\d._]*\//.test(name))
      ? {
          why: `it is another queue than ${quoted(plain)}. Leave out the name of a queue manager`,
          isCertain: false,
        }
      : foreign;
  }
}
