/** What the runtime needs from outside. Apart from `withTimeout`, these are interfaces, one file for each subject. */
export {
  type Arbiter,
  type ArbiterEvents,
  type LockOutcome,
  type ReadOutcome,
  type WriteOutcome,
  type WriteRequest,
} from './arbiter.ts';
export { type ClientNetwork, type LinkStatus } from './client-network.ts';
export { type Channel, type ChannelEvents } from './channel.ts';
export {
  type Directory,
  type DirectoryAnswer,
  type DirectoryEntry,
  type DirectoryFailure,
  type DirectoryServerCheck,
  type DirectoryStep,
} from './directory.ts';
export { type Gateway } from './gateway.ts';
export { JournalError, type CutTail, type Journal, type TrimMode } from './journal.ts';
export {
  type ByteStream,
  type Listener,
  type ListenerEvents,
  type StreamEvents,
  type StreamRoute,
  type Transport,
} from './listener.ts';
export { type PasswordHashing } from './password-hashing.ts';
export { PROBE_BYTES_MAX, type LineProbe } from './line-probe.ts';
export { type RpcResult, type RpcHandler, type Bytes, type PeerRpc } from './peer-rpc.ts';
export { type OpenFiles, type DiskSpace } from './resources.ts';
export { type StateChange, type Snapshot, type StateStore } from './state-store.ts';
export { type StoreIdentity, type JournalOrigin, type Store, type StoreRoot } from './store.ts';
export { withTimeout } from './with-timeout.ts';
export { waitForResources } from './late-resources.ts';
export { UNCHECKED, type CheckStep, type FailedEntry, type IntegrityRecord } from './integrity.ts';
export { RepeatedTask } from './repeated-task.ts';
