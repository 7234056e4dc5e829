/**
 * Rule Turn: decides which server claims while the channel is up and neither is active. It is a total
 * function of both hellos, so both servers get the same result. It only saves time, because the lock and the
 * record decide in the end. Source: PROTOCOL.md §2 Turn; REASONS.md B2, J5.
 */
import { otherServer, SERVERS, type ServerName } from '../../base/index.ts';
import { mayClaim, type ClaimRefusal } from './claim.ts';
import type { Hello } from './frames.ts';
import { claimBasis, isForeignRecord, withRecordSeen } from './none.ts';
import { isNewer, type ArbitrationRecord, type ShareReading } from './model.ts';

/**
 * The servers that may claim and can reach the share, in order of their turns, and the reasons why the others
 * may not.
 */
export type TurnOrder = Readonly<{
  order: readonly ServerName[];
  refusals: Readonly<Partial<Record<ServerName, string>>>;
}>;

export function turnOrder(mine: Hello, theirs: Hello): TurnOrder {
  const hellos = { [mine.server]: mine, [theirs.server]: theirs } as Record<ServerName, Hello>;
  const refusals: Partial<Record<ServerName, string>> = {};
  const order: ServerName[] = [];
  for (const name of SERVERS) {
    const refusal = refusalOf(hellos[name], hellos[otherServer(name)]);
    if (refusal === null) order.push(name);
    else refusals[name] = refusal;
  }
  if (order.length === 2 && goesFirst(hellos.secondary, hellos.primary)) order.reverse();
  return { order, refusals };
}

/** A server that a note lets in goes last. Both releases of a pair must agree on this order. */
function goesFirst(a: Hello, b: Hello): boolean {
  if (a.isLetIn === true || b.isLetIn === true) return b.isLetIn === true;
  return a.wasPassive !== b.wasPassive ? a.wasPassive : isNewer(a.store.stamp, b.store.stamp);
}

function refusalOf(own: Hello, other: Hello): ClaimRefusal {
  if (own.report.isStalled === true) return `it takes no role for now (${own.report.why})`;
  if (own.share.kind === 'unreachable') return "it can't reach the share";
  const reading = asReading(own);
  const base = claimBasis(own.store, reading, other.store, {
    me: own.server,
    mayFoundAlone: false,
  });
  if (base.kind === 'nothing') return base.why;
  if (base.kind === 'found') return null;
  const isR = reading.kind === 'record' && reading.record === base.record;
  // The note replaces the missing name, and nothing else.
  const inSync = { ...base.record.inSync, [own.server]: own.store.storeId };
  const record =
    isR && own.isLetIn === true && !isRestored(other, base.record) ? { ...base.record, inSync } : base.record;
  const refusal = mayClaim(own.server, isR ? own.store : withRecordSeen(own.store, record), record, null);
  return refusal !== null && isForeignRecord(base.record, own.store, other.store)
    ? 'the share belongs to another pair'
    : refusal;
}

/** A whole store with entries that R does not name comes from a backup, which a claim by the note would undo. */
const isRestored = ({ server, store }: Hello, record: ArbitrationRecord): boolean =>
  store.isComplete && store.stamp.seq > 0 && record.inSync[server] !== store.storeId;

/**
 * Converts the view of the share in a hello into the form that the rules use. It doesn't contain the mark, or
 * which block is damaged.
 */
function asReading({ share }: Hello): ShareReading {
  switch (share.kind) {
    case 'record':
      return { kind: 'record', record: share.record, isSettled: share.isSettled, mark: null };
    case 'none':
      return { kind: 'none', mark: null };
    case 'damaged':
    case 'unreachable':
      return { kind: 'damaged', blocks: [], mark: null };
  }
}
