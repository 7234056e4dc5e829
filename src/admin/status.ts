/** Defines the status that a server reports. */
import type { MemoryUse, MemoryReport } from '../base/index.ts';
import { serves } from '../core/pair/index.ts';
import type {
  ChangedFile,
  FailedCheck,
  DropAccount,
  ForwardReport,
  BacklogReport,
  SessionQueuesReport,
  UpgradeReport,
  BranchReport,
  LimitReport,
  MoreQueues,
  ProfileReport,
  QueueReport,
  ReportedStatus,
  SalvageReport,
  Unready,
  WaitingProducer,
  IntegrityReport,
} from '../core/verdict/index.ts';
import type { FloatingAddressStatus, ServiceView } from '../features/services/runtime/index.ts';
import type { RepositorySummary } from './repository-summary.ts';

/** The URLs of one listener, for devices. */
export type ListenerAddresses = Readonly<{
  name: string;
  port: number;
  /** Null if it accepts clients at every address of its machine. */
  own: string | null;
  /** On the other server; null if the profile does not name it. */
  other: string | null;
  floating: readonly string[];
}>;

export type ServerStatus = ReportedStatus &
  Readonly<{
    clients: number;
    queuedMessages: number;
    version: string;
    pid: number;
    /** The name of its machine. */
    host: string;
    /** True if the server is restarted automatically after a crash. */
    isStartedAgain: boolean;
    /** Why a stop of this server would end the service. Absent if it would not. */
    costOfStop?: string;
    store: Readonly<{ path: string; storeId: string }>;
    /** The disk of the store, in bytes. Absent if the system does not report it. */
    disk?: Readonly<{ free: number; size: number }>;
    /**
     * How this server took over from the other one: when it started to accept clients, how long no server was
     * active before that, and how many clients there were then (null if not known). Absent if it is not active or
     * has not taken over.
     */
    lastTakeover?: Readonly<{ at: number; unservedMs: number; clientsBefore: number | null }>;
    listeners: readonly ListenerAddresses[];
    /** When this server recorded its last event. Absent before the first. */
    lastEventAt?: number;
    /**
     * What this server waits for outside of its store: a path, or a name that is looked up. `since`: wall-clock
     * milliseconds. Absent while all respond.
     */
    notResponding?: readonly Readonly<{ what: string; since: number }>[];
    /** Absent if the profile has none. */
    services?: readonly ServiceView[];
    addresses?: readonly FloatingAddressStatus[];
    /** Absent if there are none. */
    forwards?: readonly ForwardReport[];
    queues?: readonly QueueReport[];
    /** Present if `queues` has only the worst. */
    moreQueues?: MoreQueues;
    dropAccounts?: readonly DropAccount[];
    backlogs?: readonly BacklogReport[];
    moreBacklogs?: number;
    sessionQueues?: SessionQueuesReport;
    /** Absent once the pair has the current format. */
    upgrade?: UpgradeReport;
    /** Missing messages about which an operator must decide. Absent if there are none. */
    salvage?: readonly SalvageReport[];
    integrity: IntegrityReport;
    /** When each open problem started, by its subject. */
    problemsSince: Readonly<Record<string, number>>;
    /** Some of the clients that are not read, because too many of their messages wait. */
    blockedClients?: readonly Readonly<{ clientId: string; why: string }>[];
    /** Some of the MQTT 3 clients that were recently disconnected for a message that the rules still deny. */
    deniedPublishers?: readonly Readonly<{ clientId: string; user: string | null; topic: string }>[];
    memory: MemoryReport;
    /** The limits of the pair that are nearly reached. Only on the active server. */
    limits?: readonly LimitReport[];
    xaBranches?: BranchReport;
    /** Absent while clients hold little memory. */
    clientMemory?: MemoryUse;
    /** Some of the producers that have been waiting for space in a queue. */
    waitingProducers?: readonly WaitingProducer[];
    /** Why the service registry has not been usable for some time. */
    registryFailure?: string;
    /** The triggers with an alert that this server could not send yet. */
    unsentAlerts?: readonly Readonly<{ trigger: string; why: string }>[];
    /** The certificate for clients that expires first. Absent without TLS. */
    certificate?: Readonly<{ file: string; until: number }>;
    changedCertificate?: ChangedFile;
    failedChecks?: readonly FailedCheck[];
    /** What would fail after a takeover. Only on the standby. */
    unready?: readonly Unready[];
    /** Absent without a directory. */
    ldap?: Readonly<{ state: 'up' | 'degraded' | 'down'; why: string; isLate?: boolean }>;
    /** Absent if the file, this server and the other one agree. */
    profile?: ProfileReport;
    /** The time (ms) by which forwards and queues are dated. Absent without them. */
    pairTime?: number;
    /** Absent if the profile has none. */
    repositories?: readonly RepositorySummary[];
  }>;

/** Says how the server's store is damaged; undefined if no damage is known. */
export const damageOf = (status: ServerStatus | null): string | undefined =>
  status?.looks.find(({ need, isMet }) => need === 'integrity' && isMet === false)?.why;

/** Returns true if this server is active. */
export const isServing = (status: ServerStatus): boolean => serves(status.state);
