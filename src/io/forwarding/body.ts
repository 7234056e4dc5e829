/**
 * The body of a request, as bytes. Large payloads are not copied, because all forwards may send them at the same time.
 */
import { SLICE, turnFor } from './turns.ts';

export type Pieces = readonly Uint8Array[];

type Sink = Readonly<{ write: (bytes: Uint8Array, written: (error?: Error | null) => void) => unknown }>;

export class Body {
  /** Each list stays as it was given. `Payloads` shares it for as long as a body refers to it. */
  readonly #parts: Pieces[] = [];
  #text = '';
  #length = 0;

  get length(): number {
    this.#endText();
    return this.#length;
  }

  add(...parts: readonly (string | Pieces | Body)[]): this {
    for (const part of parts) {
      if (typeof part === 'string') {
        this.#text += part;
        if (this.#text.length >= SLICE) this.#endText();
        continue;
      }
      this.#endText();
      if (part instanceof Body) part.#endText();
      for (const pieces of part instanceof Body ? part.#parts : [part]) this.#push(pieces);
    }
    return this;
  }

  /** Writes one slice at a time. Returns false if the sink has failed. */
  async writeTo(sink: Sink): Promise<boolean> {
    for (const slice of this.#slices()) {
      await turnFor(slice.length);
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
        for (let at = 0; at < piece.length; at += SLICE) {
          const slice = piece.length <= SLICE ? piece : piece.subarray(at, at + SLICE);
          small.push(slice);
          size += slice.length;
          if (size < SLICE) continue;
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

  #push(pieces: Pieces): void {
    this.#parts.push(pieces);
    for (const piece of pieces) this.#length += piece.length;
  }
}
