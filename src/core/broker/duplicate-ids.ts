/**
 * Remembers the duplicate IDs of recent messages (see `DuplicateId`). Each ID has a key of its own, and one that comes
 * and goes between two checkpoints is never written. Both servers must forget the same IDs, so the limits are part of
 * journal format 4. Source: PROTOCOL.md §1 (state).
 */
import { ByteReader, ByteWriter, LIMITS, required, type StateUse } from '../../base/index.ts';
import type { CheckpointTracker } from './checkpoint/checkpoint-tracker.ts';
import { stateKey } from './checkpoint/keys.ts';
import type { OpId } from './operations/message.ts';
import type { DirectSend, DuplicateId, Sender, Submission } from './operations/submission.ts';

type Kind = DuplicateId['kind'];
type Checkpoints = Pick<CheckpointTracker, 'push' | 'drop'>;

const KEPT_MS = { resend: 10 * 60_000, explicit: 24 * 3_600_000 } as const;

/** Memory in addition to the characters. */
const [ID_BYTES, SCOPE_BYTES] = [220, 300] as const;

/** The IDs that are compared with each other: resend IDs of one container, or explicit IDs of one address. */
type Scope = {
  readonly name: string;
  /** The newest entry of each ID. Null while no search needs it. */
  byText: Map<string, Entry> | null;
  size: number;
  /** How many entries in a row the connection of the newest one has added. */
  sameConnection: number;
  oldest: Entry | null;
  newest: Entry | null;
};

type Recorded = Readonly<{ opId: OpId; text: string; address: string; connection: number; at: number }>;

type Entry = Recorded & {
  readonly scope: Scope;
  isStored: boolean;
  nextInScope: Entry | null;
  /** Its neighbours among all entries of its kind, in the order of their op IDs. */
  older: Entry | null;
  newer: Entry | null;
};

const lengthOf = ({ text, scope, address }: Entry): number =>
  text.length + scope.name.length + address.length;

export class DuplicateIds {
  readonly #lists: Readonly<Record<Kind, IdList>>;

