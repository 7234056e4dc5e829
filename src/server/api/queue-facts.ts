/** Reports what the queues of forwards and those that clients share have in common. */
import * as z from 'zod';
import { timestamp } from '../../admin/index.ts';
import { deadLetterQueueOf } from '../../core/broker/index.ts';
import type { DropAccount } from '../../core/verdict/index.ts';
import { DROP_ACCOUNTS } from '../../runtime/queues/index.ts';
import type { ServerContext } from '../context.ts';
import { fillOf } from '../queues/queue-flow.ts';

export type QueueReportDeps = Pick<ServerContext, 'broker' | 'profile' | 'drops'> &
  Partial<Pick<ServerContext, 'resolver'>>;

const dropTotal = z.object({
  full: z.number().describe('The queue had reached its limit.'),
  tooLarge: z.number().describe('The message alone was larger than that limit.'),
  expired: z.number().describe('The expiry that the publisher set had passed.'),
  age: z.number().describe('The message was older than `limits.ageMax` of its forward.'),
  disk: z.number().describe('The disk of a server was nearly full.'),
  purged: z.number().describe('An operator has deleted it.'),
  abandoned: z.number().optional().describe('Only in `dropAccounts`: the client did not come back in time.'),
  deleted: z
    .number()
    .optional()
    .describe('Only in `dropAccounts`: a client or an operator deleted or replaced its queue.'),
  selectors: z
    .number()
    .optional()
    .describe('Only for subscriptions: their selectors would have taken too long.'),
  at: timestamp.nullable().describe('When the last one was dropped, other than by an operator.'),
});

export const fillSchema = z
  .number()
  .describe('How full the queue is, from 0 to 1, measured against the nearer limit.');

export const queueFacts = {
  drops: dropTotal.optional().describe('Messages dropped since the queue was created, by reason.'),
  deadLetterDrops: dropTotal.optional().describe('The same for its dead letters.'),
};

export const dropAccountSchema = z.object({
  name: z.string().describe('Its name in events and metrics.'),
  origin: z.enum(['subscription', 'temporary']),
  drops: dropTotal,
});

/** Leaves out the accounts without drops. */
export const dropAccountsOf = ({ drops }: Pick<ServerContext, 'drops'>): DropAccount[] =>
  (['subscription', 'temporary'] as const)
    .map((origin) => ({ name: DROP_ACCOUNTS[origin], origin, drops: drops.of(DROP_ACCOUNTS[origin]) }))
    .filter((account) => account.drops.at !== null);

/** Returns a function that takes the name of a declared queue. */
export function queueFactsIn({ broker, drops }: QueueReportDeps) {
  return (name: string) => {
    const found = broker.queues.get(name);
    const isShared = found?.settings.readers === 'clients';
    const burstAt =
      isShared && found.terms?.redelivery === undefined ? broker.queues.bursts.lastAt(found.queue) : null;
    return {
      fill: found === null ? 0 : fillOf(found.queue, broker.space.boundsOf(found)),
      drops: drops.of(name),
      deadLetterDrops: drops.of(deadLetterQueueOf(name)),
      ...(burstAt !== null && broker.queues.get(deadLetterQueueOf(name))?.queue.length ? { burstAt } : {}),
    };
  };
}
