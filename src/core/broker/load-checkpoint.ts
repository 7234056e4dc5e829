/**
 * Loads the state of the last checkpoint from a store. Queued messages stay in the store, however many there are.
 * `runtime/replication/replica.ts` then replays the later entries of the journal. Source: PROTOCOL.md §1 (state).
 */
import { assert, required } from '../../base/index.ts';
import { ACCESS_KINDS } from '../access/index.ts';
import {
  counterFrom,
  endedFrom,
  failuresFrom,
  firstKeyOf,
  keyKindOf,
  KINDS,
  numberInKey,
  opIdInKey,
  opIdText,
  queueFrom,
  stateKey,
  termsFrom,
  timeFrom,
} from './checkpoint/keys.ts';
import type { CheckpointTracker } from './checkpoint/checkpoint-tracker.ts';
import type { DeclaredQueues } from './declared-queues.ts';
import { groupFrom } from './queues/queue-record.ts';
import type { OpId } from './operations/message.ts';
import { DurableQueue } from './queues/durable-queue.ts';
import { retainedFrom } from './retained/retained-store.ts';
import type { Session } from './sessions/session.ts';
import { qos2From, sessionFrom, willFrom } from './sessions/stored-session.ts';
import type { State } from './state.ts';
import { branchFrom } from './xa/stored-branch.ts';
import { lockMessages } from './two-phase-commit.ts';

/** Fills an empty state with the data from its checkpoint tracker's reader. `declared`: those of the state. */
export function restore(state: State, declared: DeclaredQueues): void {
  const { checkpoints, sessions: durable, retained, wills, time, access, registry, router } = state;
  const stored = new OpIdMap<ReturnType<typeof sessionFrom>>();
  const sessions = new OpIdMap<Session>();
  const queues = new OpIdMap<DurableQueue>();
  eachOf(checkpoints, KINDS.session, (opId, value) => stored.set(opId, sessionFrom(value)));
  eachOf(checkpoints, KINDS.counter, (opId, value) => {
    const queue = new DurableQueue(opId, checkpoints, counterFrom(value));
    queues.set(opId, queue);
    const settings = stored.find(opId);
    // This queue belongs to a group or is a declared one. Both are restored below.
    if (settings === null) return;
    const session = durable.restore(settings, queue);
    for (const subscription of settings.subscriptions) router.subscribe(session, subscription, null);
    sessions.set(opId, session);
  });
  eachOf(checkpoints, KINDS.retained, (opId, value) => retained.restore(opId, retainedFrom(opId, value)));
  eachOf(checkpoints, KINDS.will, (opId, value) => wills.restore(opId, willFrom(value)));
  eachOf(checkpoints, KINDS.queue, (opId, value) => {
    const { origin, terms } = termsFrom(checkpoints.reader.get(stateKey('terms', opId)));
    const queue = queueFrom(value);
    const reader = declared.restore(
      { ...queue, declared: { terms, ...queue.declared } },
      origin,
      queues.get(opId),
    );
    if (reader !== null) sessions.set(opId, reader);
  });
  eachOf(checkpoints, KINDS.handshakes, (opId, value) =>
    durable.restoreQos2(sessions.get(opId), qos2From(value)),
  );
  eachOf(checkpoints, KINDS.group, (opId, value) =>
    registry.restoreShared(groupFrom(value), queues.get(opId)),
  );
  eachOf(checkpoints, KINDS.failures, (opId, value, key) => {
    const { failures } = required(registry.at(opId)?.record, 'the queue of a stored count of failures');
    failures.restore(numberInKey(key), failuresFrom(value));
  });
  eachOf(checkpoints, KINDS.priorities, (opId, value) =>
    required(registry.at(opId)?.record, 'the queue of stored priorities').restorePriorities(value),
  );
  eachOf(checkpoints, KINDS.deliveryBounds, (opId, value) =>
    required(registry.at(opId)?.record, 'the queue of stored bounds').deliveryBounds.restore(value),
  );
  for (const kind of ['exchange', 'binding'] as const)
    eachOf(checkpoints, KINDS[kind], (opId, value) => state.exchanges.restore(kind, opId, value));
  eachOf(checkpoints, KINDS.duplicateId, (opId, value) => state.duplicateIds.restore(opId, value));
  eachOf(checkpoints, KINDS.branch, (opId, value) => state.branches.restore(branchFrom(opId, value)));
  for (const branch of state.branches.unresolved())
    if (branch.stage === 'prepared') lockMessages(state, branch);
  eachOf(checkpoints, KINDS.time, (_, value) => time.restore(timeFrom(value)));
  for (const kind of Object.values(ACCESS_KINDS))
    eachOf(checkpoints, kind, (opId, value) => access.restore(kind, opId, value));
  eachOf(checkpoints, KINDS.ended, (opId, value) =>
    checkpoints.orphanedPages.restore(opId, endedFrom(value)),
  );
  assertKnown(checkpoints);
}

function eachOf(
  { reader }: CheckpointTracker,
  kind: number,
  put: (opId: OpId, value: Buffer, key: Buffer) => void,
): void {
  for (const { key, value } of reader.range(firstKeyOf(kind), firstKeyOf(kind + 1)))
    put(opIdInKey(key), value, key);
}

/** Checks that the store contains only known kinds of keys, without reading all of them. */
function assertKnown({ reader }: CheckpointTracker): void {
  let from = 0;
  const known = [...Object.values(KINDS), ...Object.values(ACCESS_KINDS)].sort((a, b) => a - b);
  for (const kind of [...known, null]) {
    const end = kind === null ? null : firstKeyOf(kind);
    for (const { key } of reader.range(firstKeyOf(from), end))
      return assert(false, `a stored key of unknown kind ${keyKindOf(key)}`);
    from = (kind ?? 0) + 1;
  }
}

/** A map with op IDs as keys. */
class OpIdMap<T> {
  readonly #items = new Map<string, T>();

  set(opId: OpId, item: T): void {
    this.#items.set(opIdText(opId), item);
  }

  find(opId: OpId): T | null {
    return this.#items.get(opIdText(opId)) ?? null;
  }

  get(opId: OpId): T {
    return required(this.find(opId), `what is at ${opIdText(opId)}, and was stored before,`);
  }
}
