/** Lists the parts of a running server that operators' orders use. */
import type { Clock, Log } from '../base/index.ts';
import type { Certificates } from '../io/net/index.ts';
import type { Profile } from '../profile/index.ts';
import type { ForwardAdmin } from '../runtime/forwards/index.ts';
import type { ReplicatedMetadata } from '../runtime/notes/index.ts';
import type { Repositories } from '../runtime/repositories/index.ts';
import type { ServerCore } from '../runtime/server/index.ts';
import type { AlertCoordinator } from '../runtime/triggers/index.ts';
import type { ClientWaits } from './clients/client-waits.ts';
import type { UserRemoval } from './clients/user-removal.ts';
import type { OpenDoctor } from './doctor/index.ts';
import type { MetadataUpdates } from './note-changes.ts';
import type { AccessBatches } from './operators/access-batches.ts';
import type { OperatorAccounts } from './operators/operator-desk.ts';
import type { ProfileCall, ProfileThread } from './settings/profile-thread.ts';
import type { ServerServices } from './services/services.ts';
import type { EventRecorder } from './watch/chronicle.ts';
import type { StatusCollector } from './watch/own-standing.ts';
import type { PairEvents } from './watch/pair-events.ts';
import type { DropMonitor } from './watch/drop-watch.ts';
import type { ClientQueueMonitor } from './watch/queue-watch.ts';
import type { TakeoverTimer } from './watch/takeover-watch.ts';
import type { Trends } from './watch/trends.ts';
import type { PairStatusFeed } from './web/pair-watch.ts';
import type { WebSessions } from './web/passes.ts';

export type ServerContext = Pick<
  ServerCore,
  'broker' | 'replication' | 'connections' | 'declarations' | 'drops' | 'pair'
> &
  Readonly<{
    profile: Profile;
    /** The file from which it was read, with changes for the next start. */
    profileFile: Pick<ProfileThread, ProfileCall>;
    status: StatusCollector;
    takeovers: TakeoverTimer;
    events: PairEvents;
    trends: Trends;
    metadata: ReplicatedMetadata;
    changes: MetadataUpdates;
    recorder: EventRecorder;
    queueMonitor: Pick<ClientQueueMonitor, 'longest'>;
    dropMonitor: Pick<DropMonitor, 'dropped' | 'flush'>;
    services: ServerServices;
    forwards: ForwardAdmin;
    repositories: Repositories;
    triggers: AlertCoordinator;
    operators: OperatorAccounts;
    webSessions: WebSessions;
    statusFeed: PairStatusFeed;
    clientWaits: Pick<ClientWaits, 'ofEach' | 'summary'>;
    userRemoval: UserRemoval;
    batches: AccessBatches;
    doctor: OpenDoctor;
    /** Empty if no listener uses TLS. */
    certificates: readonly Certificates[];
    /**
     * True if a service manager or `scripts/server.sh --daemon` starts this server again when it exits for a restart.
     */
    isStartedAgain: boolean;
    /** Stops this server cleanly. `again`: it exits so that it is started again. */
    stop: (why: string, again: boolean) => Promise<void>;
    clock: Clock;
    log: Log;
  }>;