  constructor(checkpoints: Checkpoints) {
    this.#lists = {
      resend: new IdList('resend', checkpoints),
      explicit: new IdList('explicit', checkpoints),
    };
  }

  has({ container, connection }: Sender, { content: { address }, duplicateId }: Submission): boolean {
    if (duplicateId === null) return false;
    const { kind, text } = duplicateId;
    if (kind === 'explicit') return this.#lists.explicit.find(address, text) !== undefined;
    const entry = this.#lists.resend.find(container, text, connection);
    return entry !== undefined && entry.connection !== connection && entry.address === address;
  }

  useOf(kind: Kind): StateUse {
    const { size, bytes } = this.#lists[kind];
    return { count: size, bytes };
  }

  /** Approximate memory used. */
  get bytes(): number {
    return this.#lists.resend.bytes + this.#lists.explicit.bytes;
  }

  /** Returns the memory that the explicit ID of this message would add at `at` (pair time). */
  growthOf({ content: { address }, duplicateId }: Submission, at: number): number {
    if (duplicateId?.kind !== 'explicit') return 0;
    const list = this.#lists.explicit;
    if (list.forgetsOne(address, LIMITS.explicitIdsPerAddress, at) || list.find(address, duplicateId.text))
      return 0;
    return ID_BYTES + address.length + duplicateId.text.length + (list.hasScope(address) ? 0 : SCOPE_BYTES);
  }

  hasExplicit(address: string): boolean {
    return this.#lists.explicit.hasScope(address);
  }

  /** Returns the op ID of the message with this explicit ID; null if the ID is not known. */
  explicitAt(address: string, text: string): OpId | null {
    return this.#lists.explicit.find(address, text)?.opId ?? null;
  }

  /** Call this for each message that is accepted. `opId`: that of the message. `at`: pair time (ms). */
  add(sender: Sender, { content: { address }, duplicateId }: Submission, opId: OpId, at: number): void {
    if (duplicateId === null) return;
    const { kind, text } = duplicateId;
    if (kind === 'resend') return this.addResend({ sender, address, text }, opId, at);
    this.#lists.explicit.add(
      address,
      { opId, text, address: '', connection: 0, at },
      LIMITS.explicitIdsPerAddress,
    );
  }

  addResend(
    { sender: { container, connection, window }, address, text }: DirectSend,
    opId: OpId,
    at: number,
  ): void {
    this.#lists.resend.add(container, { opId, text, address, connection, at }, window);
  }

  forgetResends(count: number): void {
    this.#lists.resend.forgetOldest(count);
  }

  /** Call this in the order of the keys. */
  restore(opId: OpId, value: Buffer): void {
    const reader = new ByteReader(value);
    const list = reader.u8() === 1 ? this.#lists.resend : this.#lists.explicit;
    const [scope, text, address] = [reader.text(), reader.text(), reader.text()];
    list.append(scope, { opId, text, address, connection: reader.u64(), at: reader.u64() }).isStored = true;
  }

  /** Adds the changes since the last checkpoint to the checkpoint tracker. */
  collect(): void {
    for (const list of Object.values(this.#lists)) list.collect();
  }

  /** Returns the keys and values with which the IDs are stored. */
  *entries(): Iterable<Readonly<{ key: Uint8Array; value: Uint8Array }>> {
    for (const list of Object.values(this.#lists)) yield* list.entries();
  }
}

/** Encodes an ID only when it is read, because a checkpoint collects up to `LIMITS.duplicateIds` of them in one turn. */
class StoredId {
  readonly #kind: Kind;
  readonly #entry: Entry;
  readonly #writer: ByteWriter;

  constructor(kind: Kind, entry: Entry, writer: ByteWriter) {
    this.#kind = kind;
    this.#entry = entry;
    this.#writer = writer;
  }

  get key(): Buffer {
    return stateKey('duplicateId', this.#entry.opId);
  }

  get value(): Buffer {
    const { scope, text, address, connection, at } = this.#entry;
    const writer = this.#writer.u8(this.#kind === 'resend' ? 1 : 2);
    return writer.text(scope.name).text(text).text(address).u64(connection).u64(at).take();
  }
}

/** The IDs of one kind. The oldest entry of all is also the oldest of its scope. */
class IdList {
  readonly #kind: Kind;
  readonly #checkpoints: Checkpoints;
  readonly #writer = new ByteWriter();
  readonly #scopes = new Map<string, Scope>();
  #oldest: Entry | null = null;
  #newest: Entry | null = null;
  #size = 0;
  #length = 0;

  constructor(kind: Kind, checkpoints: Checkpoints) {
    this.#kind = kind;
    this.#checkpoints = checkpoints;
  }

  get size(): number {
    return this.#size;
  }

  get bytes(): number {
    return this.#size * ID_BYTES + this.#scopes.size * SCOPE_BYTES + this.#length;
  }

  /** Returns true if `add` would forget an ID in exchange for the new one. */
  forgetsOne(name: string, sizeMax: number, at: number): boolean {
    return (
      (this.#scopes.get(name)?.size ?? 0) >= sizeMax ||
      this.#size >= LIMITS.duplicateIds ||
      (this.#oldest?.at ?? at) < at - KEPT_MS[this.#kind]
    );
  }

  hasScope(scope: string): boolean {
    return this.#scopes.has(scope);
  }

  /** Doesn't search if all IDs are from the connection `own`. That is the usual case, and it then needs no index. */
  find(name: string, text: string, own: number | null = null): Entry | undefined {
    const scope = this.#scopes.get(name);
    if (scope === undefined) return undefined;
    if (scope.newest?.connection === own && scope.sameConnection >= scope.size) return undefined;
    if (scope.byText === null) {
      scope.byText = new Map();
      for (let entry = scope.oldest; entry !== null; entry = entry.nextInScope)
        scope.byText.set(entry.text, entry);
    }
    return scope.byText.get(text);
  }

  /**
   * Forgets at most one ID for `sizeMax`, so a connection with a smaller window does not forget those of an earlier one,
   * and at most two for their age.
   */
  add(name: string, recorded: Recorded, sizeMax: number): void {
    const { scope } = this.append(name, recorded);
    if (scope.size > Math.max(1, sizeMax)) this.#removeOldestOf(scope);
    const keptFrom = recorded.at - KEPT_MS[this.#kind];
    for (let n = 0; n < 2; n += 1)
      if (this.#oldest !== null && (this.#oldest.at < keptFrom || this.#size > LIMITS.duplicateIds))
        this.#removeOldestOf(this.#oldest.scope);
    while (this.#oldest !== null && this.#length > LIMITS.duplicateIdsLength)
      this.#removeOldestOf(this.#oldest.scope);
  }

  forgetOldest(count: number): void {
    for (let n = 0; n < count && this.#oldest !== null; n += 1) this.#removeOldestOf(this.#oldest.scope);
  }

  append(name: string, { opId, text, address, connection, at }: Recorded): Entry {
    let scope = this.#scopes.get(name);
    if (scope === undefined) {
      const byText = this.#kind === 'explicit' ? new Map<string, Entry>() : null;
      scope = { name, byText, size: 0, sameConnection: 0, oldest: null, newest: null };
      this.#scopes.set(name, scope);
    }
    const older = this.#newest;
    const entry: Entry = {
      opId,
      text,
      address,
      connection,
      at,
      scope,
      isStored: false,
      nextInScope: null,
      older,
      newer: null,
    };
    if (older === null) this.#oldest = entry;
    else older.newer = entry;
    this.#newest = entry;
    this.#size += 1;
    this.#length += lengthOf(entry);
    scope.sameConnection = scope.newest?.connection === connection ? scope.sameConnection + 1 : 1;
    if (this.#kind === 'resend' && scope.sameConnection === 2 * scope.size) scope.byText = null;
    if (scope.newest === null) scope.oldest = entry;
    else scope.newest.nextInScope = entry;
    scope.newest = entry;
    scope.size += 1;
    scope.byText?.set(text, entry);
    return entry;
  }

  collect(): void {
    for (let entry = this.#newest; entry !== null && !entry.isStored; entry = entry.older) {
      entry.isStored = true;
      this.#checkpoints.push(new StoredId(this.#kind, entry, this.#writer));
    }
  }

  *entries(): Iterable<Readonly<{ key: Uint8Array; value: Uint8Array }>> {
    for (let entry = this.#oldest; entry !== null; entry = entry.newer)
      yield new StoredId(this.#kind, entry, this.#writer);
  }

  #removeOldestOf(scope: Scope): void {
    const entry = required(scope.oldest, 'the oldest ID of a scope');
    const { older, newer } = entry;
    if (older === null) this.#oldest = newer;
    else older.newer = newer;
    if (newer === null) this.#newest = older;
    else newer.older = older;
    this.#size -= 1;
    this.#length -= lengthOf(entry);
    scope.oldest = entry.nextInScope;
    scope.size -= 1;
    if (scope.size === 0) this.#scopes.delete(scope.name);
    if (scope.byText?.get(entry.text) === entry) scope.byText.delete(entry.text);
    if (entry.isStored) this.#checkpoints.drop(stateKey('duplicateId', entry.opId));
    // A dead entry in the old space would keep all later ones alive.
    entry.newer = entry.nextInScope = null;
  }
}
