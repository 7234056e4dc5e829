/**
 * The body of a request, as bytes. Large payloads are not copied, because all forwards may send them at the same time.
 */
import { SLICE_BYTES, awaitCpuBudget } from './cpu-budget.ts';

export type ByteChunks = readonly Uint8Array[];

type Sink = Readonly<{ write: (bytes: Uint8Array, written: (error?: Error | null) => void) => unknown }>;

export class ForwardRequestBody {
  /** Each list stays as it was given. `Payloads` shares it for as long as a body refers to it. */
  readonly #parts: ByteChunks[] = [];
  #text = '';
  #length = 0;

  get length(): number {
    this.#endText();
    return this.#length;
  }

  add(...parts: readonly (string | ByteChunks | ForwardRequestBody)[]): this {
    for (const part of parts) {
      if (typeof part === 'string') {
        this.#text += part;
        if (this.#text.length >= SLICE_BYTES) this.#endText();
        continue;
      }
      this.#endText();
      if (part instanceof ForwardRequestBody) part.#endText();
      for (const pieces of part instanceof ForwardRequestBody ? part.#parts : [part]) this.#push(pieces);
    }
    return this;
  }

  /** Writes one slice at a time. Returns false if the sink has failed. */
  async writeTo(sink: Sink): Promise<boolean> {
    for (const slice of this.#slices()) {
      await awaitCpuBudget(slice.length);
      if ((await new Promise((settle) => sink.write(slice, settle))) instanceof Error) return false;
    }
    return true;
  }

  *#slices(): Generator<Uint8Array> {
    this.#endText();
    const small: Uint8Array[] = [];
    let size = 0;
    for (const pieces of this.#parts)
      for (const piece of pieces)
        for (let at = 0; at < piece.length; at += SLICE_BYTES) {
          const slice = piece.length <= SLICE_BYTES ? piece : piece.subarray(at, at + SLICE_BYTES);
          small.push(slice);
          size += slice.length;
          if (size < SLICE_BYTES) continue;
          const all = small.splice(0);
          size = 0;
          yield all.length === 1 ? slice : Buffer.concat(all);
        }
    if (size > 0) yield Buffer.concat(small);
  }

  #endText(): void {
    if (this.#text === '') return;
    this.#push([Buffer.from(this.#text)]);
    this.#text = '';
  }

  #push(pieces: ByteChunks): void {
    this.#parts.push(pieces);
    for (const piece of pieces) this.#length += piece.length;
  }
}
