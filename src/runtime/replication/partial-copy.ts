/**
 * What a follower has received of a snapshot, and of a body that travels in parts. It outlives a session, so that
 * the next one continues there. Source: PROTOCOL.md §5.
 */
import type { BodyFrame, BodyPosition, Frame } from '../../core/pair/index.ts';
import type { Store } from '../../ports/index.ts';
import type { Replica } from './replica.ts';

type PartialSnapshot = {
  /** Undefined if the active server's release can't resume it. */
  readonly id: string | undefined;
  readonly store: Store;
  /** The reason to set the previous store aside, or null. */
  readonly keep: string | null;
  /** The number of installed chunks, and their size. */
  taken: number;
  bytes: number;
};

export class PartialCopy {
  snapshot: PartialSnapshot | null = null;
  readonly #replica: Replica;
  #position: BodyPosition | null = null;
  #parts: Uint8Array[] = [];

  constructor(replica: Replica) {
    this.#replica = replica;
  }

  /** Where the next session can continue. */
  get resumePoint(): Pick<Extract<Frame, { type: 'join' }>, 'snapshot' | 'part'> {
    const { snapshot } = this;
    return {
      ...(snapshot?.id === undefined ? {} : { snapshot: { id: snapshot.id, taken: snapshot.taken } }),
      ...(this.#position === null ? {} : { part: this.#position }),
    };
  }

  /** Returns false if the part does not follow the previous one. */
  addPart({ key, offset, body }: Extract<Frame, { type: 'part' }>): boolean {
    if (offset === 0) this.#parts = [];
    else if (key !== this.#position?.key || offset !== this.#position.offset) return false;
    this.#parts.push(body);
    this.#position = { key, offset: offset + body.length };
    return true;
  }

  /** Returns the whole body that ends with this frame; null if parts are missing. */
  complete({ body, offset = 0 }: BodyFrame): Uint8Array | null {
    if (offset > (this.#position?.offset ?? 0)) return null;
    // After a resume, the body may have fewer entries than the parts. The frame is then empty.
    const whole = offset === 0 ? body : Buffer.concat([...this.#parts, body], offset + body.length);
    this.#discardParts();
    return whole;
  }

  async discardSnapshot(): Promise<void> {
    const { snapshot } = this;
    this.snapshot = null;
    if (snapshot !== null) await this.#replica.abandonInstall(snapshot.store);
  }

  discard(): Promise<void> {
    this.#discardParts();
    return this.discardSnapshot();
  }

  #discardParts(): void {
    this.#position = null;
    this.#parts.length = 0;
  }
}
