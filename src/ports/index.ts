/** What the runtime needs from outside. There are only interfaces here, one file for each subject. */
export {
  type Arbiter,
  type ArbiterEvents,
  type LockOutcome,
  type ReadOutcome,
  type WriteOutcome,
  type WriteRequest,
} from './arbiter.ts';
export { type ClientNetwork, type Link } from './client-network.ts';
export { type Channel, type ChannelEvents } from './channel.ts';
export { type Aside, type Content, type Folder, type Mark, type SetAside } from './folder.ts';
export { type Gateway } from './gateway.ts';
export { type Inbox, type TakenFile } from './inbox.ts';
export { JournalFailure, type CutTail, type Journal } from './journal.ts';
export {
  type ByteStream,
  type Listener,
  type ListenerEvents,
  type StreamEvents,
  type StreamRoute,
  type Transport,
} from './listener.ts';
export {
  type Credentials,
  type FarPosition,
  type FarSide,
  type Forwarding,
  type Outbound,
  type PutResult,
  type TestResult,
  type Target,
} from './forwarding.ts';
export { type Delivery, type Messenger, type Outgoing } from './messenger.ts';
export { type PasswordHashing } from './password-hashing.ts';
export { type Answer, type Answerer, type Bytes, type PeerQuestions } from './peer-questions.ts';
export { type HeldAddress, type Program, type ProgramEvents, type Programs } from './programs.ts';
export { type Registry } from './registry.ts';
export { type OpenFiles, type Room } from './resources.ts';
export { type Change, type Snapshot, type StateStore } from './state-store.ts';
export { type Identity, type JournalOrigin, type Store, type StoreRoot } from './store.ts';
