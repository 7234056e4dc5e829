/**
 * The sessions that both servers keep. Only committed operations create, fill, settle and end them, and
 * checkpoints store them. `durable-queue.ts` describes how their queues are stored.
 */
import { HANDSHAKE_BYTES, sessionBytes } from '../checkpoint/state-bytes.ts';
import { required } from '../../../base/index.ts';
import { stateKey, queueValue } from '../checkpoint/keys.ts';
import type { CheckpointTracker } from '../checkpoint/checkpoint-tracker.ts';
import { type DeclaredQueue, readerClientId } from '../operations/declared-queue.ts';
import type { OpId } from '../operations/message.ts';
import { NEVER_EXPIRES } from '../operations/op.ts';
import { UnreadableMessage } from '../queues/damaged-messages.ts';
import { DurableQueue } from '../queues/durable-queue.ts';
import type { Qos2State } from './qos2-state.ts';
import { SessionOrder } from './session-order.ts';
import { Session } from './session.ts';
import { qos2Value, type SessionSettings, sessionValue, type StoredSession } from './stored-session.ts';

export class DurableSessions {
  readonly #byClient = new Map<string, Session>();
  readonly #order = new SessionOrder();
  /** Sessions with changes for the next checkpoint. */
  readonly #dirty = new Set<Session>();
  readonly #checkpoints: CheckpointTracker;
  #detachedCount = 0;
  #declaredCount = 0;

  constructor(checkpoints: CheckpointTracker) {
    this.#checkpoints = checkpoints;
  }

  /** Number of clients' sessions. */
  get count(): number {
    return this.#byClient.size - this.#declaredCount;
  }

  /** Number of sessions whose clients are disconnected. */
  get detachedCount(): number {
    return this.#detachedCount;
  }

  get(clientId: string): Session | null {
    return this.#byClient.get(clientId) ?? null;
  }

  all(): Iterable<Session> {
    return this.#byClient.values();
  }

  /** The sessions that began after `opId`, in order. */
  after(opId: OpId): Iterable<Session> {
    return this.#order.after(opId);
  }

  begin(settings: SessionSettings, opId: OpId): Session {
    const session = this.#put(settings, opId, new DurableQueue(opId, this.#checkpoints));
    this.markChanged(session);
    return session;
  }

  /** Starts the session from which the active server reads a declared queue. */
  beginReader(declared: DeclaredQueue, opId: OpId): Session {
    const session = this.begin(readerSettings(declared), opId);
    this.#declare(session, declared);
    return session;
  }

  restoreReader(declared: DeclaredQueue, queue: DurableQueue): Session {
    const session = this.restore({ ...readerSettings(declared), subscriptions: [], replays: [] }, queue);
    this.#declare(session, declared);
    return session;
  }

  restore(stored: StoredSession, queue: DurableQueue): Session {
    const session = this.#put(stored, queue.opId, queue);
    for (const replay of stored.replays) session.replays.restore(replay);
    session.unsentFrom = queue.next;
    session.isStored = true;
    session.wasStored = true;
    return session;
  }

  /** Records that the session's subscriptions or settings have changed. */
  markChanged(session: Session): void {
    session.isStored = false;
    this.#dirty.add(session);
  }

  /** Records when the client disconnected (pair time, ms); null if it has reconnected. */
  setDetachedAt(session: Session, at: number | null): void {
    this.#countDetached(session, -1);
    session.detachedAt = at;
    this.#countDetached(session, 1);
    this.markChanged(session);
  }

  restoreQos2(session: Session, qos2: Qos2State): void {
    session.qos2 = qos2;
    this.#countHandshakes(qos2.size);
    qos2.wasStored = true;
  }

  /** Settles a message. With QoS 2, its number is kept until `complete`. */
  settle(session: Session, number: number): void {
    const removed = session.queue.remove(number);
    // A needless PUBREL does no harm, but a missing one would keep the client's packet identifier in use.
    const mayBeQos2 = removed instanceof UnreadableMessage && number < session.qos2.assignedThrough;
    if ((removed?.qos !== 2 && !mayBeQos2) || session.qos2.releasing.has(number)) return;
    this.#qos2ForChange(session).releasing.add(number);
    this.#countHandshakes(1);
  }

  complete(session: Session, numbers: readonly number[]): void {
    const { releasing } = this.#qos2ForChange(session);
    for (const number of numbers) if (releasing.delete(number)) this.#countHandshakes(-1);
  }

