/**
 * Operations on users and rules, encoded within an operation of a journal entry. Each can be repeated without
 * harm. Two operators who change different things do not undo each other's changes. Source: PROTOCOL.md §1
 * (state).
 *
 *     u8 kind, then fields by kind
 *     1 setUser     name, credential (see user.ts)
 *     2 removeUser  name
 *     3 addRule     rule (see acl-rule.ts)
 *     4 removeRule  rule
 *     5 joinGroup   name, group (format 5)
 *     6 leaveGroup  name, group (format 5)
 */
import { assert, ByteReader, ByteWriter, unreachable } from '../../base/index.ts';
import { decodeRule, encodeRule, type Rule } from './acl-rule.ts';
import { decodeCredential, encodeCredential, type Credential } from './user.ts';

export type AccessOp = Readonly<
  /** Adds a user, or replaces the user's credential. */
  | { type: 'setUser'; name: string; credential: Credential }
  | { type: 'removeUser'; name: string }
  | { type: 'addRule'; rule: Rule }
  | { type: 'removeRule'; rule: Rule }
  | { type: 'joinGroup' | 'leaveGroup'; name: string; group: string }
>;

const KINDS = {
  setUser: 1,
  removeUser: 2,
  addRule: 3,
  removeRule: 4,
  joinGroup: 5,
  leaveGroup: 6,
} as const satisfies Record<AccessOp['type'], number>;

export function encodeAccessOp(op: AccessOp): Buffer {
  const writer = new ByteWriter(256).u8(KINDS[op.type]);
  switch (op.type) {
    case 'setUser':
      encodeCredential(writer.text(op.name), op.credential);
      break;
    case 'removeUser':
      writer.text(op.name);
      break;
    case 'addRule':
    case 'removeRule':
      encodeRule(writer, op.rule);
      break;
    case 'joinGroup':
    case 'leaveGroup':
      writer.text(op.name).text(op.group);
      break;
    default:
      unreachable(op);
  }
  return writer.take();
}

export function decodeAccessOp(bytes: Uint8Array): AccessOp {
  const reader = new ByteReader(bytes);
  const kind = reader.u8();
  switch (kind) {
    case KINDS.setUser: {
      const name = reader.text();
      return { type: 'setUser', name, credential: decodeCredential(reader) };
    }
    case KINDS.removeUser:
      return { type: 'removeUser', name: reader.text() };
    case KINDS.addRule:
      return { type: 'addRule', rule: decodeRule(reader) };
    case KINDS.joinGroup:
      return { type: 'joinGroup', name: reader.text(), group: reader.text() };
    case KINDS.leaveGroup:
      return { type: 'leaveGroup', name: reader.text(), group: reader.text() };
    default:
      assert(kind === KINDS.removeRule, `an access operation of unknown kind ${kind}`);
      return { type: 'removeRule', rule: decodeRule(reader) };
  }
}
