/**
 * The stored form of a session: its settings, will and QoS 2 state as bytes. checkpoint/keys.ts describes the formats.
 * Source: PROTOCOL.md §1 (state).
 */
import { ByteReader, ByteWriter, ownCopy } from '../../../base/index.ts';
import { writeList, encodeOpId, readList, decodeOpId } from '../operations/content-codec.ts';
import { decodeWill, encodeWill } from '../operations/op-codec.ts';
import type { Will } from '../operations/op.ts';
import type { QueueBounds } from '../operations/queue-bounds.ts';
import { decodeSubscription, encodeSubscription, type Subscription } from '../operations/subscription.ts';
import type { RetainedReplay } from '../retained/retained-replays.ts';
import { Qos2State } from './qos2-state.ts';

/** What both servers know of a session apart from its queue. */
export type SessionSettings = Readonly<{
  clientId: string;
  /** The user that the session belongs to; null for an anonymous client. */
  user: string | null;
  bounds: QueueBounds;
  /** Seconds after the end of the connection at which the session expires; 0: immediately. */
  expirySeconds: number;
  /** Pair time (ms) since which the client has been disconnected; null if it is connected. */
  detachedAt: number | null;
}>;

export type StoredSession = SessionSettings &
  Readonly<{ subscriptions: readonly Subscription[]; replays: readonly RetainedReplay[] }>;

const [REFUSES, IS_DETACHED] = [1, 2] as const;

export function sessionValue(session: StoredSession): Buffer {
  const { bounds, detachedAt } = session;
  const writer = new ByteWriter(64)
    .u8((bounds.whenFull === 'refuse' ? REFUSES : 0) + (detachedAt === null ? 0 : IS_DETACHED))
    .text(session.clientId)
    .text(session.user ?? '')
    .u32(bounds.messages)
    .u64(bounds.bytes)
    .u32(session.expirySeconds)
    .u64(detachedAt ?? 0);
  writeList(writer, session.subscriptions, (each) => encodeSubscription(writer, each));
  writeList(writer, session.replays, ({ filter, after, through, qos0Through }) => {
    writer.text(filter);
    for (const opId of [after, through, qos0Through]) encodeOpId(writer, opId);
  });
  return writer.take();
}

export function sessionFrom(value: Buffer): StoredSession {
  const reader = new ByteReader(value);
  const bits = reader.u8();
  const clientId = reader.text();
  const user = reader.text();
  const whenFull = (bits & REFUSES) === 0 ? 'dropOldest' : 'refuse';
  const bounds = { messages: reader.u32(), bytes: reader.u64(), whenFull } as const;
  const expirySeconds = reader.u32();
  const since = reader.u64();
  const detachedAt = (bits & IS_DETACHED) === 0 ? null : since;
  const subscriptions = readList(reader, () => decodeSubscription(reader));
  const replays = readList(reader, () => ({
    filter: reader.text(),
    after: decodeOpId(reader),
    through: decodeOpId(reader),
    qos0Through: decodeOpId(reader),
  }));
  return {
    clientId,
    user: user === '' ? null : user,
    bounds,
    expirySeconds,
    detachedAt,
    subscriptions,
    replays,
  };
}

export type StoredWill = Readonly<{ clientId: string; will: Will; dueAt: number | null }>;

export function willValue({ clientId, will, dueAt }: StoredWill): Buffer {
  const writer = new ByteWriter(64 + will.payload.length).text(clientId);
  encodeWill(writer, will);
  return writer.u64(dueAt === null ? 0 : 1 + dueAt).take();
}

export function willFrom(value: Buffer): StoredWill {
  // A copy, because the store may reuse its buffers.
  const reader = new ByteReader(ownCopy(value));
  const clientId = reader.text();
  const will = decodeWill(reader);
  const due = reader.u64();
  return { clientId, will, dueAt: due === 0 ? null : due - 1 };
}

export function qos2Value({ assignedThrough, received, releasing }: Qos2State): Buffer {
  const writer = new ByteWriter(64).u64(assignedThrough).u32(received.size);
  for (const packetId of received) writer.u16(packetId);
  writer.u32(releasing.size);
  for (const number of releasing) writer.u64(number);
  return writer.take();
}

export function qos2From(value: Buffer): Qos2State {
  const reader = new ByteReader(value);
  const assignedThrough = reader.u64();
  const received = readList(reader, () => reader.u16());
  return new Qos2State({ assignedThrough, received, releasing: readList(reader, () => reader.u64()) });
}
