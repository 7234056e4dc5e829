/** The parts of the state, which are created together at each load. */
import { AccessState } from '../access/index.ts';
import { CheckpointTracker } from './checkpoint/checkpoint-tracker.ts';
import type { PagingSizes } from './checkpoint/paging.ts';
import type { StateReader } from './checkpoint/state-reader.ts';
import { DuplicateIds } from './duplicate-ids.ts';
import { Exchanges } from './exchanges/exchanges.ts';
import { QueueRegistry, type Subscriber } from './groups/queue-registry.ts';
import type { GeneratedHeaders } from './operations/generated-headers.ts';
import type { Subscription } from './operations/subscription.ts';
import { PairTime } from './pair-time.ts';
import { ClientDrops } from './queues/client-drops.ts';
import { DropCounter } from './queues/drops.ts';
import { LocalQueues } from './queues/local-queues.ts';
import { ReadyMembers } from './queues/ready-members.ts';
import { RetainedStore } from './retained/retained-store.ts';
import { Router } from './router.ts';
import { DurableSessions } from './sessions/durable-sessions.ts';
import { Wills } from './sessions/wills.ts';
import { FilterTree } from './topics/filter-tree.ts';
import { Branches } from './xa/branches.ts';

export type State = Readonly<{
  checkpoints: CheckpointTracker;
  sessions: DurableSessions;
  retained: RetainedStore;
  wills: Wills;
  time: PairTime;
  duplicateIds: DuplicateIds;
  branches: Branches;
  access: AccessState;
  ready: ReadyMembers;
  locals: LocalQueues;
  drops: DropCounter;
  clientDrops: ClientDrops;
  registry: QueueRegistry;
  exchanges: Exchanges;
  router: Router;
}>;

/** Memory limits for queues. `localBytesMax`: for all queues that are only in memory. */
export type MemorySizes = Readonly<{ paging: PagingSizes; localBytesMax: number }>;

/** Creates an empty state. Stored data is read back from `reader`. */
export function emptyState(
  reader: StateReader,
  { paging, localBytesMax }: MemorySizes,
  headers: GeneratedHeaders,
  onWork: () => void,
): State {
  const checkpoints = new CheckpointTracker(reader, paging);
  const ready = new ReadyMembers(onWork);
  // One tree of filters finds all recipients, sessions as well as groups.
  const tree = new FilterTree<Subscriber, Subscription | null>();
  const clientDrops = new ClientDrops();
  const locals = new LocalQueues(localBytesMax);
  const drops = new DropCounter();
  const registry = new QueueRegistry({ checkpoints, ready, tree, locals, drops, clientDrops });
  registry.dispatch.idIndexes.headers = headers;
  registry.dispatch.idIndexes.bytesMax = paging.idIndexBytes ?? registry.dispatch.idIndexes.bytesMax;
  const exchanges = new Exchanges(checkpoints, (name) => registry.queue(name) !== null);
  return {
    checkpoints,
    sessions: new DurableSessions(checkpoints),
    retained: new RetainedStore(checkpoints),
    wills: new Wills(checkpoints),
    time: new PairTime(checkpoints),
    duplicateIds: new DuplicateIds(checkpoints),
    branches: new Branches(checkpoints),
    access: new AccessState(checkpoints),
    ready,
    locals,
    drops,
    clientDrops,
    registry,
    exchanges,
    router: new Router({
      tree,
      exchanges,
      registry,
      ready,
      locals,
      drops,
      clientDrops,
      stateBytes: checkpoints.stateBytes,
    }),
  };
}
