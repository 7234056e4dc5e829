/** The memory of the state, and how much an operation would add to it. Source: docs/reference/limits.md, "Memory". */
import type { StateKind, StateUse } from '../../base/index.ts';
import {
  bindingBytes,
  exchangeBytes,
  HANDSHAKE_BYTES,
  QUEUE_BYTES,
  queueBytes,
  retainedBytes,
  sessionBytes,
  subscriptionBytes,
  willBytes,
} from './checkpoint/state-bytes.ts';
import type { DeclaredQueues } from './declared-queues.ts';
import type { MessageContent } from './operations/message.ts';
import type { History, Op } from './operations/op.ts';
import type { RoutingChange } from './operations/routing.ts';
import { subscriptionKey } from './operations/subscription.ts';
import type { State } from './state.ts';
import { preparedBytes } from './xa/stored-branch.ts';

/** A will of this size is a part of its connection, so that a device can always return. */
const SMALL_WILL_BYTES = 1024;
/** A session may always have this many unfinished handshakes, so that its messages with QoS 2 go on. */
const HANDSHAKES_MIN = 1024;
/** XA branches may always have this much together, so that their consumers go on. */
const PREPARED_BYTES_MIN = 1024 * 1024;

type Retainable = Pick<MessageContent, 'address' | 'payload' | 'properties' | 'isRetained'>;

export class StateMemory {
  readonly #state: State;
  readonly #queues: DeclaredQueues;

  constructor(state: State, queues: DeclaredQueues) {
    this.#state = state;
    this.#queues = queues;
  }

  /** Leaves out the histories, which have limits of their own. */
  get bytes(): number {
    const { checkpoints, branches, access } = this.#state;
    return checkpoints.stateBytes.total - branches.historyBytes + this.duplicateIdBytes + access.bytes;
  }

  histories(): Readonly<Record<History, StateUse>> {
    const { duplicateIds, branches } = this.#state;
    return { resendIds: duplicateIds.useOf('resend'), xaOutcomes: branches.outcomes };
  }

  /** The part of `bytes` that no command can free. Only newer IDs push these out. */
  get duplicateIdBytes(): number {
    return this.#state.duplicateIds.useOf('explicit').bytes;
  }

  /** The part of `bytes` for messages that have failed. */
  get failureBytes(): number {
    return this.#state.checkpoints.stateBytes.kinds.failures.bytes;
  }

  /** The part of `bytes` that is outside of Node's heap. */
  get payloadBytes(): number {
    return this.#state.checkpoints.stateBytes.payloads;
  }

  /** The parts of `bytes`. */
  kinds(): Readonly<Record<StateKind, StateUse>> {
    const { checkpoints, branches, duplicateIds, access } = this.#state;
    return {
      ...checkpoints.stateBytes.kinds,
      duplicateIds: duplicateIds.useOf('explicit'),
      xaBranches: branches.use,
      access: { count: access.userCount + access.ruleCount, bytes: access.bytes },
    };
  }

  /**
   * Returns the memory that the operation would add now. It leaves out what must go on in any case and has a limit of its
   * own: failure counts and dead-letter queues.
   */
  growthOf(op: Op): number {
    const { access, duplicateIds, sessions } = this.#state;
    if (op.type === 'publish') return this.#ofMessage(op);
    if (op.type === 'submit') return duplicateIds.growthOf(op, op.at);
    if (op.type === 'transact')
      return op.sends.reduce((sum, one) => sum + duplicateIds.growthOf(one, op.at), 0);
    if (op.type === 'xaPrepare') {
      const bytes = preparedBytes(op);
      const ids = op.sends.reduce((sum, one) => sum + duplicateIds.growthOf(one, op.at), 0);
      return ids + (this.#state.branches.use.bytes + bytes > PREPARED_BYTES_MIN ? bytes : 0);
    }
    if (op.type === 'receive') {
      const handshakes = sessions.get(op.clientId)?.qos2.received.size ?? 0;
      return this.#ofMessage(op) + (handshakes < HANDSHAKES_MIN ? 0 : HANDSHAKE_BYTES);
    }
    if (op.type === 'openSession') return this.#ofSession(op);
    if (op.type === 'subscribe') return this.#ofSubscriptions(op);
    if (op.type === 'changeRouting') return this.#ofRouting(op.change);
    if (op.type === 'defineQueue') return this.#queues.get(op.name) === null ? queueBytes(op) : 0;
    return op.type === 'access' || op.type === 'adopt' ? access.growthOf(op.change) : 0;
  }

  /** Returns the memory of a durable session's subscriptions. */
  ofSubscriptionsOf(clientId: string): number {
    const subscriptions = this.#state.sessions.get(clientId)?.subscriptions.values() ?? [];
    return Array.from(subscriptions, subscriptionBytes).reduce((sum, bytes) => sum + bytes, 0);
  }

  #ofRouting(change: RoutingChange): number {
    if (this.#state.exchanges.outcomeWithoutEffect(change) !== null) return 0;
    if (change.type === 'declare') return exchangeBytes(change.exchange);
    return change.type === 'bind' ? bindingBytes(change.binding) : 0;
  }

  #ofMessage(message: Retainable): number {
    if (!message.isRetained || message.payload.length === 0) return 0;
    const { address, payload, properties } = message;
    const previous = this.#state.retained.at(address);
    const freed = previous === null ? 0 : retainedBytes(address, previous.bytes, null);
    return Math.max(0, retainedBytes(address, payload.length + properties.length, null) - freed);
  }

  #ofSession({ clientId, expirySeconds, will }: Extract<Op, { type: 'openSession' }>): number {
    const { sessions, wills } = this.#state;
    const ofSession = expirySeconds > 0 && sessions.get(clientId) === null ? sessionBytes(clientId) : 0;
    if (will === null) return ofSession;
    const previous = wills.get(clientId)?.will;
    const isSmall = will.payload.length + will.properties.length <= SMALL_WILL_BYTES;
    const ofWill = isSmall ? 0 : willBytes(clientId, will) - (previous ? willBytes(clientId, previous) : 0);
    const promised = previous?.address === will.address ? this.#ofMessage(previous) : 0;
    return ofSession + Math.max(0, ofWill) + Math.max(0, this.#ofMessage(will) - promised);
  }

  #ofSubscriptions({ clientId, subscriptions }: Extract<Op, { type: 'subscribe' }>): number {
    const { sessions, registry } = this.#state;
    const known = sessions.get(clientId)?.subscriptions;
    let bytes = 0;
    for (const one of subscriptions) {
      if (known?.has(subscriptionKey(one)) === true) continue;
      const startsQueue = one.group !== null && registry.subscription(one)?.queue.isDurable !== true;
      bytes += subscriptionBytes(one) + (startsQueue ? QUEUE_BYTES : 0);
    }
    return bytes;
  }
}
