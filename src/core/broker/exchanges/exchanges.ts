/**
 * The exchanges and bindings of AMQP 0-9-1, as a part of the replicated state. The exchanges `amq.*` exist in every
 * virtual host without being stored. Source: PROTOCOL.md §1 (state).
 */
import {
  ByteReader,
  ByteWriter,
  DEFAULT_EXCHANGE,
  isDefaultExchange,
  prefixIn,
  required,
} from '../../../base/index.ts';
import type { CheckpointTracker } from '../checkpoint/checkpoint-tracker.ts';
import { stateKey } from '../checkpoint/keys.ts';
import { bindingBytes, exchangeBytes } from '../checkpoint/state-bytes.ts';
import type { OpId } from '../operations/message.ts';
import {
  decodeBinding,
  decodeExchange,
  encodeBinding,
  encodeExchange,
  exchangeDifference,
  type Binding,
  type BindingTarget,
  type Exchange,
  type ExchangeType,
  type RoutingChange,
} from '../operations/routing.ts';
import { BindingIndex } from './binding-index.ts';

const PREDEFINED: ReadonlyMap<string, ExchangeType> = new Map([
  [DEFAULT_EXCHANGE, 'direct'],
  ['amq.direct', 'direct'],
  ['amq.fanout', 'fanout'],
  ['amq.topic', 'topic'],
  ['amq.headers', 'headers'],
  ['amq.match', 'headers'],
]);

const NO_BINDINGS: ReadonlySet<Binding> = new Set();

/** Null unless every virtual host has an exchange of this name. */
export function predefinedExchange(name: string): Exchange | null {
  const type = PREDEFINED.get(name.slice(prefixIn(name).length));
  return type === undefined
    ? null
    : { name, type, isDurable: true, isAutoDelete: false, isInternal: false, alternate: null, arguments: [] };
}

/** Returns the names of those in the virtual host with this prefix. */
export const predefinedNames = (prefix: string): string[] =>
  Array.from(PREDEFINED.keys(), (name) => prefix + name);

const idOf = ({ source, target, key, arguments: all }: Binding): string =>
  JSON.stringify([source, target.kind, target.name, key, all]);

const targetId = ({ kind, name }: BindingTarget): string => `${kind} ${name}`;

function encoded<T>(encode: (writer: ByteWriter, value: T) => void, value: T): Buffer {
  const writer = new ByteWriter(64);
  encode(writer, value);
  return writer.take();
}

export class Exchanges {
  readonly #checkpoints: CheckpointTracker;
  readonly #hasQueue: (name: string) => boolean;
  readonly #exchanges = new Map<string, Readonly<{ exchange: Exchange; opId: OpId }>>();
  /** By `idOf`. */
  readonly #bindings = new Map<string, Readonly<{ binding: Binding; opId: OpId }>>();
  /** Neither has an empty entry. */
  readonly #bySource = new Map<string, BindingIndex>();
  readonly #byTarget = new Map<string, Set<Binding>>();

  /** `hasQueue`: returns true if clients read a queue of this name. */
  constructor(checkpoints: CheckpointTracker, hasQueue: (name: string) => boolean) {
    this.#checkpoints = checkpoints;
    this.#hasQueue = hasQueue;
  }

  /** Without the predefined ones, like `all`. */
  get count(): number {
    return this.#exchanges.size;
  }

  get bindingCount(): number {
    return this.#bindings.size;
  }

  get(name: string): Exchange | null {
    return this.#exchanges.get(name)?.exchange ?? predefinedExchange(name);
  }

