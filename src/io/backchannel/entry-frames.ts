/**
 * A shortcut for the two frames that each entry needs, `entries` and `durable`. Within a session, they only differ in a
 * number and the body. So the rest is encoded once, and then copied or compared. The bytes are ordinary msgpack, which
 * every release reads.
 */
import { pack } from 'msgpackr';
import { sameSession, type Frame, type ReplicationSession } from '../../core/pair/index.ts';
import { isUnsignedInteger } from './validate.ts';

/** The bytes in front of the number, which is a 64-bit float. */
type Heads = Readonly<{ session: ReplicationSession; entries: Buffer; durable: Buffer }>;

const [NUMBER_BYTES, SIZE_BYTES] = [8, 4] as const;
/** The key of the body, and the type `bin 32`. Its size and its bytes follow. */
const BODY_HEAD = Buffer.from([...pack('body'), 0xc6]);

/** For the session in which this server last sent one of the two frames. */
let heads: Heads | null = null;

function headsOf(session: ReplicationSession): Heads {
  if (heads !== null && sameSession(heads.session, session)) return heads;
  // A fraction is encoded as a 64-bit float. Null takes one byte, like the type in BODY_HEAD.
  const entries = pack({ type: 'entries', session, committed: 0.5, body: null });
  const durable = pack({ type: 'durable', session, seq: 0.5 });
  heads = {
    session,
    entries: Buffer.from(entries.subarray(0, -NUMBER_BYTES - BODY_HEAD.length)),
    durable: Buffer.from(durable.subarray(0, -NUMBER_BYTES)),
  };
  return heads;
}

/** Null for other types of frames. */
export function entryFrameBytes(frame: Frame): Buffer | null {
  if (frame.type === 'durable') return withHead(headsOf(frame.session).durable, frame.seq, 0);
  if (frame.type !== 'entries' || frame.offset !== undefined) return null;
  const { session, committed, body } = frame;
  const head = headsOf(session).entries;
  const bytes = withHead(head, committed, BODY_HEAD.length + SIZE_BYTES + body.length);
  const at = head.length + NUMBER_BYTES;
  bytes.set(BODY_HEAD, at);
  bytes.set(body, bytes.writeUInt32BE(body.length, at + BODY_HEAD.length));
  return bytes;
}

/** Null unless the bytes are exactly what `entryFrameBytes` writes in the current session. */
export function entryFrameFrom(bytes: Buffer): Frame | null {
  if (heads === null) return null;
  const { session, entries, durable } = heads;
  if (bytes.length === durable.length + NUMBER_BYTES) {
    const seq = numberAfter(durable, bytes);
    return seq === null ? null : { type: 'durable', session, seq };
  }
  const at = entries.length + NUMBER_BYTES;
  const bodyAt = at + BODY_HEAD.length + SIZE_BYTES;
  if (bytes.length < bodyAt || !matchesAt(bytes, BODY_HEAD, at)) return null;
  const committed = numberAfter(entries, bytes);
  if (committed === null || bytes.readUInt32BE(bodyAt - SIZE_BYTES) !== bytes.length - bodyAt) return null;
  return { type: 'entries', session, committed, body: bytes.subarray(bodyAt) };
}

/** Returns the head and the number, with space for `more` bytes. */
function withHead(head: Buffer, number: number, more: number): Buffer {
  const bytes = Buffer.allocUnsafe(head.length + NUMBER_BYTES + more);
  bytes.set(head);
  bytes.writeDoubleBE(number, head.length);
  return bytes;
}

function numberAfter(head: Buffer, bytes: Buffer): number | null {
  const number = bytes.readDoubleBE(head.length);
  return matchesAt(bytes, head, 0) && isUnsignedInteger(number) ? number : null;
}

function matchesAt(bytes: Buffer, part: Buffer, at: number): boolean {
  for (let n = 0; n < part.length; n += 1) if (bytes[at + n] !== part[n]) return false;
  return true;
}
