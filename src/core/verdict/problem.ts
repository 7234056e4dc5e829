/**
 * Defines a problem twice: as the fact that a status shows, and as the entry of the list that is derived from the facts
 * about one subject. Source: docs/operate/status.md.
 */
import type {
  PROBLEM_AREAS,
  PROBLEM_SEVERITIES,
  ProblemCause,
  ServerName,
  MemoryAlarmReport,
  MemoryLimit,
  MemoryUse,
  StateMemoryReport,
} from '../../base/index.ts';
import type { ReplicationReport, UnmetNeed } from '../pair/index.ts';
import type { BranchFact } from './branch-report.ts';
import type { ForwardCause, ForwardReport } from './forward-report.ts';
import type { LimitFact } from './limit-problem.ts';
import type { ProfileFact } from './profile-report.ts';
import type { DropAccount, QueueCause, QueueReport } from './queue-report.ts';
import type { LossFact } from './salvage-report.ts';
import type { BacklogFact } from './backlog-report.ts';
import type { SessionQueueFact } from './session-queues.ts';
import type { UpgradeFact } from './upgrade-report.ts';

export const PAIR_SUBJECT = 'The pair';

type Fact<Cause extends ProblemCause, Fields> = Readonly<{ cause: Cause } & Fields>;

export type CertificateReport = Readonly<{ file: string; until: number }>;

export type Subject = Readonly<{ area: 'forward' | 'trigger' | 'service'; name: string }>;

/** Something that would fail on the standby after a takeover. */
export type Unready = Subject & Readonly<{ why: string }>;

/** A file that differs from what the server has loaded. `why` follows its name. */
export type ChangedFile = Readonly<{ file: string; why: string }>;

/** A regular check that has thrown. `name`: what it checks. */
export type FailedCheck = Readonly<{ name: string; why: string }>;

/** A producer whose message has waited for space for some time. `queue`: null if it sends to a topic. */
export type WaitingProducer = Readonly<{
  clientId: string;
  address: string;
  queue: string | null;
  since: number;
}>;

/** About the pair as a whole. `isExplained`: the verdict gives this reason too. */
export type PairFact =
  | Fact<
      'down' | 'noAnswer' | 'alone' | 'atRisk' | 'catchingUp',
      { why: string; todo: string; since: number }
    >
  | Fact<
      'diskFull' | 'unreachable' | 'notCommitting' | 'unmetNeed',
      UnmetNeed & { of: ServerName; isExplained: boolean }
    >;

/** About messages that don't move, or are dropped. `now` and `since` of a forward are pair times. */
export type MessageFact =
  | Fact<QueueCause, { queue: QueueReport }>
  | Fact<'producerWaits', { first: WaitingProducer; count: number }>
  | Fact<'droppedUnnamed', { account: DropAccount }>
  | Fact<'clientMemory', { use: MemoryUse }>
  | Fact<'publishDenied', { clientId: string; user: string | null; topic: string; count: number }>
  | Fact<'clientsNotRead', { clientId: string; why: string; count: number }>
  | Fact<ForwardCause, { forward: ForwardReport; now: number }>;

/** `limitedBy`: the server with less memory. */
export type MemoryFact = Fact<
  'memoryFull' | 'memoryScarce',
  { state: StateMemoryReport; limitedBy: ServerName }
>;

export type MemoryAlarmFact = Fact<
  'memoryAlarm' | 'memoryDisconnects',
  { alarm: MemoryAlarmReport; limit: MemoryLimit }
>;

/** Only `server` knows of these. */
export type ServerFact = Readonly<{ server: ServerName }> &
  (
    | Fact<'rivalPeer', { addresses: readonly string[] }>
    | Fact<'ldapDown' | 'ldapLate' | 'ldapDegraded' | 'registryDown', { why: string }>
    | Fact<'slowLine', { replication: ReplicationReport }>
    | Fact<'slowDisk', { writeMs: number }>
    | Fact<'frequentRepairs', { repairs: readonly number[]; now: number }>
    | Fact<'certificateExpired' | 'certificateExpires', CertificateReport>
    | Fact<'certificateChanged', ChangedFile>
    | Fact<'serviceStuck' | 'serviceFailed', { name: string; why: string; since?: number | undefined }>
    | Fact<
        | 'folderBlocked'
        | 'addressMissing'
        | 'addressFailed'
        | 'addressUnannounced'
        | 'repositoryStopped'
        | 'forwardUnreachable'
        | 'serviceUnready'
        | 'triggerUnready'
        | 'alertUnsent'
        | 'checkFailed',
        { name: string; why: string }
      >
  );

export type ProblemFact =
  | PairFact
  | MessageFact
  | ServerFact
  | LossFact
  | ProfileFact
  | MemoryFact
  | MemoryAlarmFact
  | LimitFact
  | BranchFact
  | SessionQueueFact
  | BacklogFact
  | UpgradeFact
  | Fact<'serviceNowhere', { name: string; why: string; since: number }>
  | Fact<'listenerMissing', { standby: ServerName; listener: string }>;

/** A fact in words. `text` and `todo` need not be sentences yet. */
export type Wording = Readonly<{
  subject: string;
  name?: string;
  text: string;
  todo: string;
  command?: string;
  /** What follows the text of another cause of the same subject. Default: `text`. */
  addition?: string;
  /** Subject and text in one line, for the advice. Default: `text`. */
  detail?: string;
  /** How it holds up the messages of all queues, as a sentence. */
  flow?: string;
  since?: number | undefined;
}>;

export type Problem = Readonly<{
  /** Unique in the list, for example `Queue orders`. */
  subject: string;
  area: (typeof PROBLEM_AREAS)[number];
  /** Of the queue, forward, service, address or repository; otherwise empty. */
  name: string;
  /** Null unless only this server knows of the problem. */
  server: ServerName | null;
  /** The main one first: see `parseCause`. */
  causes: readonly string[];
  severity: (typeof PROBLEM_SEVERITIES)[number];
  since: number;
  text: string;
  todo: string;
  /** The command that shows more or takes the next step. Empty if `todo` names it. */
  command: string;
  holdsMessages: boolean;
}>;

/** An entry of the level `info`. */
export type Info = Pick<Problem, 'subject' | 'area' | 'causes' | 'text' | 'todo' | 'command'>;
