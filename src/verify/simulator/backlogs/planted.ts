/** Planted bugs for the runs with absent readers. */
import type { Op } from '../../../core/broker/index.ts';
import { dropOldestMessages } from '../../../runtime/queues/index.ts';
import type { Plant } from '../pair/plant.ts';
import { HOLDERS, type HolderKind } from './holders.ts';

/** Drops one message of this holder, when it first refuses one. */
export const dropsFrom = (kind: HolderKind): Plant => ({
  opened: ({ broker, connections, replication: { pipeline } }) => {
    const applied = connections.applied.bind(connections);
    let hasDropped = false;
    connections.applied = () => {
      const owner = hasDropped || !connections.isOpen ? null : HOLDERS[kind].ownerIn(broker);
      if (owner !== null && owner.isDurable && broker.space.isFull(owner))
        hasDropped = dropOldestMessages(
          { broker, propose: (op, done) => pipeline.propose(op, done) },
          { owner, reason: 'full' },
          (_, bytesBefore) => bytesBefore === 0,
          () => undefined,
        );
      applied();
    };
  },
});

export const DROPS_WILLS: Plant = {
  opened: ({ replication: { pipeline } }) => {
    const propose = pipeline.propose.bind(pipeline);
    const changed = (op: Op): Op =>
      op.type === 'publishWill' ? { type: 'dropWill', clientId: op.clientId } : op;
    pipeline.propose = (op, ...rest) => propose(changed(op), ...rest);
  },
};

/** The active server goes by its own disk, or lets the queues take all of it. */
export const ignoringDisk = (which: 'peer' | 'both'): Plant => ({
  opened: (server) => {
    if (which === 'both') server.shares.update = () => undefined;
    else Object.defineProperty(server.pair, 'peerDisk', { value: null });
  },
});
