/**
 * The optional fields at the end of an operation or a stored value: each is a u8 tag and bytes, in ascending order of
 * the tags, and tag 0 ends them. A field that has its default is left out, so adding a tag changes nothing that was
 * written before. No tag is defined yet. One that is added after a release needs a new format.
 */
import { assert, type ByteReader, type ByteWriter } from '../../../base/index.ts';

const END = 0;

export const encodeOptionalFields = (writer: ByteWriter): void => void writer.u8(END);

/** Refuses an unknown field, because ignoring it would give another state than on the server that wrote it. */
export function decodeOptionalFields(reader: ByteReader): void {
  const tag = reader.u8();
  assert(tag === END, 'an optional field with an unknown tag', tag);
}