  *all(): Iterable<Exchange> {
    for (const { exchange } of this.#exchanges.values()) yield exchange;
  }

  /** The names of the exchanges that have bindings. */
  sources(): Iterable<string> {
    return this.#bySource.keys();
  }

  has(binding: Binding): boolean {
    return this.#bindings.has(idOf(binding));
  }

  /** Undefined if the exchange is the source of no binding. */
  indexOf(source: string): BindingIndex | undefined {
    return this.#bySource.get(source);
  }

  bindingsFrom(source: string): ReadonlySet<Binding> {
    return this.#bySource.get(source)?.all ?? NO_BINDINGS;
  }

  bindingsTo(target: BindingTarget): ReadonlySet<Binding> {
    return (this.#byTarget.size === 0 ? undefined : this.#byTarget.get(targetId(target))) ?? NO_BINDINGS;
  }

  /** Returns the outcome that the change would have now; null if it would change something. */
  outcomeWithoutEffect(change: RoutingChange): 'applied' | 'absent' | 'refused' | null {
    if (change.type === 'declare') {
      const found = this.get(change.exchange.name);
      return found && (exchangeDifference(found, change.exchange) === null ? 'applied' : 'refused');
    }
    if (change.type === 'delete') {
      if (!this.#exchanges.has(change.name)) return this.get(change.name) === null ? 'absent' : 'refused';
      return change.ifUnused && this.#bySource.has(change.name) ? 'refused' : null;
    }
    const { source, target } = change.binding;
    if (change.type === 'unbind') return this.has(change.binding) ? null : 'absent';
    const isBindable = (name: string): boolean => this.get(name) !== null && !isDefaultExchange(name);
    if (!isBindable(source) || !(target.kind === 'queue' ? this.#hasQueue : isBindable)(target.name))
      return 'absent';
    return this.has(change.binding) ? 'applied' : null;
  }

  apply(change: RoutingChange, opId: OpId): 'applied' | 'absent' | 'refused' {
    const outcome = this.outcomeWithoutEffect(change);
    if (outcome !== null) return outcome;
    if (change.type === 'declare') {
      this.#addExchange(change.exchange, opId);
      this.#checkpoints.change(stateKey('exchange', opId), encoded(encodeExchange, change.exchange), false);
    } else if (change.type === 'bind') {
      this.#addBinding(change.binding, opId);
      this.#checkpoints.change(stateKey('binding', opId), encoded(encodeBinding, change.binding), false);
    } else this.#unbind(change.type === 'delete' ? this.#removeExchange(change.name) : [change.binding]);
    return 'applied';
  }

  onQueueEnded(name: string): void {
    this.#unbind([...this.bindingsTo({ kind: 'queue', name })]);
  }

  /** Restore all exchanges before the bindings. */
  restore(kind: 'exchange' | 'binding', opId: OpId, value: Buffer): void {
    if (kind === 'exchange') this.#addExchange(decodeExchange(new ByteReader(value)), opId);
    else this.#addBinding(decodeBinding(new ByteReader(value)), opId);
  }

  *entries(): Iterable<Readonly<{ key: Buffer; value: Buffer }>> {
    for (const { exchange, opId } of this.#exchanges.values())
      yield { key: stateKey('exchange', opId), value: encoded(encodeExchange, exchange) };
    for (const { binding, opId } of this.#bindings.values())
      yield { key: stateKey('binding', opId), value: encoded(encodeBinding, binding) };
  }

  #addExchange(exchange: Exchange, opId: OpId): void {
    this.#exchanges.set(exchange.name, { exchange, opId });
    this.#checkpoints.stateBytes.resize('queues', exchangeBytes(exchange));
  }

  #addBinding(binding: Binding, opId: OpId): void {
    const { source, target } = binding;
    const index =
      this.#bySource.get(source) ??
      new BindingIndex(required(this.get(source), 'the source of a binding').type);
    index.add(binding);
    this.#bySource.set(source, index);
    this.#byTarget.set(
      targetId(target),
      (this.#byTarget.get(targetId(target)) ?? new Set<Binding>()).add(binding),
    );
    this.#bindings.set(idOf(binding), { binding, opId });
    this.#checkpoints.stateBytes.resize('queues', bindingBytes(binding));
  }

  /** Returns its bindings, which the caller must remove. */
  #removeExchange(name: string): Binding[] {
    const { exchange, opId } = required(this.#exchanges.get(name), 'the exchange that ends');
    this.#exchanges.delete(name);
    this.#checkpoints.change(stateKey('exchange', opId), null, true);
    this.#checkpoints.stateBytes.resize('queues', -exchangeBytes(exchange));
    return [...this.bindingsFrom(name), ...this.bindingsTo({ kind: 'exchange', name })];
  }

  /** An auto-delete exchange that ends adds its own bindings to the list. */
  #unbind(bindings: Binding[]): void {
    for (const given of bindings) {
      const id = idOf(given);
      const found = this.#bindings.get(id);
      if (found === undefined) continue;
      const { binding, opId } = found;
      const { source, target } = binding;
      this.#bindings.delete(id);
      this.#checkpoints.change(stateKey('binding', opId), null, true);
      this.#checkpoints.stateBytes.resize('queues', -bindingBytes(binding));
      const toTarget = this.#byTarget.get(targetId(target));
      if (toTarget?.delete(binding) === true && toTarget.size === 0) this.#byTarget.delete(targetId(target));
      const index = required(this.#bySource.get(source), 'the bindings of a source');
      index.delete(binding);
      if (index.all.size > 0) continue;
      this.#bySource.delete(source);
      if (this.#exchanges.get(source)?.exchange.isAutoDelete === true)
        for (const further of this.#removeExchange(source)) bindings.push(further);
    }
  }
}
