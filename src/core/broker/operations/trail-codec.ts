/**
 * The trail: the last operation of each entry while the pair has an archive. As a message that is not retained, to an
 * address that no client can name, it changes no state in any release. Each can be read without any other.
 *
 *     u8 version, u64 time (ms since 1970, on the active server's clock), and then records, unless it has only the time
 *
 * A record is a tag and its fields. Numbers are varints. An actor is named by the position of its record, from 1; 0: none.
 *
 *     0 end        notes that were lost, list of patterns of excluded sessions
 *     1 actor      u8 kind, name, user, address, protocol
 *     2 ops        first position, count, actor
 *     3 origin     position, actor, u8 how, message's op ID, queue's op ID, number
 *     4 time       for the following notes, like the next two
 *     5 queue      op ID
 *     6 why        text
 *     7 notes      u8 kind, first number, count, actor
 */
import { ByteReader, ByteWriter } from '../../../base/index.ts';
import { readList } from './content-codec.ts';
import { NO_OP_ID, NO_PROPERTIES, type OpId } from './message.ts';
import { decodeOps, encodeOp } from './op-codec.ts';
import type { Op } from './op.ts';
import {
  ACTOR_KINDS,
  NOTE_KINDS,
  ORIGIN_KINDS,
  type Actor,
  type EntryTrail,
  type Note,
  type OpNote,
} from './trail-notes.ts';

export const TAGS = { end: 0, actor: 1, ops: 2, origin: 3, time: 4, queue: 5, why: 6, notes: 7 } as const;

const ADDRESS = '$\u0000lockstep/trail';
const VERSION = 1;
const payloads = new ByteWriter();

/** `records`: absent if it has only the time. */
export function appendTrail(entry: ByteWriter, at: number, records?: Uint8Array): void {
  payloads.u8(VERSION).u64(Math.floor(at));
  if (records !== undefined) payloads.raw(records);
  encodeOp(entry, {
    type: 'publish',
    address: ADDRESS,
    payload: payloads.take(),
    qos: 0,
    isRetained: false,
    properties: NO_PROPERTIES,
    expiresAt: null,
    from: null,
  });
}

/** Returns a reader at the time; null if the operation is no trail. */
const open = (op: Op | undefined): ByteReader | null =>
  op?.type === 'publish' && op.address === ADDRESS ? new ByteReader(op.payload.subarray(1)) : null;

/** Returns the time of the entry with this body; null if it has no trail. */
export function timeOfEntry(body: Uint8Array): number | null {
  let last: Op | undefined;
  for (last of decodeOps(body));
  return open(last)?.u64() ?? null;
}

/** `last`: the last operation of an entry. Records of a later release count as a lost note, with all that follow. */
export function readTrail(last: Op | undefined): EntryTrail | null {
  const reader = open(last);
  if (reader === null) return null;
  const [notes, ops, actors]: [Note[], OpNote[], Actor[]] = [[], [], []];
  const trail = { at: reader.u64(), hasNotes: reader.left > 0, notes, ops, lost: 0, excluded: [] };
  if (!trail.hasNotes) return trail;
  const readOpId = (): OpId => ({ seq: reader.varint(), index: reader.varint() });
  const readActor = (): Actor | null => actors[reader.varint() - 1] ?? null;
  for (let [at, queue, why] = [trail.at, NO_OP_ID, '']; ;) {
    const tag = reader.u8();
    if (tag === TAGS.notes) {
      const kind = NOTE_KINDS[reader.u8()];
      const [number, count, actor] = [reader.varint(), reader.varint(), readActor()];
      if (kind === undefined) trail.lost += count;
      else notes.push({ kind, at, queue, number, count, actor, why });
    } else if (tag === TAGS.ops) {
      const [first, count, note] = [reader.varint(), reader.varint(), { actor: readActor() }];
      for (let position = first; position < first + count; position += 1) ops[position] ??= note;
    } else if (tag === TAGS.origin) {
      const [position, actor, how] = [reader.varint(), readActor(), ORIGIN_KINDS[reader.u8()] ?? 'copy'];
      const origin = { how, message: readOpId(), queue: readOpId(), number: reader.varint() };
      ops[position] = { actor, origin };
    } else if (tag === TAGS.actor) {
      const kind = ACTOR_KINDS[reader.u8()] ?? 'server';
      const [name, user] = [reader.text(), reader.text()];
      actors.push({ kind, name, user, address: reader.text(), protocol: reader.text() });
    } else if (tag === TAGS.time) at = reader.varint();
    else if (tag === TAGS.queue) queue = readOpId();
    else if (tag === TAGS.why) why = reader.text();
    else if (tag !== TAGS.end) return { ...trail, lost: trail.lost + 1 };
    else
      return {
        ...trail,
        lost: trail.lost + reader.varint(),
        excluded: readList(reader, () => reader.text()),
      };
  }
}
