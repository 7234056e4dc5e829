/** Writes frames: u8 type, u16 channel, u32 size, the payload, and an end byte. Source: AMQP 0-9-1 §4.2.3, §4.2.6. */
import { AmqpWriter } from '../amqp/index.ts';
import { writeU16, writeU64 } from './fields.ts';
import { writeMethod, type MethodDraft } from './methods.ts';

export const FRAME = { method: 1, header: 2, body: 3, heartbeat: 8 } as const;
export const [FRAME_END, HEAD_BYTES, FRAME_OVERHEAD] = [0xce, 7, 8] as const;
export const [FRAME_BYTES_MIN, FRAME_BYTES_MAX] = [4096, 131_072] as const;
/** The class `basic`, and the part of a content header before the properties. */
export const BASIC_CLASS = 60;
const HEADER_START_BYTES = 12;

export const HEARTBEAT = Buffer.of(FRAME.heartbeat, 0, 0, 0, 0, 0, 0, FRAME_END);

/** A shorter body is copied, so that a message is one piece. */
const COPIED_MAX = 4096;

/** Shared, so that the frames of many messages take one block of memory. */
const writer = new AmqpWriter(32 * 1024);

const begin = (type: number, channel: number, size: number): AmqpWriter =>
  writeU16(writer.u8(type), channel).u32(size);

function putMethod(channel: number, method: MethodDraft): void {
  const start = begin(FRAME.method, channel, 0).length;
  writeMethod(writer, method);
  writer.setU32(start - 4, writer.length - start).u8(FRAME_END);
}

export function methodFrame(channel: number, method: MethodDraft): Buffer {
  putMethod(channel, method);
  return writer.take();
}

/** True if a content header with these properties is no longer than `frameMax`. */
export const fitsFrame = (properties: Uint8Array, frameMax: number): boolean =>
  FRAME_OVERHEAD + HEADER_START_BYTES + properties.length <= frameMax;

/** Returns a method with its content, in pieces. Those of a long body are views. */
export function contentFrames(
  channel: number,
  method: MethodDraft,
  { properties, body }: Readonly<{ properties: Uint8Array; body: Uint8Array }>,
  frameMax: number,
): Uint8Array[] {
  const pieces: Uint8Array[] = [];
  putMethod(channel, method);
  begin(FRAME.header, channel, HEADER_START_BYTES + properties.length).u32(BASIC_CLASS << 16);
  writeU64(writer, body.length).raw(properties).u8(FRAME_END);
  for (let at = 0; at < body.length; at += frameMax - FRAME_OVERHEAD) {
    const part = body.subarray(at, at + frameMax - FRAME_OVERHEAD);
    begin(FRAME.body, channel, part.length);
    if (part.length <= COPIED_MAX) writer.raw(part);
    else pieces.push(writer.take(), part);
    writer.u8(FRAME_END);
  }
  pieces.push(writer.take());
  return pieces;
}
