/** Decides from the servers' offers where the next entries come from, or whether a new timeline must start. */
import { seq, type EpochStart } from '../pair/index.ts';
import { commonPoint, sharedEpochs, type JournalPosition } from '../replication/index.ts';
import type { JournalOffer } from '../../reports/index.ts';

/** `pairId`: null if the archive is empty. `position`: null if it has no timeline to continue. */
export type Held = Readonly<{ pairId: string | null; position: JournalPosition | null }>;

/** `isAvoided`: its last stream has brought nothing. */
export type Offering = Readonly<{ offer: JournalOffer; isAvoided: boolean }>;

export type Step<Server> = Readonly<
  | { kind: 'receive'; from: Server }
  | { kind: 'start'; cause: 'none' | 'tooOld' | 'forked' }
  | { kind: 'otherPair' }
  | { kind: 'wait' }
>;

/** `behind`: it has no further entry yet. */
type Relation = 'ahead' | 'behind' | 'tooOld' | 'forked' | 'otherPair' | 'unusable';

/** Only the authority's word ends a timeline. The other one may have a history that the pair has left. */
export function nextStep<Server extends Offering>(held: Held, servers: readonly Server[]): Step<Server> {
  const related = servers.map((server) => ({ server, relation: relationOf(held, server.offer) }));
  const withRole = (role: JournalOffer['role']) => related.filter(({ server }) => server.offer.role === role);
  const active = authorityOf(servers);
  const relation = related.find(({ server }) => server === active)?.relation ?? 'unusable';
  if (relation === 'otherPair') return { kind: 'otherPair' };
  if (relation === 'forked') return { kind: 'start', cause: held.position === null ? 'none' : 'forked' };
  const able = [
    ...withRole('standby'),
    ...related.filter(({ server }) => server === active),
    ...withRole('none').filter((one) => one.relation === 'ahead'),
  ].filter((one) => one.relation === 'ahead' || (one.relation === 'behind' && relation !== 'tooOld'));
  const source = able.find(({ server }) => !server.isAvoided);
  if (source !== undefined) return { kind: 'receive', from: source.server };
  return relation === 'tooOld' ? { kind: 'start', cause: 'tooOld' } : { kind: 'wait' };
}

/** The active server, or else a retired one with the pair's last entries. One that was frozen may still call itself active. */
export function authorityOf<Server extends Offering>(servers: readonly Server[]): Server | undefined {
  const epochOf = ({ offer }: Server): number => offer.journal?.epochs.at(-1)?.epoch ?? 0;
  const seqOf = ({ offer }: Server): number => offer.journal?.appliedSeq ?? 0;
  const active = servers.filter(({ offer }) => offer.role === 'active');
  const retired = servers.filter(({ offer }) => offer.retirement?.end?.isFinal);
  return (active.length > 0 ? active : retired).sort(
    (a, b) => epochOf(b) - epochOf(a) || seqOf(b) - seqOf(a),
  )[0];
}

function relationOf({ pairId, position }: Held, { journal }: JournalOffer): Relation {
  if (journal === null) return 'unusable';
  if (pairId !== null && pairId !== journal.pairId) return 'otherPair';
  if (position === null) return 'forked';
  const epochs = journal.epochs as readonly EpochStart[]; // The server has sent its table.
  const { last } = position;
  // A history forks only with a claim, so a server whose claims are all known can only be slower.
  const hasNoOtherClaim = sharedEpochs(epochs, position.epochs) === epochs.length;
  if (hasNoOtherClaim && (journal.appliedSeq <= last.seq || epochs.length < position.epochs.length))
    return 'behind';
  const { kind } = commonPoint(
    { epochs, last: seq(journal.appliedSeq), firstSeq: seq(journal.firstSeq) },
    { epochs: position.epochs, stamp: last, firstSeq: seq(0), appliedSeq: last.seq },
  );
  return kind === 'common' ? 'ahead' : kind === 'full' ? 'tooOld' : 'forked';
}
