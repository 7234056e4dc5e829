/**
 * Counts the memory of what stays in memory for as long as it is stored. The costs are measured, and include what the
 * active server adds. They depend only on the state, so they are the same after a restart. No operation depends on
 * them when it is applied, and a wrong count must not stop a server. So nothing is asserted here: the digest of the state
 * includes the counts, and the tests compare it after a restart. Source: docs/reference/limits.md, "Memory".
 */
import { textMemory, type Arguments, type StateKind, type StateUse } from '../../../base/index.ts';
import type { DeclaredQueue } from '../operations/declared-queue.ts';
import type { Will } from '../operations/op.ts';
import type { Binding, Exchange } from '../operations/routing.ts';
import type { SharedFilter } from '../operations/subscription.ts';

/** The other kinds have totals of their own. */
type Kind = Exclude<StateKind, 'duplicateIds' | 'access'>;

/** A message counts in steps of this size, so that one of about the same size can always replace it. */
const PAYLOAD_STEP = 256;
/** A parsed selector takes this much for each character. */
const SELECTOR_BYTES = 16;

export const QUEUE_BYTES = 16 * 1024;
/** For one packet identifier of QoS 2. */
export const HANDSHAKE_BYTES = 40;
export const FAILURE_BYTES = 300;
/** For the totals of a client that has retained messages. */
export const PUBLISHER_BYTES = 100;

/** `bytes`: payload and properties. */
export const retainedBytes = (address: string, bytes: number, publisher: string | null): number =>
  900 + textMemory(address) + (publisher?.length ?? 0) + Math.ceil(bytes / PAYLOAD_STEP) * PAYLOAD_STEP;

export const sessionBytes = (clientId: string): number => 3_000 + textMemory(clientId);

export const subscriptionBytes = ({ filter, group }: SharedFilter): number =>
  textMemory(filter) + (group === null ? 400 : 900 + textMemory(filter) + textMemory(group));

/** The connection of its client has another copy. */
export const willBytes = (clientId: string, { address, payload, properties }: Will): number =>
  1_000 + textMemory(clientId) + textMemory(address) + 2 * (payload.length + properties.length);

export const queueBytes = ({ name, settings, terms }: DeclaredQueue): number =>
  settings.filters.reduce(
    (sum, filter) => sum + subscriptionBytes({ filter, group: null }),
    QUEUE_BYTES +
      2 * textMemory(name) +
      SELECTOR_BYTES * (terms?.selector?.length ?? 0) +
      argumentsBytes(terms?.declaration?.arguments ?? []),
  );

const argumentsBytes = (all: Arguments): number =>
  all.reduce((sum, [name, json]) => sum + 150 + textMemory(name + json), 0);

/** Exchanges and bindings count towards the memory of the queues. */
export const exchangeBytes = ({ name, alternate, arguments: all }: Exchange): number =>
  1_500 + textMemory(name + (alternate ?? '')) + argumentsBytes(all);

/** In a topic exchange, each word of the key can have a node of its own. */
export const bindingBytes = ({ source, target, key, arguments: all }: Binding): number =>
  900 + 300 * key.split('.').length + 2 * (textMemory(source + target.name + key) + argumentsBytes(all));

export class StateBytes {
  total = 0;
  /** The part of the total that is outside of Node's heap. */
  payloads = 0;
  readonly #kinds: Readonly<Record<Kind, { count: number; bytes: number }>> = {
    retained: { count: 0, bytes: 0 },
    sessions: { count: 0, bytes: 0 },
    subscriptions: { count: 0, bytes: 0 },
    wills: { count: 0, bytes: 0 },
    queues: { count: 0, bytes: 0 },
    durableSubscriptions: { count: 0, bytes: 0 },
    failures: { count: 0, bytes: 0 },
    xaBranches: { count: 0, bytes: 0 },
  };

  get kinds(): Readonly<Record<Kind, StateUse>> {
    return this.#kinds;
  }

  /** Counts a thing that comes or goes. `payload`: a part of its `bytes`. */
  count(kind: Kind, change: 1 | -1, bytes: number, payload = 0): void {
    this.#kinds[kind].count += change;
    this.payloads += change * payload;
    this.resize(kind, change * bytes);
  }

  resize(kind: Kind, by: number): void {
    this.#kinds[kind].bytes += by;
    this.total += by;
  }
}
