/**
 * A digest of the durable state, independent of how and where it is stored. Used for checks only. Source:
 * PROTOCOL.md §1 (state).
 */
import { ByteWriter } from '../../base/index.ts';
import { counterValue, stateKey, messageValue, pageKey, termsValue, timeValue } from './checkpoint/keys.ts';
import type { DeclaredQueues } from './declared-queues.ts';
import { NO_OP_ID, type OpId } from './operations/message.ts';
import type { MessageQueue } from './queues/message-queue.ts';
import { retainedValue } from './retained/retained-store.ts';
import { sessionKeyKind, sessionOpId, sessionKeyValue } from './sessions/durable-sessions.ts';
import { qos2Value, willValue } from './sessions/stored-session.ts';
import type { State } from './state.ts';

/** Returns equal digests for equal durable states, however much of them is stored. Reads the whole state. */
export function digestOf(state: State, declared: DeclaredQueues): string {
  const digest = new Digest();
  for (const { message, publisher } of state.retained.all()) {
    digest.add(stateKey('message', message.opId), messageValue(message));
    digest.add(stateKey('retained', message.opId), retainedValue(publisher, null));
  }
  for (const held of state.wills.all()) digest.add(stateKey('will', held.opId), willValue(held));
  digest.add(stateKey('time', NO_OP_ID), timeValue(state.time.latest));
  for (const { key, value } of state.access.entries()) digest.add(key, value);
  for (const { key, value } of state.duplicateIds.entries()) digest.add(key, value);
  for (const { key, value } of state.branches.entries()) digest.add(key, value);
  for (const { key, value } of state.exchanges.entries()) digest.add(key, value);
  for (const session of state.sessions.all()) {
    const opId = sessionOpId(session);
    digest.add(stateKey(sessionKeyKind(session), opId), sessionKeyValue(session));
    if (!session.qos2.isEmpty) digest.add(stateKey('handshakes', opId), qos2Value(session.qos2));
    addQueue(digest, opId, session.queue);
  }
  for (const { record, source } of state.registry.durable()) {
    if (record === null) continue;
    const { key, value } = record.entry();
    digest.add(key, value);
    for (const count of record.failures.entries()) digest.add(count.key, count.value);
    const priorities = source.priorities.value();
    if (priorities !== null) digest.add(stateKey('priorities', record.opId), priorities);
    const bounds = record.deliveryBounds.value;
    if (bounds !== null) digest.add(stateKey('deliveryBounds', record.opId), bounds);
    addQueue(digest, record.opId, record.queue);
  }
  for (const queue of declared.all()) {
    const terms = termsValue(queue);
    if (terms !== null) digest.add(stateKey('terms', queue.opId), terms);
  }
  // Both servers must count the same memory, however they have reached this state.
  digest.add(
    Buffer.of(0),
    Buffer.from(
      JSON.stringify([state.checkpoints.stateBytes.kinds, state.duplicateIds.bytes, state.access.bytes]),
    ),
  );
  return digest.text;
}

function addQueue(digest: Digest, opId: OpId, queue: MessageQueue): void {
  const { next, length: messages, bytes } = queue;
  // The first number is left out, because one server may know it more exactly than the other.
  digest.add(stateKey('counter', opId), counterValue({ next, first: 0, messages, bytes }));
  for (const { number, message, qos, isRetained, ids } of queue.since(0)) {
    const flags = new ByteWriter(64).u64(message.opId.seq).u32(message.opId.index);
    flags.u8(qos + (isRetained ? 4 : 0));
    for (const id of ids) flags.u32(id);
    digest.add(pageKey(opId, number), flags.take());
    digest.add(stateKey('message', message.opId), messageValue(message));
  }
}

/**
 * Combines keys and values into one short text, which is equal for equal states. It does not protect against
 * forgery.
 */
class Digest {
  #low = 0;
  #high = 0;

  /** The order of the calls does not matter. */
  add(key: Uint8Array, value: Uint8Array): void {
    this.#low = (this.#low + hash(key, value, 0x811c9dc5)) >>> 0;
    this.#high = (this.#high + hash(key, value, 0x9e3779b1)) >>> 0;
  }

  get text(): string {
    return [this.#high, this.#low].map((word) => word.toString(16).padStart(8, '0')).join('');
  }
}

/**
 * FNV-1a over key and value, then the finalizer of MurmurHash3. Without it, the sums of similar keys would
 * cancel out.
 */
function hash(key: Uint8Array, value: Uint8Array, seed: number): number {
  let state = seed;
  for (const byte of key) state = Math.imul(state ^ byte, 0x01000193);
  for (const byte of value) state = Math.imul(state ^ byte, 0x01000193);
  state = Math.imul(state ^ (state >>> 16), 0x85ebca6b);
  state = Math.imul(state ^ (state >>> 13), 0xc2b2ae35);
  return (state ^ (state >>> 16)) >>> 0;
}
