/**
 * The sessions that both servers keep. Only committed operations create, fill, settle and end them, and
 * checkpoints store them. `durable-queue.ts` describes how their queues are stored.
 */
import { present } from '../../../base/index.ts';
import { keyOf, queueValue } from '../checkpoint/keys.ts';
import type { Ledger } from '../checkpoint/ledger.ts';
import { type DeclaredQueue, readerOf } from '../operations/declared-queue.ts';
import type { Place } from '../operations/message.ts';
import { NEVER_EXPIRES } from '../operations/op.ts';
import { DurableQueue } from '../queues/durable-queue.ts';
import type { Handshakes } from './handshakes.ts';
import { SessionOrder } from './session-order.ts';
import { Session } from './session.ts';
import { handshakesValue, type SessionTerms, sessionValue, type StoredSession } from './stored-session.ts';

export class DurableSessions {
  readonly #byClient = new Map<string, Session>();
  readonly #order = new SessionOrder();
  /** Sessions with changes for the next checkpoint. */
  readonly #touched = new Set<Session>();
  readonly #ledger: Ledger;
  #detachedCount = 0;
  #declaredCount = 0;

  constructor(ledger: Ledger) {
    this.#ledger = ledger;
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

  /** The sessions that began after `place`, in order. */
  behind(place: Place): Iterable<Session> {
    return this.#order.behind(place);
  }

  begin(terms: SessionTerms, place: Place): Session {
    const session = this.#put(terms, place, new DurableQueue(place, this.#ledger));
    this.changed(session);
    return session;
  }

  /** Starts the session from which the active server reads a declared queue. */
  beginReader(declared: DeclaredQueue, place: Place): Session {
    const session = this.begin(readerTerms(declared), place);
    this.#declare(session, declared);
    return session;
  }

  restoreReader(declared: DeclaredQueue, queue: DurableQueue): Session {
    const session = this.restore({ ...readerTerms(declared), subscriptions: [], recalls: [] }, queue);
    this.#declare(session, declared);
    return session;
  }

  restore(stored: StoredSession, queue: DurableQueue): Session {
    const session = this.#put(stored, queue.place, queue);
    for (const recall of stored.recalls) session.recalls.restore(recall);
    session.unsentFrom = queue.next;
    session.isStored = true;
    session.wasStored = true;
    return session;
  }

  /** Records that the session's subscriptions or settings have changed. */
  changed(session: Session): void {
    session.isStored = false;
    this.#touched.add(session);
  }

  /** Records when the client disconnected (pair time, ms); null if it has reconnected. */
  detached(session: Session, at: number | null): void {
    this.#countDetached(session, -1);
    session.detachedAt = at;
    this.#countDetached(session, 1);
    this.changed(session);
  }

  restoreHandshakes(session: Session, handshakes: Handshakes): void {
    session.handshakes = handshakes;
    handshakes.wasStored = true;
  }

  /** Settles a message. With QoS 2, its number is kept until `complete`. */
  settle(session: Session, number: number): void {
    if (session.queue.remove(number)?.qos === 2) this.#shaken(session).releasing.add(number);
  }

  complete(session: Session, numbers: readonly number[]): void {
    const { releasing } = this.#shaken(session);
    for (const number of numbers) releasing.delete(number);
  }

  assign(session: Session, through: number): void {
    const { assignedThrough } = session.handshakes;
    if (through > assignedThrough) this.#shaken(session).assignedThrough = through;
  }

  /** Returns false if a message with this identifier was received before. Source: MQTT-4.3.3-2. */
  receive(session: Session, packetId: number): boolean {
    if (session.handshakes.received.has(packetId)) return false;
    this.#shaken(session).received.add(packetId);
    return true;
  }

  /** Returns false if the identifier is unknown. */
  release(session: Session, packetId: number): boolean {
    return session.handshakes.received.has(packetId) && this.#shaken(session).received.delete(packetId);
  }

  end(session: Session): void {
    const place = placeOf(session);
    if (session.handshakes.wasStored) this.#ledger.drop(keyOf('handshakes', place));
    session.queue.end();
    if (session.wasStored) this.#ledger.drop(keyOf(kindOf(session), place));
    if (session.declared !== null) this.#declaredCount -= 1;
    this.#touched.delete(session);
    this.#byClient.delete(session.clientId);
    this.#order.delete(place);
    this.#countDetached(session, -1);
  }

  /** Adds the changes since the last checkpoint to the checkpoint tracker. */
  collect(): void {
    for (const session of this.#touched) this.#collectOne(session);
    this.#touched.clear();
  }

  #collectOne(session: Session): void {
    const place = placeOf(session);
    if (!session.isStored) this.#ledger.put(keyOf(kindOf(session), place), valueOf(session));
    this.#collectHandshakes(session.handshakes, place);
    session.isStored = true;
    session.wasStored = true;
  }

  #collectHandshakes(handshakes: Handshakes, place: Place): void {
    if (handshakes.isStored) return;
    handshakes.isStored = true;
    const key = keyOf('handshakes', place);
    if (!handshakes.isEmpty) this.#ledger.put(key, handshakesValue(handshakes));
    else if (handshakes.wasStored) this.#ledger.drop(key);
    handshakes.wasStored = !handshakes.isEmpty;
  }

  #put(terms: SessionTerms, place: Place, queue: DurableQueue): Session {
    const session = new Session(terms, place, queue);
    this.#byClient.set(terms.clientId, session);
    this.#order.add(session, place);
    this.#countDetached(session, 1);
    return session;
  }

  #declare(session: Session, declared: DeclaredQueue): void {
    session.declared = declared;
    this.#declaredCount += 1;
  }

  #countDetached({ detachedAt }: Session, by: 1 | -1): void {
    if (detachedAt !== null) this.#detachedCount += by;
  }

  /** Returns the session's QoS 2 state for a change. */
  #shaken(session: Session): Handshakes {
    session.handshakes.isStored = false;
    this.#touched.add(session);
    return session.handshakes;
  }
}

const readerTerms = ({ name, terms: { bounds } }: DeclaredQueue): SessionTerms => ({
  clientId: readerOf(name),
  user: null,
  bounds,
  expirySeconds: NEVER_EXPIRES,
  detachedAt: null,
});

/** The kind of key under which the session is stored. */
export const kindOf = ({ declared }: Session): 'queue' | 'session' =>
  declared === null ? 'session' : 'queue';

export const valueOf = (session: Session): Buffer =>
  session.declared === null
    ? sessionValue(storedSession(session))
    : queueValue(session.declared, NO_FAILURES);

const NO_FAILURES: ReadonlyMap<number, number> = new Map();

export const placeOf = (session: Session): Place =>
  present(session.place, `the place of ${session.clientId}`);

const storedSession = (session: Session): StoredSession => ({
  clientId: session.clientId,
  user: session.user,
  bounds: session.bounds,
  expirySeconds: session.expirySeconds,
  detachedAt: session.detachedAt,
  subscriptions: [...session.subscriptions.values()],
  recalls: [...session.recalls.all()],
});
