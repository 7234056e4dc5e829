/** Bugs in rule Ack: entries count as committed too early, or the required set is too small. */
import { seq, serves, stateOf, type InSync, type PairEffect, type Seq } from '../../../core/pair/index.ts';
import { lastSeqOf } from '../../../core/replication/index.ts';
import type { SimHost } from '../pair/host.ts';
import type { Plant } from '../pair/plant.ts';
import { channelWith, journalWith, rootWith, stepWithEffects } from './wrappers.ts';

export const appendBeforeSync = (): Plant => ({
  root: (root, { disk }) =>
    rootWith(root, ({ journal }) => ({
      journal: journalWith(journal, {
        append: async (entries) => {
          const before = journal.last.seq;
          const appended = journal.append(entries);
          while (journal.last.seq === before) await Promise.race([appended, disk.delay(disk.run)]);
        },
      }),
    })),
});

export const acknowledgedOnReceipt = (): Plant => ({
  channel: (channel) =>
    channelWith(channel, (frame) => {
      if (frame.type === 'entries')
        channel.send({ type: 'durable', session: frame.session, seq: lastSeqOf(Buffer.from(frame.body)) });
      return frame;
    }),
});

export const acknowledgementForAll = (): Plant => ({
  channel: (channel, host) =>
    channelWith(channel, (frame) =>
      frame.type === 'durable' ? { ...frame, seq: lastSeqAt(host) ?? seq(frame.seq) } : frame,
    ),
});

export const aloneBeforeShrink = (): Plant => ({
  step: (step, host) => (snapshot, fact) => {
    const next = step(snapshot, fact);
    const own = host.server?.replication.replica.store.identity.storeId;
    const inSync: InSync = own === undefined ? {} : { [host.name]: own };
    const needsOnlyItself: PairEffect = { type: 'require', confirmed: inSync, attempted: [] };
    const losesPeer =
      next.effects.some(({ type }) => type === 'endSession') && serves(stateOf(next.snapshot));
    return losesPeer ? { ...next, effects: [...next.effects, needsOnlyItself] } : next;
  },
});

export const requiredAsLastWritten = (): Plant => ({
  step: (step) =>
    stepWithEffects(step, (effect) => [effect.type === 'require' ? { ...effect, attempted: [] } : effect]),
});

const lastSeqAt = (host: SimHost): Seq | undefined => host.server?.replication.replica.lastSeq;
