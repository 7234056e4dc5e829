/**
 * Users and rules as keys and values of the stored state. A key contains the ID of the operation that created the user
 * or rule. Numbers in keys are big-endian. Source: PROTOCOL.md §1 (state).
 *
 *    16 user  op ID  name, credential (see user.ts)
 *    17 rule  op ID  rule (see acl-rule.ts)
 *    23 membership  op ID  user's name, group (format 5)
 */
import { ByteReader, ByteWriter } from '../../base/index.ts';
import { decodeRule, encodeRule, type Rule } from './acl-rule.ts';
import { decodeCredential, encodeCredential, type User } from './user.ts';

/** Identifies an operation by its position in the journal: its entry's seq and its number within that entry, from 0. */
export type AccessOpId = Readonly<{ seq: number; index: number }>;

/** Collects the changes to store. */
export interface AccessChangeSink {
  put(key: Uint8Array, value: Uint8Array): void;
  drop(key: Uint8Array): void;
}

export type AccessEntry<T> = Readonly<{ opId: AccessOpId; item: T }>;

/** The local user `name` is in `group`. */
export type Membership = Readonly<{ name: string; group: string }>;

export const ACCESS_KINDS = { user: 16, rule: 17, membership: 23 } as const;

export function accessKey(kind: keyof typeof ACCESS_KINDS, { seq, index }: AccessOpId): Buffer {
  const key = Buffer.allocUnsafe(13);
  key.writeUInt8(ACCESS_KINDS[kind], 0);
  key.writeUInt32BE(Math.floor(seq / 0x1_0000_0000), 1);
  key.writeUInt32BE(seq % 0x1_0000_0000, 5);
  key.writeUInt32BE(index, 9);
  return key;
}

export function userValue({ name, credential }: User): Buffer {
  const writer = new ByteWriter(256).text(name);
  encodeCredential(writer, credential);
  return writer.take();
}

export function userFrom(value: Uint8Array): User {
  const reader = new ByteReader(value);
  return { name: reader.text(), credential: decodeCredential(reader) };
}

export function ruleValue(rule: Rule): Buffer {
  const writer = new ByteWriter(128);
  encodeRule(writer, rule);
  return writer.take();
}

export const ruleFrom = (value: Uint8Array): Rule => decodeRule(new ByteReader(value));

export const membershipValue = ({ name, group }: Membership): Buffer =>
  new ByteWriter(128).text(name).text(group).take();

export function membershipFrom(value: Uint8Array): Membership {
  const reader = new ByteReader(value);
  return { name: reader.text(), group: reader.text() };
}
