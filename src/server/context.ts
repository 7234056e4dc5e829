/** Lists the parts of a running server that operators' orders use. */
import type { Clock, Log } from '../base/index.ts';
import type { PairLogFile } from '../io/events/index.ts';
import type { Certificates } from '../io/net/index.ts';
import type { LineProbe } from '../ports/index.ts';
import type { Profile, RunningProfile } from '../profile/index.ts';
import type { ForwardAdmin } from '../features/forwards/runtime/index.ts';
import type { ReplicatedMetadata } from '../runtime/metadata/index.ts';
import type { Repositories } from '../features/repositories/runtime/index.ts';
import type { ServerCore } from '../runtime/server/index.ts';
import type { AlertCoordinator } from '../features/alerts/runtime/index.ts';
import type { MemoryReport, DirectoryStatus } from '../reports/index.ts';
import type { AwayTimes } from './clients/away-times.ts';
import type { ClientWaits } from './clients/client-waits.ts';
import type { UserRemoval } from './clients/user-removal.ts';
import type { OpenDoctor } from './doctor/index.ts';
import type { ArchiveRegistry } from './monitoring/archive-registry.ts';
import type { ProblemMonitor } from './monitoring/problem-monitor.ts';
import type { CaKey } from './replacement/ca-key.ts';
import type { Machines } from './replacement/machines.ts';
import type { Retirement } from './retirement/retirement.ts';
import type { MetadataUpdates } from './metadata-updates.ts';
import type { AccessBatches } from './operators/access-batches.ts';
import type { DirectoryOperators } from './operators/directory-operators.ts';
import type { OperatorAccounts } from './operators/operator-accounts.ts';
import type { CheckGuard } from '../runtime/monitor/index.ts';
import type { LimitMonitor } from './monitoring/limit-monitor.ts';
import type { ReadinessMonitor } from './readiness/index.ts';
import type { OpenSettings } from './settings/open-settings.ts';
import type { ProfileCall, ProfileThread } from './settings/profile-thread.ts';
import type { ServerServices } from '../features/services/server/index.ts';
import type { EventRecorder } from './monitoring/event-recorder.ts';
import type { EventReplication } from './monitoring/event-replication.ts';
import type { StatusCollector } from './monitoring/status-collector.ts';
import type { PairEvents } from './monitoring/pair-events.ts';
import type { DropMonitor } from './monitoring/drop-monitor.ts';
import type { ClientQueueMonitor } from './monitoring/client-queue-monitor.ts';
import type { DirectoryAccess } from '../runtime/access/index.ts';
import type { SalvageMonitor } from './monitoring/salvage-monitor.ts';
import type { TakeoverTimer } from './monitoring/takeover-timer.ts';
import type { Trends } from './monitoring/trends.ts';
import type { WorstQueues } from './monitoring/worst-queues.ts';
import type { QueueMeter } from './queues/queue-meter.ts';
import type { PairStatusFeed } from './web/pair-status-feed.ts';
import type { WebSessions } from './web/web-sessions.ts';

export type ServerContext = Pick<
  ServerCore,
  | 'broker'
  | 'replication'
  | 'connections'
  | 'amqp'
  | 'access'
  | 'destinations'
  | 'declarations'
  | 'quarantine'
  | 'resolver'
  | 'settingsSweep'
  | 'backlogs'
  | 'drops'
  | 'admission'
  | 'publisher'
  | 'watches'
  | 'queueMessages'
  | 'pair'
> &
  Readonly<{
    /** The same as `running.current`. */
    profile: Profile;
    running: RunningProfile;
    /** The file from which it was read, with changes that are not applied yet. */
    profileFile: Pick<ProfileThread, ProfileCall>;
    settings: OpenSettings;
    status: StatusCollector;
    takeovers: TakeoverTimer;
    events: PairEvents;
    pairLog: Pick<PairLogFile, 'read'>;
    eventReplication: Pick<EventReplication, 'recorded' | 'flush'>;
    trends: Trends;
    archives: ArchiveRegistry;
    retirement: Retirement;
    metadata: ReplicatedMetadata;
    changes: MetadataUpdates;
    recorder: EventRecorder;
    queueMonitor: Pick<ClientQueueMonitor, 'longest' | 'report'>;
    queueMeter: QueueMeter;
    worstQueues: Pick<WorstQueues, 'current'>;
    dropMonitor: Pick<DropMonitor, 'dropped' | 'flush'>;
    directoryOperators: DirectoryOperators;
    directory: DirectoryAccess & Readonly<{ status: DirectoryStatus | null }>;
    salvage: Pick<SalvageMonitor, 'pending' | 'decide' | 'lossesChanged'>;
    repair: ServerCore['repair'];
    services: ServerServices;
    forwards: ForwardAdmin;
    repositories: Repositories;
    triggers: AlertCoordinator;
    operators: OperatorAccounts;
    webSessions: WebSessions;
    problems: Pick<ProblemMonitor, 'current' | 'since'>;
    statusFeed: PairStatusFeed;
    clientWaits: Pick<ClientWaits, 'ofEach' | 'summary'>;
    awayTimes: Pick<AwayTimes, 'isUnknown'>;
    userRemoval: UserRemoval;
    batches: AccessBatches;
    doctor: OpenDoctor;
    caKey: CaKey;
    machines: Machines;
    /** Ends the connection to the other server, if there is one. */
    dropPeer: (why: string) => void;
    openLineProbe: () => LineProbe;
    /** Empty if no listener uses TLS. */
    certificates: readonly Certificates[];
    guard: Pick<CheckGuard, 'failures' | 'run'>;
    limits: Pick<LimitMonitor, 'reports'>;
    readiness: Pick<ReadinessMonitor, 'unready' | 'whyUnready' | 'changedCertificate'>;
    memory: () => MemoryReport;
    /**
     * True if a service manager or `scripts/server.sh --daemon` starts this server again when it exits for a restart.
     */
    isStartedAgain: boolean;
    /** Returns null if the program could start again. */
    whyProgramFails: (isChecked: boolean) => Promise<string | null>;
    /** Stops this server cleanly. `again`: it exits so that it is started again. */
    stop: (why: string, again: boolean) => Promise<void>;
    clock: Clock;
    log: Log;
  }>;
