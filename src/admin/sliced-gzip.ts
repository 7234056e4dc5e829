/** Compresses a long answer in slices. The streams of zlib would take a thread that the journal needs. Source: RFC 1952. */
import { constants, crc32, deflateRawSync } from 'node:zlib';
import { STEP_BYTES, type SlicedWork } from '../base/index.ts';

export const GZIP_LEVEL = 1;
const SLICE_BYTES = 128 * 1024;
/** Deflate, without a name or a time, from an unknown system. */
const HEADER = Buffer.of(0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 0xff);

/** Returns one member, because browsers read no further ones. `plain` must not be empty. */
export function* slicedGzip(plain: Uint8Array): SlicedWork<Buffer> {
  const parts = [HEADER];
  let checksum = 0;
  for (let at = 0; at < plain.length; at += SLICE_BYTES) {
    const slice = plain.subarray(at, at + SLICE_BYTES);
    // After a sync flush, the blocks of the next slice can follow.
    const finishFlush = at + SLICE_BYTES < plain.length ? constants.Z_SYNC_FLUSH : constants.Z_FINISH;
    parts.push(deflateRawSync(slice, { level: GZIP_LEVEL, finishFlush }));
    checksum = crc32(slice, checksum);
    yield SLICE_BYTES / STEP_BYTES;
  }
  const trailer = Buffer.alloc(8);
  trailer.writeUInt32LE(checksum);
  trailer.writeUInt32LE(plain.length % 2 ** 32, 4);
  return Buffer.concat([...parts, trailer]);
}
