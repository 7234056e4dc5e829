/** Lists the messages that a promoted site lacks: those that came later, and that the first site still had queued. */
import { isInternalAddress, type Backlog, type Broker, type QueuedMessage } from '../../core/broker/index.ts';
import { claimId } from '../../core/pair/index.ts';
import { checkBackup, isLaterOp, type SalvagedMessage } from '../../rescue/index.ts';
import type { Timeline } from '../directory.ts';
import { withRestoredState, type Progress } from '../restored-state.ts';
import { findTarget, newestReadable } from '../target.ts';

/** `branches`: the number of XA branches that were prepared later, and have no outcome. */
export type LostMessages = Readonly<{
  lastSeq: number;
  at: number | null;
  branches: number;
  read: (
    take: (batch: readonly SalvagedMessage[]) => Promise<void>,
  ) => Promise<Readonly<{ unreadable: number }>>;
}>;

/** It reads the state at the archive's end, which also has what arrived in a gap. `after`: the last entry of the promoted site. */
export async function withLostMessages(
  timelines: readonly Timeline[],
  { after, scratch, progress }: Readonly<{ after: number; scratch: string; progress?: Progress }>,
  use: (lost: LostMessages) => Promise<void>,
): Promise<void> {
  const { timeline, through } = await findTarget(timelines, { before: null });
  const { base } = await newestReadable(timeline.bases, checkBackup);
  await withRestoredState({ timeline, base, through, scratch, progress }, ({ broker, at }) =>
    use({
      lastSeq: through,
      at,
      branches: [...broker.branches.unresolved()].filter(({ opId }) => opId.seq > after).length,
      read: async (take) => {
        for (const message of queuedAfter(broker, after)) await take([message]);
        return { unreadable: 0 };
      },
    }),
  );
}

type Cursor = { readonly backlog: Backlog; next: QueuedMessage };

/** Yields each message once, in the order of the journal. */
function* queuedAfter(broker: Broker, after: number): Generator<SalvagedMessage> {
  const isLater = (a: Cursor, b: Cursor): boolean => isLaterOp(a.next.message.opId, b.next.message.opId);
  /** The one with the oldest message is last. */
  const cursors: Cursor[] = [];
  const insert = (backlog: Backlog, next: QueuedMessage | null): void => {
    if (next === null) return;
    const cursor = { backlog, next };
    let [low, high] = [0, cursors.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (isLater(cursor, cursors[middle] as Cursor)) high = middle;
      else low = middle + 1;
    }
    cursors.splice(low, 0, cursor);
  };
  const takeNext = (backlog: Backlog, from: number): void => {
    let next = backlog.messages.from(from);
    // A forward's references to the messages of a queue are internal.
    while (next !== null && (next.message.opId.seq <= after || isInternalAddress(next.message.address)))
      next = backlog.messages.from(next.number + 1);
    insert(backlog, next);
  };
  for (const backlog of broker.backlogs()) takeNext(backlog, 0);
  for (let first = cursors.pop(); first !== undefined; first = cursors.pop()) {
    const holders = [first];
    while (cursors.length > 0 && !isLater(cursors.at(-1) as Cursor, first))
      holders.push(cursors.pop() as Cursor);
    const { opId, content } = first.next.message;
    const { kind, name } = first.backlog;
    // A subscription or a temporary queue may not exist at the promoted site.
    const isOnlyQueue =
      holders.length === 1 &&
      kind === 'declared' &&
      !['subscription', 'temporary'].includes(broker.queues.get(name)?.origin ?? '');
    const claim = broker.headers.epochs().findLast(({ firstSeq }) => firstSeq <= opId.seq)?.claimId;
    yield {
      claimId: claimId(`${claim}/lost`),
      place: opId,
      content,
      after: null,
      ...(isOnlyQueue && { queue: name }),
    };
    for (const { backlog, next } of holders) takeNext(backlog, next.number + 1);
  }
}
