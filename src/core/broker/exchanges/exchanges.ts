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

/** Tells the bindings of one source apart. */
const idOf = ({ target, key, arguments: all }: Binding): string =>
  JSON.stringify([target.kind, target.name, key, all]);

/** `ofTarget`: all bindings of its target. */
type StoredBinding = Readonly<{ binding: Binding; opId: OpId; bytes: number; ofTarget: Set<Binding> }>;
/** The bindings from one exchange. `stored`: by `idOf`. */
type Source = Readonly<{ index: BindingIndex; stored: Map<string, StoredBinding> }>;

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
  /** Neither has an empty entry. */
  readonly #bySource = new Map<string, Source>();
  readonly #byTarget = new Map<string, Set<Binding>>();
  #bindingCount = 0;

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
    return this.#bindingCount;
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
    return this.#bySource.get(binding.source)?.stored.has(idOf(binding)) === true;
  }

  /** Undefined if the exchange is the source of no binding. */
  indexOf(source: string): BindingIndex | undefined {
    return this.#bySource.get(source)?.index;
  }

  bindingsFrom(source: string): ReadonlySet<Binding> {
    return this.indexOf(source)?.all ?? NO_BINDINGS;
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
    for (const { stored } of this.#bySource.values())
      for (const { binding, opId } of stored.values())
        yield { key: stateKey('binding', opId), value: encoded(encodeBinding, binding) };
  }

  #addExchange(exchange: Exchange, opId: OpId): void {
    this.#exchanges.set(exchange.name, { exchange, opId });
    this.#checkpoints.stateBytes.resize('queues', exchangeBytes(exchange));
  }

  #addBinding(binding: Binding, opId: OpId): void {
    const source = this.#bySource.getOrInsertComputed(binding.source, (name) => ({
      index: new BindingIndex(required(this.get(name), 'the source of a binding').type),
      stored: new Map(),
    }));
    const ofTarget = this.#byTarget
      .getOrInsertComputed(targetId(binding.target), () => new Set())
      .add(binding);
    const bytes = bindingBytes(binding);
    source.index.add(binding);
    source.stored.set(idOf(binding), { binding, opId, bytes, ofTarget });
    this.#bindingCount += 1;
    this.#checkpoints.stateBytes.resize('queues', bytes);
  }

  /** Returns the bindings to it, which the caller must remove. Its index goes as a whole, which is much quicker. */
  #removeExchange(name: string): Binding[] {
    const { exchange, opId } = required(this.#exchanges.get(name), 'the exchange that ends');
    this.#exchanges.delete(name);
    this.#checkpoints.change(stateKey('exchange', opId), null, true);
    this.#checkpoints.stateBytes.resize('queues', -exchangeBytes(exchange));
    for (const stored of this.#bySource.get(name)?.stored.values() ?? []) this.#forget(stored);
    this.#bySource.delete(name);
    return [...this.bindingsTo({ kind: 'exchange', name })];
  }

  /** An auto-delete exchange that ends adds the bindings to it to the list. */
  #unbind(bindings: Binding[]): void {
    for (const given of bindings) {
      const [source, id] = [this.#bySource.get(given.source), idOf(given)];
      const found = source?.stored.get(id);
      if (source === undefined || found === undefined) continue;
      source.stored.delete(id);
      source.index.delete(found.binding);
      this.#forget(found);
      if (source.stored.size > 0) continue;
      this.#bySource.delete(given.source);
      if (this.#exchanges.get(given.source)?.exchange.isAutoDelete === true)
        for (const further of this.#removeExchange(given.source)) bindings.push(further);
    }
  }

  /** Removes a binding from everything but its source. */
  #forget({ binding, opId, bytes, ofTarget }: StoredBinding): void {
    ofTarget.delete(binding);
    if (ofTarget.size === 0) this.#byTarget.delete(targetId(binding.target));
    this.#bindingCount -= 1;
    this.#checkpoints.change(stateKey('binding', opId), null, true);
    this.#checkpoints.stateBytes.resize('queues', -bytes);
  }
}
