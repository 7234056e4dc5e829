/** Lists the XA branches that wait for their outcome, and lets an operator decide them. Source: docs/clients/xa.md. */
import * as z from 'zod';
import { listOf, resultSchema, timestamp, type ApiRefusal } from '../../admin/index.ts';
import { isUtf8, LIMITS } from '../../base/index.ts';
import {
  isPending,
  isUnresolved,
  queueAddress,
  type Broker,
  type DeclaredQueueView,
  type PendingBranch,
  type UnresolvedBranch,
} from '../../core/broker/index.ts';
import { xidFrom } from '../../core/openwire/index.ts';
import { BRANCH_STATE_TEXTS, BRANCH_STATES } from '../../core/verdict/index.ts';
import { commit, unconfirmedResult, withCommitTimeout } from '../commit-timeout.ts';
import type { ServerContext } from '../context.ts';
import { transactionErrors } from '../errors.ts';
import type { BranchReport } from '../../reports/index.ts';
import { doneResult, endpoint, refusedResult } from './admin-endpoint.ts';

/** Of branches, and of the destinations and message numbers of one. */
const LISTED_MAX = 100;
const QUEUES = queueAddress('');

const branchSchema = z.object({
  xid: z.string().describe('`format:global:branch`, the last two in hex.'),
  xidText: z.string().nullable().describe('Its global part as text; null if that has no readable words.'),
  state: z.enum(BRANCH_STATES),
  preparedAt: timestamp,
  user: z.string().nullable(),
  clientId: z.string(),
  isFromBeforeForce: z
    .boolean()
    .describe('Its manager may have committed it in the history that `force-active` gave up.'),
  sends: listOf(
    z.object({ kind: z.enum(['queue', 'topic']), name: z.string(), messages: z.number(), bytes: z.number() }),
  ).describe(
    `By destination, up to ${LISTED_MAX}. Empty once an operator has decided. While it is being committed, those that remain.`,
  ),
  receives: listOf(
    z.object({ queue: z.string(), messages: z.number(), numbers: listOf(z.number()) }),
  ).describe(`The same for the messages that it has locked, with up to ${LISTED_MAX} of their numbers.`),
});

type BranchView = z.infer<typeof branchSchema>;

export const transactionsEndpoint = endpoint({
  role: 'look',
  meaning: `Lists the XA branches that are prepared or that an operator has decided, up to ${LISTED_MAX}, the oldest first.`,
  query: { search: 'only those whose XID, its text or the client ID contains this' },
  responseSchema: z.object({
    isServing: z.boolean(),
    pairTime: timestamp,
    matches: z.number(),
    branches: listOf(branchSchema),
  }),
  handle: (server, _, { query }) => {
    const search = query.get('search') ?? '';
    const found = [...server.broker.branches.unresolved()].filter(
      ({ xid, clientId }) =>
        xid.includes(search.toLowerCase()) || clientId.includes(search) || textOf(xid)?.includes(search),
    );
    return {
      isServing: server.pair.takesClients,
      pairTime: server.connections.knownPairTime() ?? server.clock.wall(),
      matches: found.length,
      branches: found.slice(0, LISTED_MAX).map((branch) => viewOf(server, branch)),
    };
  },
});

export const transactionCommandEndpoint = endpoint({
  role: 'decide',
  meaning:
    'Decides a prepared XA branch in place of its transaction manager (`commit`, `rollback`), or stops reporting such a decision to it (`forget`).',
  requestSchema: z.strictObject({
    type: z.enum(['commit', 'rollback', 'forget']),
    xid: z
      .string()
      .min(1)
      .max(4 * LIMITS.xidBytes),
    why: z.string().trim().min(1).max(1_000).describe('The reason, for the event log.'),
  }),
  expectedBody: 'type (commit, rollback or forget), xid, and a reason in why',
  responseSchema: resultSchema({}),
  needsActive: () => true,
  event: ({ type, xid, why }) => ({ order: 'transaction', why: `${type} ${xid}: ${why}` }),
  handle: async (server, { type, xid }, { principal }) => {
    const branch = server.broker.branches.get(xid);
    if (type === 'forget')
      return branch?.stage !== 'heuristic'
        ? stateRefusal(server.broker, xid)
        : (await commit(server, { type: 'xaForget', xid })) === 'unconfirmed'
          ? unconfirmedResult()
          : doneResult({});
    // An operator repeats a command whose answer was lost.
    if (branch?.stage === 'heuristic' && branch.decision === type) return doneResult({});
    if (branch?.stage === 'committing' && branch.progress.isHeuristic && type === 'commit')
      return doneResult({});
    if (branch?.stage !== 'prepared') return stateRefusal(server.broker, xid);
    const isFirst = await withCommitTimeout(
      server,
      new Promise<boolean>((done) => server.amqp.xa.resolve(branch, type, null, done, principal.name)),
    );
    if (isFirst === 'unconfirmed') return unconfirmedResult();
    return isFirst ? doneResult({}) : stateRefusal(server.broker, xid);
  },
});