  assign(session: Session, through: number): void {
    const { assignedThrough } = session.qos2;
    if (through > assignedThrough) this.#qos2ForChange(session).assignedThrough = through;
  }

  /** Returns false if a message with this identifier was received before. Source: MQTT-4.3.3-2. */
  receive(session: Session, packetId: number): boolean {
    if (session.qos2.received.has(packetId)) return false;
    this.#qos2ForChange(session).received.add(packetId);
    this.#countHandshakes(1);
    return true;
  }

  /** Returns false if the identifier is unknown. */
  release(session: Session, packetId: number): boolean {
    if (!session.qos2.received.has(packetId)) return false;
    this.#qos2ForChange(session).received.delete(packetId);
    this.#countHandshakes(-1);
    return true;
  }

  end(session: Session): void {
    const opId = sessionOpId(session);
    if (session.qos2.wasStored) this.#checkpoints.drop(stateKey('handshakes', opId));
    session.queue.end();
    if (session.wasStored) this.#checkpoints.drop(stateKey(sessionKeyKind(session), opId));
    if (session.declared !== null) this.#declaredCount -= 1;
    else this.#count(session, -1);
    this.#countHandshakes(-session.qos2.size);
    this.#dirty.delete(session);
    this.#byClient.delete(session.clientId);
    this.#order.delete(opId);
    this.#countDetached(session, -1);
  }

  /** Adds the changes since the last checkpoint to the checkpoint tracker. */
  collect(): void {
    for (const session of this.#dirty) this.#collectOne(session);
    this.#dirty.clear();
  }

  #collectOne(session: Session): void {
    const opId = sessionOpId(session);
    if (!session.isStored)
      this.#checkpoints.put(stateKey(sessionKeyKind(session), opId), sessionKeyValue(session));
    this.#collectQos2(session.qos2, opId);
    session.isStored = true;
    session.wasStored = true;
  }

  #collectQos2(qos2: Qos2State, opId: OpId): void {
    if (qos2.isStored) return;
    qos2.isStored = true;
    const key = stateKey('handshakes', opId);
    if (!qos2.isEmpty) this.#checkpoints.put(key, qos2Value(qos2));
    else if (qos2.wasStored) this.#checkpoints.drop(key);
    qos2.wasStored = !qos2.isEmpty;
  }

  #put(settings: SessionSettings, opId: OpId, queue: DurableQueue): Session {
    const session = new Session(settings, opId, queue);
    queue.owner = session;
    this.#byClient.set(settings.clientId, session);
    this.#order.add(session, opId);
    this.#count(session, 1);
    this.#countDetached(session, 1);
    return session;
  }

  #declare(session: Session, declared: DeclaredQueue): void {
    session.declared = declared;
    this.#declaredCount += 1;
    // It counts as a queue.
    this.#count(session, -1);
  }

  #count({ clientId }: Session, change: 1 | -1): void {
    this.#checkpoints.stateBytes.count('sessions', change, sessionBytes(clientId));
  }

  #countHandshakes(change: number): void {
    this.#checkpoints.stateBytes.resize('sessions', change * HANDSHAKE_BYTES);
  }

  #countDetached({ detachedAt }: Session, by: 1 | -1): void {
    if (detachedAt !== null) this.#detachedCount += by;
  }

  /** Returns the session's QoS 2 state for a change. */
  #qos2ForChange(session: Session): Qos2State {
    session.qos2.isStored = false;
    this.#dirty.add(session);
    return session.qos2;
  }
}

const readerSettings = ({ name, settings: { bounds } }: DeclaredQueue): SessionSettings => ({
  clientId: readerClientId(name),
  user: null,
  bounds,
  expirySeconds: NEVER_EXPIRES,
  detachedAt: null,
});

/** The kind of key under which the session is stored. */
export const sessionKeyKind = ({ declared }: Session): 'queue' | 'session' =>
  declared === null ? 'session' : 'queue';

export const sessionKeyValue = (session: Session): Buffer =>
  session.declared === null
    ? sessionValue(storedSession(session))
    : queueValue(session.declared, NO_FAILURES);

const NO_FAILURES: ReadonlyMap<number, number> = new Map();

export const sessionOpId = (session: Session): OpId =>
  required(session.opId, `the place of ${session.clientId}`);

const storedSession = (session: Session): StoredSession => ({
  clientId: session.clientId,
  user: session.user,
  bounds: session.bounds,
  expirySeconds: session.expirySeconds,
  detachedAt: session.detachedAt,
  subscriptions: [...session.subscriptions.values()],
  replays: [...session.replays.all()],
});
