/** Finds the queues with damaged messages, and gives those messages up. Source: PROTOCOL.md §2 Repair. */
import type { SlicedWork } from '../../base/index.ts';
import { KINDS, keyKindOf, numberInKey, opIdInKey, opIdText, pageKey, stateKey } from './checkpoint/keys.ts';
import { NO_OP_ID } from './operations/message.ts';
import type { Op } from './operations/op.ts';
import { DurableQueue } from './queues/durable-queue.ts';
import type { State } from './state.ts';

/** `name`: with its kind, for example `queue "orders"`. */
type DamagedQueue = Readonly<{ name: string; messages: number }>;

export type DamagedQueuesFound = Readonly<{
  queues: readonly DamagedQueue[];
  /** These remove the damaged messages. */
  ops: readonly Op[];
  /** Call this as soon as they are applied. It deletes what is left in the store, and lets the queues deliver again. */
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

  constructor(state: State) {
    this.#state = state;
  }

  /** Tells the queues about keys that can't be read. Messages that are still in memory are written again. */
  mark(keys: readonly Buffer[]): void {
    if (!keys.some(isMessageKey)) return;
    const { checkpoints, retained } = this.#state;
    const queues = new Map(Array.from(this.#owners(), ({ queue }) => [opIdText(queue.opId), queue]));
    for (const key of keys.filter(isPage)) queues.get(opIdText(opIdInKey(key)))?.onDamaged(numberInKey(key));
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

  *find(): SlicedWork<DamagedQueuesFound> {
    const { checkpoints } = this.#state;
    const bodies = [...checkpoints.bodies.damaged.values()];
    const found: (Owner & Readonly<{ messages: number; numbers: readonly number[] }>)[] = [];
    for (const owner of this.#owners()) {
      const damaged = yield* owner.queue.findDamaged();
      if (damaged !== null) found.push({ ...owner, ...damaged });
      yield;
    }
    return {
      queues: found.map(({ name, messages }) => ({ name: name(), messages })),
      ops: found.map(({ removal, numbers }) => removal(numbers)),
      finish: () => {
        // A damaged page may have been among their holders.
        for (const opId of bodies) {
          checkpoints.drop(stateKey('message', opId));
          checkpoints.bodies.damaged.delete(opIdText(opId));
        }
        for (const { queue, resume } of found) {
          queue.deleteDamagedPages();
          resume();
        }
      },
    };
  }

  *#owners(): Generator<Owner> {
    const { sessions, groups, ready } = this.#state;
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
    for (const { durable, declared, names, dispatcher } of groups.withDurableQueue())
      if (durable !== null)
        yield {
          queue: durable.queue,
          name: () =>
            declared === null
              ? named('shared subscription', `${names.group ?? ''}/${names.filter}`)
              : named('queue', declared.name),
          removal: (numbers) => ({ type: 'settleShared', group: durable.opId, numbers }),
          resume: () => dispatcher.onMessageAdded(),
        };
  }
}

const named = (kind: string, name: string): string => `${kind} ${JSON.stringify(name.slice(0, 200))}`;