/** Returns undefined if there are no branches. */
export function branchReport({ branches }: Broker): BranchReport | undefined {
  const { count } = branches.use;
  if (count === 0) return undefined;
  const prepared = [...branches.unresolved()].filter(isPending);
  const [first] = prepared;
  return {
    prepared: prepared.length,
    heuristic: count - prepared.length,
    oldest: first === undefined ? null : { clientId: first.clientId, preparedAt: first.at },
  };
}

/** For a command that would delete these queues or their messages. Returns null unless a prepared branch needs one. */
export function refuseIfPrepared(
  { branches }: Broker,
  queues: readonly (DeclaredQueueView | null)[],
): ApiRefusal | null {
  for (const queue of queues) {
    const branch = queue && branches.using(queue);
    if (queue && branch)
      return refusedResult(
        'LS_XA_QUEUE',
        transactionErrors.LS_XA_QUEUE(JSON.stringify(queue.name), branch.xid),
      );
  }
  return null;
}

function stateRefusal({ branches }: Broker, xid: string): ApiRefusal {
  const branch = branches.get(xid);
  const state = isUnresolved(branch)
    ? BRANCH_STATE_TEXTS[stateOf(branch)]
    : branch?.stage === 'completed'
      ? `${branch.decision === 'commit' ? 'committed' : 'rolled back'} already`
      : 'not known';
  return refusedResult('LS_XA_DECISION', transactionErrors.LS_XA_DECISION(state));
}

const stateOf = (branch: UnresolvedBranch): BranchView['state'] =>
  isPending(branch) ? branch.stage : branch.decision === 'commit' ? 'heuristicCommit' : 'heuristicRollback';

/** Managers put their own name into the global part, often beside a binary counter. */
function textOf(xid: string): string | null {
  const { global } = xidFrom(xid);
  const text = isUtf8(global) ? global.toString() : global.toString('latin1').replace(/[^ -~]+/g, '.');
  return /[\p{L}\d]{4}/u.test(text) ? text.replace(/\p{C}+/gu, '.') : null;
}

function viewOf({ broker, amqp }: ServerContext, branch: UnresolvedBranch): BranchView {
  const { xid, user, clientId, at } = branch;
  const isPrepared = isPending(branch);
  return {
    xid,
    xidText: textOf(xid),
    state: stateOf(branch),
    preparedAt: at,
    user,
    clientId,
    isFromBeforeForce: isPrepared && amqp.xa.isFromBeforeForce(branch),
    sends: isPrepared ? sendsOf(branch) : [],
    receives: (isPrepared ? branch.settles : []).slice(0, LISTED_MAX).flatMap(({ queue, numbers }) => {
      const name = broker.queueAt(queue)?.declared?.name;
      return name === undefined
        ? []
        : { queue: name, messages: numbers.length, numbers: numbers.slice(0, LISTED_MAX) };
    }),
  };
}

function sendsOf({ sends }: PendingBranch): BranchView['sends'] {
  const totals = new Map<string, { messages: number; bytes: number }>();
  for (const { content } of sends) {
    const { messages, bytes } = totals.get(content.address) ?? { messages: 0, bytes: 0 };
    totals.set(content.address, { messages: messages + 1, bytes: bytes + content.payload.length });
  }
  return [...totals]
    .slice(0, LISTED_MAX)
    .map(([address, total]) =>
      address.startsWith(QUEUES)
        ? { kind: 'queue', name: address.slice(QUEUES.length), ...total }
        : { kind: 'topic', name: address, ...total },
    );
}
