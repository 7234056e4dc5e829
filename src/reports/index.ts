/**
 * The schemas of what a server reports. Each report is declared here once: the API's reference and the types come from it.
 * The core imports only the types.
 */
export {
  archiveCheckSchema,
  archiveGapSchema,
  archiveReportSchema,
  journalOfferSchema,
  type ArchiveReport,
  type ArchiveStatus,
  type JournalOffer,
  retirementOfferSchema,
  type RetirementOffer,
  retirementOrderSchema,
  type RetirementOrder,
} from './archive.ts';
export {
  type Finding,
  type Pauses,
  doctorSchema,
  type DoctorReport,
  type ServerFinding,
  type FailoverEstimate,
  powerCutWait,
  type ClientWait,
  waitSummary,
  type WaitSummary,
} from './doctor.ts';
export { forwardSchema, type ForwardReport } from './forwards.ts';
export {
  type MemoryLimit,
  type StateMemoryReport,
  type MemoryAlarmReport,
  type MemoryReport,
  type MemoryUse,
} from './memory.ts';
export { messageFacts, messagePreview, payloadCutText } from './message-facts.ts';
export { messageSchema, type MessageView, type JmsView } from './messages.ts';
export {
  quarantineSchema,
  type QuarantineReport,
  type SyncReport,
  type ReplicationReport,
  type ReportedStatus,
} from './pair.ts';
export {
  type Problem,
  openProblemsSchema,
  type OpenProblems,
  type Info,
  pairSchema,
  type PairReport,
  type PairOverview,
  type PairVerdict,
  type PairCondition,
} from './problems.ts';
export {
  type DropReport,
  type DropAccount,
  queueCounts,
  type QueueCounts,
  type QueueStall,
  type QueueFlow,
  declaredQueueSchema,
  type QueueReport,
  sessionFlowSchema,
  type MoreQueues,
  type BacklogReport,
  type SessionQueue,
  type SessionQueuesReport,
} from './queues.ts';
export { listOf, serverNameSchema, timestamp } from './schema.ts';
export {
  serviceSchema,
  type ServiceView,
  type FloatingAddressStatus,
  repositorySummarySchema,
  repositorySchema,
  type RepositoryView,
} from './services.ts';
export {
  WAITING_PRODUCERS_MAX,
  statusSchema,
  type ServerStatus,
  type ListenerAddresses,
  type ChangedFile,
  type FailedCheck,
  type Unready,
  type Subject,
  type DirectoryStatus,
  type DeniedPublisher,
  type WaitingProducer,
  type BranchReport,
  type LimitReport,
  type ProfileReport,
} from './status.ts';
export {
  type DamageLoss,
  lossesSchema,
  type IntegrityReport,
  salvageReportSchema,
  type SalvageReport,
  type UpgradeReport,
} from './store.ts';
export { triggerSchema, type TriggerStatus, type AlertResult, type Mute } from './triggers.ts';
export {
  argumentsSchema,
  bindingSchema,
  declarationsSchema,
  exchangeSchema,
  queueDeclarationSchema,
  type DeclarationLists,
} from './exchanges.ts';
