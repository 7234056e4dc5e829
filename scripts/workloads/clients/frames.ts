/** Splits a stream into frames, and drops the middle of large ones, so that a client never holds a large body. */

/** Kept at each end of a frame. This is more than any protocol puts around a body. */
const KEPT = 2_048;
const NO_BYTES: Buffer = Buffer.alloc(0);

export type Framing = Readonly<{
  /** Returns the size of the frame at the start of `bytes`; null if more bytes are needed. */
  sizeOf: (bytes: Buffer) => number | null;
  /** `dropped`: the number of bytes that are missing from its middle. */
  onFrame: (frame: Buffer, dropped: number) => void;
}>;

/** Returns the function that takes the stream's bytes. */
export function frameReader({ sizeOf, onFrame }: Framing): (bytes: Buffer) => void {
  let rest = NO_BYTES;
  /** The frame at the start of `rest`, once its size is known. */
  let size: number | null = null;
  let dropped = 0;
  return (bytes) => {
    const toDrop = size === null || rest.length !== KEPT ? 0 : Math.max(0, size - 2 * KEPT - dropped);
    const skipped = Math.min(toDrop, bytes.length);
    dropped += skipped;
    if (skipped === bytes.length) return;
    rest = rest.length === 0 ? bytes : Buffer.concat([rest, bytes.subarray(skipped)]);
    while (rest.length > 0 && (size ??= sizeOf(rest)) !== null) {
      const length = size - dropped;
      if (rest.length < length) break;
      onFrame(rest.subarray(0, length), dropped);
      [rest, size, dropped] = [rest.subarray(length), null, 0];
    }
    if (size === null || rest.length <= KEPT || dropped + rest.length > size - KEPT) return;
    dropped += rest.length - KEPT;
    rest = Buffer.from(rest.subarray(0, KEPT));
  };
}
