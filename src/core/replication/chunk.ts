/**
 * A chunk of a snapshot as bytes: keys and values one after the other, each preceded by its size. It is sent
 * as it is, and both stores read this format. Source: PROTOCOL.md §5 (full synchronisation).
 */
import { ByteReader, type ByteWriter } from '../../base/index.ts';

export function putKeyValue(chunk: ByteWriter, key: Uint8Array, value: Uint8Array): void {
  chunk.bytes(key).bytes(value);
}

/** Returns the pairs of a chunk, as views into it. Throws `TruncatedDataError` if the chunk is incomplete. */
export function* keyValuesIn(chunk: Uint8Array): Generator<{ key: Buffer; value: Buffer }> {
  const reader = new ByteReader(chunk);
  while (reader.left > 0) yield { key: reader.bytes(), value: reader.bytes() };
}
