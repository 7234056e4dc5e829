/**
 * The trail: the last operation of each entry while the pair has an archive. It has the time of the entry. As a message
 * that is not retained, to an address that no client can name, it changes no state in any release.
 *
 *     u8 version, u64 time (ms since 1970, on the active server's clock)
 */
import { ByteReader, ByteWriter } from '../../../base/index.ts';
import { NO_PROPERTIES } from './message.ts';
import { decodeOps, encodeOp } from './op-codec.ts';
import type { Op } from './op.ts';

const ADDRESS = '$\u0000lockstep/trail';
const VERSION = 1;
const payloads = new ByteWriter();

export function appendTrail(entry: ByteWriter, at: number): void {
  encodeOp(entry, {
    type: 'publish',
    address: ADDRESS,
    payload: payloads.u8(VERSION).u64(Math.floor(at)).take(),
    qos: 0,
    isRetained: false,
    properties: NO_PROPERTIES,
    expiresAt: null,
    from: null,
  });
}

/** Returns the time of the entry with this body; null if it has no trail. Later versions only add to the trail's end. */
export function timeOfEntry(body: Uint8Array): number | null {
  let last: Op | null = null;
  for (last of decodeOps(body));
  return last?.type === 'publish' && last.address === ADDRESS
    ? new ByteReader(last.payload.subarray(1)).u64()
    : null;
}
