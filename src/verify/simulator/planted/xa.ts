/** Bugs in XA transactions. Source: docs/clients/xa.md. */
import type { ServerCore } from '../../../runtime/server/index.ts';
import type { Plant } from '../pair/plant.ts';

const NEEDS = { hasJms: true, hasXa: true, faults: ['crash', 'switchover'] } as const;

const changing = (change: (server: ServerCore) => void) => (): Plant => ({ opened: change });

export const XA_BUGS = {
  preparedBeforeCommit: {
    description: 'a PREPARE is answered before both servers have the branch (docs/clients/xa.md)',
    plant: changing(({ amqp: { xa } }) => {
      const prepare = xa.prepare.bind(xa);
      xa.prepare = (xid, member, request, done) => {
        let vote: Parameters<typeof done>[0] = 'ok';
        prepare(xid, member, request, (first) => (vote = first));
        done(vote);
      };
    }),
    ...NEEDS,
  },
  locksForgotten: {
    description: 'a takeover frees the messages of prepared branches (docs/clients/xa.md)',
    plant: changing(({ broker, connections }) => {
      const { onClaimed } = connections;
      connections.onClaimed = (at) => {
        for (const branch of broker.branches.unresolved())
          for (const { queue, numbers } of branch.stage === 'prepared' ? branch.settles : [])
            broker.queueAt(queue)?.applyUnlock(numbers);
        onClaimed(at);
      };
    }),
    ...NEEDS,
  },
  lostAcknowledgementUnnoticed: {
    description: 'a branch is prepared although a failover has taken a part of its work (docs/clients/xa.md)',
    plant: changing(({ amqp: { xa } }) => {
      const associate = xa.open.associate.bind(xa.open);
      xa.open.associate = (xid, member, create) => {
        const branch = associate(xid, member, create);
        const fail = branch.transaction.fail.bind(branch.transaction);
        branch.transaction.fail = (why) =>
          why.code === 'LS_XA_INCOMPLETE' && branch.members.has(member) ? why : fail(why);
        return branch;
      };
    }),
    ...NEEDS,
  },
  joinNotStored: {
    description:
      'only the active server knows that a second connection has joined a branch (docs/clients/xa.md)',
    plant: changing(({ amqp: { xa } }) => {
      const associate = xa.open.associate.bind(xa.open);
      xa.open.associate = (xid, member, create) =>
        Object.assign(associate(xid, member, create), { join: 'stored' });
    }),
    ...NEEDS,
  },
} as const;
