/**
 * Bugs in the rules Grow and Tail: a follower is added to the record too early, keeps a tail that it must cut, or
 * applies uncommitted entries.
 */
import { seq, type PairFact, type Stamp } from '../../../core/pair/index.ts';
import { lastSeqOf } from '../../../core/replication/index.ts';
import type { SimHost } from '../pair/host.ts';
import type { Plant } from '../pair/plant.ts';
import { channelWith, journalWith, rootWith, stepWithResponses, stepOn } from './wrappers.ts';

/** A follower counts as caught up as soon as it has given its proof. */
export const grownBeforeLevel = (): Plant => ({
  step: (step, host) =>
    stepWithResponses(step, (effect) => (effect.type === 'awaitLevel' ? levelAt(host, 0) : null)),
});

/** A follower counts as caught up once it reaches the commit index that the active server had at its claim. */
export const levelByCommitIndex = (): Plant => ({
  step: (step, host) => {
    let committed = 0;
    return stepWithResponses(step, (effect) => {
      if (effect.type === 'openEpoch') committed = host.server?.replication.replica.committedSeq ?? 0;
      return effect.type === 'awaitLevel' ? levelAt(host, committed) : null;
    });
  },
});

/**
 * Reports that the follower has caught up if it has everything through `level`. As usual, its stamp is its last
 * stored entry.
 */
function levelAt(host: SimHost, level: number): PairFact | null {
  const replication = host.server?.replication;
  if (replication === undefined) return null;
  const mine: Stamp = replication.replica.view().stamp;
  const stored = replication.replica.lastSeq - (replication.lag?.entries ?? 0);
  if (stored < level) return null;
  return { type: 'joinerLevel', stamps: { mine, theirs: { epoch: mine.epoch, seq: seq(stored) } } };
}

export const tailKept = (): Plant => ({
  root: (root) =>
    rootWith(root, ({ journal }) => ({
      journal: journalWith(journal, { cut: () => Promise.resolve(null) }),
    })),
});

export const appliedBeforeCommitted = (): Plant => ({
  channel: (channel) =>
    channelWith(channel, (frame) =>
      frame.type === 'entries' ? { ...frame, committed: lastSeqOf(Buffer.from(frame.body)) } : frame,
    ),
});

/** An offer stays valid, accepted or not, although its sender has reported that it is no longer active. */
export const offerKept = (): Plant => ({
  step: (step) => {
    let offer: PairFact | null = null;
    return (snapshot, fact) => {
      if (fact.type === 'sessionOffered') offer = fact;
      if (fact.type === 'channelUp') offer = null;
      const next = step(snapshot, fact);
      const hasStopped = fact.type === 'peerReported' && fact.report.serving === null;
      return offer !== null && hasStopped ? stepOn(step, next, offer) : next;
    };
  },
});
