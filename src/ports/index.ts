/** What the runtime needs from outside. There are only interfaces here, one file for each subject. */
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
export { type AsideTarget, type FileContent, type SyncedDirectory, type DirectoryMarker, type SetAsideFile } from '../features/repositories/ports.ts';
export { type Gateway } from './gateway.ts';
export { type Inbox, type TakenFile } from './inbox.ts';
export { JournalError, type CutTail, type Journal } from './journal.ts';
export {
  type ByteStream,
  type Listener,
  type ListenerEvents,
  type StreamEvents,
  type StreamRoute,
  type Transport,
} from './listener.ts';
export {
  type ForwardCredentials,
  type DestinationPosition,
  type BatchDestination,
  type Forwarding,
  type OutboundMessage,
  type PutResult,
  type ConnectionTestResult,
  type ForwardTarget,
} from '../features/forwards/ports.ts';
export { type SendResult, type Notifier, type AlertMessage } from '../features/alerts/ports.ts';
export { type PasswordHashing } from './password-hashing.ts';
export { type RpcResult, type RpcHandler, type Bytes, type PeerRpc } from './peer-rpc.ts';
export { type InterfaceAddress, type ProgramSpec, type ProgramEvents, type Programs } from '../features/services/ports.ts';
export { type ServiceRegistry } from './registry.ts';
export { type OpenFiles, type DiskSpace } from './resources.ts';
export { type StateChange, type Snapshot, type StateStore } from './state-store.ts';
export { type StoreIdentity, type JournalOrigin, type Store, type StoreRoot } from './store.ts';
