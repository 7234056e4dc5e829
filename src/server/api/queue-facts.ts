/** Reports what the queues of forwards and those that clients share have in common. */
import { deadLetterQueueOf, type DeclaredQueueView } from '../../core/broker/index.ts';
import { DROP_ACCOUNTS } from '../../runtime/queues/index.ts';
import type { ServerContext } from '../context.ts';
import { fillOf } from '../queues/queue-flow.ts';
import type { DropAccount } from '../../reports/index.ts';

export type QueueReportDeps = Pick<ServerContext, 'broker' | 'profile' | 'drops'> &
  Partial<Pick<ServerContext, 'resolver'>>;

/** Leaves out the accounts without drops. */
export const dropAccountsOf = ({ drops }: Pick<ServerContext, 'drops'>): DropAccount[] =>
  (['subscription', 'temporary'] as const)
    .map((origin) => ({ name: DROP_ACCOUNTS[origin], origin, drops: drops.of(DROP_ACCOUNTS[origin]) }))
    .filter((account) => account.drops.at !== null);

export const queueFillOf = ({ space }: QueueReportDeps['broker'], found: DeclaredQueueView | null): number =>
  found === null ? 0 : fillOf(found.queue, space.boundsOf(found));

/** Returns a function that takes the name of a declared queue. */
export function queueFactsIn({ broker, drops }: QueueReportDeps) {
  return (name: string) => {
    const found = broker.queues.get(name);
    const isShared = found?.settings.readers === 'clients';
    const burstAt =
      isShared && found.terms?.redelivery === undefined ? broker.queues.bursts.lastAt(found.queue) : null;
    return {
      fill: queueFillOf(broker, found),
      drops: drops.of(name),
      deadLetterDrops: drops.of(deadLetterQueueOf(name)),
      ...(burstAt !== null && broker.queues.get(deadLetterQueueOf(name))?.queue.length ? { burstAt } : {}),
    };
  };
}
