/** A snapshot on its way to the follower. It keeps each chunk until that is installed, to send it again after a reconnect. */
import type { Seq } from '../../core/pair/index.ts';
import type { JournalOrigin, Snapshot } from '../../ports/index.ts';

export class OutgoingSnapshot {
  readonly id: string;
  readonly origin: JournalOrigin;
  readonly #source: Snapshot;
  /** The chunks after `#taken`, as far as they were read. */
  readonly #chunks: Buffer[] = [];
  #taken = 0;
  #takenBytes = 0;
  #sent = 0;
  #isRead = false;

  constructor(id: string, source: Snapshot, origin: JournalOrigin) {
    this.id = id;
    this.origin = origin;
    this.#source = source;
  }

  /** The last entry that it includes. */
  get seq(): Seq {
    return this.#source.appliedSeq;
  }

  /** An estimate. */
  get bytes(): number {
    return this.#source.bytes;
  }

  /** The size of all chunks that are not installed. An estimate until the last one is read. */
  get bytesToGo(): number {
    const read = this.#chunks.reduce((sum, { length }) => sum + length, 0);
    return this.#isRead ? read : Math.max(read, this.bytes - this.#takenBytes);
  }

  /** Returns the next chunk to send; null at the end. */
  next(): Readonly<{ number: number; body: Buffer }> | null {
    const body = this.#chunks[this.#sent - this.#taken] ?? this.#read();
    return body === null ? null : { number: ++this.#sent, body };
  }

  /** Records that the follower has installed the chunks through `number`. */
  taken(number: number): void {
    for (const { length } of this.#chunks.splice(0, number - this.#taken)) {
      this.#taken += 1;
      this.#takenBytes += length;
    }
  }

  /** Continues after the chunk `number`. Returns false if that is not possible. */
  resumeAfter(number: number): boolean {
    this.taken(number);
    this.#sent = this.#taken;
    return number === this.#taken;
  }

  close(): void {
    this.#isRead = true;
    this.#source.close();
  }

  #read(): Buffer | null {
    const body = this.#isRead ? null : this.#source.next();
    if (body === null) this.close();
    else this.#chunks.push(body);
    return body;
  }
}
