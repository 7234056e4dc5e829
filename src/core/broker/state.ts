/** The parts of the state, which are created together at each load. */
import { AccessState } from '../access/index.ts';
import { Ledger } from './checkpoint/ledger.ts';
import type { PagingSizes } from './checkpoint/paging.ts';
import type { StateReader } from './checkpoint/state-reader.ts';
import { Groups, type Subscriber } from './groups/groups.ts';
import type { Subscription } from './operations/subscription.ts';
import { PairTime } from './pair-time.ts';
import { DropCounter } from './queues/drops.ts';
import { LocalQueues } from './queues/local-queues.ts';
import { Ready } from './queues/ready.ts';
import { Retained } from './retained/retained.ts';
import { Router } from './router.ts';
import { DurableSessions } from './sessions/durable-sessions.ts';
import { Wills } from './sessions/wills.ts';
import { FilterTree } from './topics/filter-tree.ts';

export type State = Readonly<{
  ledger: Ledger;
  sessions: DurableSessions;
  retained: Retained;
  wills: Wills;
  time: PairTime;
  access: AccessState;
  ready: Ready;
  locals: LocalQueues;
  drops: DropCounter;
  groups: Groups;
  router: Router;
}>;

/** Memory limits for queues. `localBytesMax`: for all queues that are only in memory. */
export type MemorySizes = Readonly<{ paging: PagingSizes; localBytesMax: number }>;

/** Creates an empty state. Stored data is read back from `reader`. */
export function emptyState(reader: StateReader, { paging, localBytesMax }: MemorySizes): State {
  const ledger = new Ledger(reader, paging);
  const ready = new Ready();
  // One tree of filters finds all recipients, sessions as well as groups.
  const tree = new FilterTree<Subscriber, Subscription | null>();
  const locals = new LocalQueues(localBytesMax);
  const drops = new DropCounter();
  const groups = new Groups({ ledger, ready, tree, locals, drops });
  return {
    ledger,
    sessions: new DurableSessions(ledger),
    retained: new Retained(ledger),
    wills: new Wills(ledger),
    time: new PairTime(ledger),
    access: new AccessState(ledger),
    ready,
    locals,
    drops,
    groups,
    router: new Router({ tree, groups, ready, locals, drops }),
  };
}
