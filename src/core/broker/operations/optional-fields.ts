/**
 * The optional fields at the end of an operation or a stored value: each is a u8 tag and bytes, in ascending order of
 * the tags, and tag 0 ends them. A field that has its default is left out, so adding a tag changes nothing that was
 * written before. One that is added after a release needs a new format.
 */
import { assert, ByteReader, ByteWriter, ownCopy } from '../../../base/index.ts';

const END = 0;

/** Returns the field for a u64, and the reverse. */
export const numberField = (value: number | undefined): Uint8Array | undefined =>
  value === undefined ? undefined : new ByteWriter(8).u64(value).take();
export const numberInField = (field: Buffer | undefined): number | undefined =>
  field && new ByteReader(field).u64();

/** `fields`: the one with tag 1 comes first. */
export function encodeOptionalFields(writer: ByteWriter, fields: readonly (Uint8Array | undefined)[]): void {
  for (const [n, field] of fields.entries()) if (field !== undefined) writer.u8(n + 1).bytes(field);
  writer.u8(END);
}

/**
 * Returns copies of the fields. Refuses a tag above `tagMax`, because ignoring it would give another state than on the
 * server that wrote it.
 */
export function decodeOptionalFields(reader: ByteReader, tagMax: number): readonly (Buffer | undefined)[] {
  const fields: (Buffer | undefined)[] = [];
  for (let tag = reader.u8(); tag !== END; tag = reader.u8()) {
    assert(tag <= tagMax, 'an optional field with an unknown tag', tag);
    fields[tag - 1] = ownCopy(reader.bytes());
  }
  return fields;
}
