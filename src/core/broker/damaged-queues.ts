/**
 * Finds the queues with damaged messages, takes the other server's copies of them, and gives up the rest.
 * Source: PROTOCOL.md §2 Repair.
 */
import { required, type Damage, type SlicedWork } from '../../base/index.ts';
import { KINDS, keyKindOf, numberInKey, opIdInKey, opIdText, pageKey, stateKey } from './checkpoint/keys.ts';
import { PAGED_HEAD_BYTES, packPage, unpackPage, type PagedMessage } from './checkpoint/stored-page.ts';
import { NO_OP_ID, type OpId } from './operations/message.ts';
import type { Op } from './operations/op.ts';
import type { DamageFound, MessageCopy } from './queues/damaged-messages.ts';
import { DurableQueue } from './queues/durable-queue.ts';
import type { State } from './state.ts';

/** `name`: with its kind, for example `queue "orders"`. */
type DamagedQueue = Readonly<{ name: string; messages: number }>;

/** The numbers of one damaged page or body. */
export type DamagedNumbers = Readonly<{ queue: OpId; numbers: readonly number[] }>;

export type DamagedQueuesFound = Readonly<{
  queues: readonly DamagedQueue[];
  /** What to ask the other server for. */
  wanted: readonly DamagedNumbers[];
  /** These remove the damaged messages. */
  ops: readonly Op[];
  /** Call this as soon as they are applied. It replaces what is left in the store, and lets the queues deliver again. */
  finish: () => void;
}>;

type Owner = Readonly<{
  queue: DurableQueue;
  name: () => string;
  removal: (numbers: readonly number[]) => Op;
  resume: () => void;
}>;

const isPage = (key: Buffer): boolean =>
  key.length === pageKey(NO_OP_ID, 0).length && keyKindOf(key) === KINDS.page;
const isBody = (key: Buffer): boolean =>
  key.length === stateKey('message', NO_OP_ID).length && keyKindOf(key) === KINDS.message;

/** Returns true if the key has only queued messages. Nothing else is ever given up. */
export const isMessageKey = (key: Buffer): boolean => isPage(key) || isBody(key);

export class DamagedQueues {
  readonly #state: State;
  #byOpId: Map<string, DurableQueue> | null = null;

  constructor(state: State) {
    this.#state = state;
  }

  /** Tells the queues about keys that can't be read. Messages that are still in memory are written again. */
  mark(keys: readonly Buffer[]): void {
    if (!keys.some(isMessageKey)) return;
    const { checkpoints, retained } = this.#state;
    for (const key of keys.filter(isPage)) this.#queueAt(opIdInKey(key))?.onDamaged(numberInKey(key));
    const kept = new Map(
      Array.from(keys.some(isBody) ? retained.all() : [], ({ message }) => [opIdText(message.opId), message]),
    );
    for (const opId of keys.filter(isBody).map(opIdInKey)) {
      const change = checkpoints.bodies.onDamaged(opId, kept.get(opIdText(opId)));
      if (change !== null) checkpoints.push(change);
    }
  }

  /** Returns true if the messages of this key are left out until they are given up. */
  isWaitingFor(key: Buffer): boolean {
    const { bodies, damage } = this.#state.checkpoints;
    return isBody(key) ? bodies.isDamaged(opIdInKey(key)) : damage.pages.has(key.toString('hex'));
  }

  /** Compares each queue with its count. Yields the bytes that it has read, or the damage that no queue can stand for. */
  *check(): Generator<number | Damage> {
    for (const { queue, name } of this.#owners()) {
      if (queue.hasPageBeyondEnd()) yield { key: null, why: `${name()} has stored messages beyond its end` };
      yield* queue.findDamaged();
      yield 0;
    }
  }

  /** Returns what this store can tell the other server about a message. */
  copyOf(queue: OpId, number: number): MessageCopy {
    return this.#queueAt(queue)?.copyOf(number) ?? 'unknown';
  }

  encodeCopy(copy: PagedMessage): Buffer {
    return packPage(copy.number, [copy], copy.bytes + PAGED_HEAD_BYTES);
  }

  decodeCopy(number: number, bytes: Buffer): PagedMessage {
    const [copy] = unpackPage(number, bytes, this.#state.checkpoints.bodies);
    return required(copy, 'the copy of a message');
  }

  /** `copies`: one for each number. */
  addCopies({ queue, numbers }: DamagedNumbers, copies: readonly MessageCopy[]): void {
    for (const [at, number] of numbers.entries()) {
      const copy = copies[at] ?? 'unknown';
      if (copy !== 'unknown') this.#queueAt(queue)?.addCopy(number, copy);
    }
  }

  *find(): SlicedWork<DamagedQueuesFound> {
    const { checkpoints } = this.#state;
    const bodies = [...checkpoints.bodies.damaged.values()];
    const found: (Owner & DamageFound)[] = [];
    for (const owner of this.#owners()) {
      yield;
      if (!owner.queue.mayBeDamaged) continue;
      const wasWaiting = owner.queue.damagedFrom;
      const search = owner.queue.findDamaged();
      let step = search.next();
      for (; step.done !== true; step = search.next()) yield checkpoints.sizes.pageMessages;
      if (step.value !== null) found.push({ ...owner, ...step.value });
      if (owner.queue.damagedFrom > wasWaiting) owner.resume();
    }
    return {
      queues: found.map(({ name, lost }) => ({ name: name(), messages: lost })),
      wanted: found.flatMap(({ queue, numbers }) =>
        numbers.map((some) => ({ queue: queue.opId, numbers: some })),
      ),
      ops: found.map(({ removal, numbers }) => removal(numbers.flat())),
      finish: () => {
        // A damaged page may have been among their holders.
        for (const opId of bodies) {
          checkpoints.drop(stateKey('message', opId));
          checkpoints.bodies.damaged.delete(opIdText(opId));
        }
        for (const { queue, resume } of found) {
          queue.replaceDamagedPages();
          resume();
        }
      },
    };
  }

  #queueAt(opId: OpId): DurableQueue | undefined {
    this.#byOpId ??= new Map(Array.from(this.#owners(), ({ queue }) => [opIdText(queue.opId), queue]));
    return this.#byOpId.get(opIdText(opId));
  }

  *#owners(): Generator<Owner> {
    const { sessions, registry, ready } = this.#state;
    for (const session of sessions.all()) {
      const { queue, clientId, declared } = session;
      if (queue instanceof DurableQueue)
        yield {
          queue,
          name: () => (declared === null ? named('session', clientId) : named('queue', declared.name)),
          removal: (numbers) => ({ type: 'drop', clientId, numbers }),
          resume: () => ready.add(session),
        };
    }
    for (const { record, source, declared, names, dispatcher } of registry.durable())
      if (record !== null)
        yield {
          queue: record.queue,
          name: () =>
            declared === null
              ? named('shared subscription', `${names.group ?? ''}/${names.filter}`)
              : named('queue', declared.name),
          removal: (numbers) => ({ type: 'settleShared', group: record.opId, numbers }),
          resume: () => {
            // Cursors and the index have passed over the damaged messages.
            source.index?.clear();
            source.reread(0, record.queue.next);
            dispatcher.onMessageAdded();
          },
        };
  }
}

const named = (kind: string, name: string): string => `${kind} ${JSON.stringify(name.slice(0, 200))}`;
