/**
 * Encodes the packets for a client of MQTT 3.1.1 or 3.1. All except PUBLISH are short and have a fixed form.
 * Source: MQTT 3.1.1 §3; MQTT 3.1 §3.
 */
import { InternalError } from '../../base/index.ts';
import type { PacketWriter, PacketWriterDeps } from './packet-writer.ts';
import { encodePublish, type PublishContent, type PublishHeader } from './publish.ts';
import { isFailure, type Reason, returnCode } from './reasons.ts';
import { FIRST_BYTE, PINGRESP, shortAck } from './fixed-packets.ts';
import { varintSize, writeVarint } from './wire.ts';

/** The only failure code of a SUBACK in MQTT 3.1.1. Source: table 3.1 and §3.9.3. */
const SUBACK_FAILURE = 0x80;
/** MQTT 3.1 has no failure code, so the client is told the lowest QoS. Source: MQTT 3.1 §3.8. */
const SUBACK_FAILURE_V31 = 0;

export class Writer311 implements PacketWriter {
  readonly level = 4;
  readonly #publishCache: PacketWriterDeps['publishCache'];

  readonly #isV31: boolean;

  constructor({ publishCache, isV31 }: PacketWriterDeps) {
    this.#publishCache = publishCache;
    this.#isV31 = isV31;
  }

  /** MQTT 3.1 does not report whether the session existed. */
  connack(isPresent: boolean): Buffer {
    return Buffer.from([FIRST_BYTE.connack, 2, isPresent && !this.#isV31 ? 1 : 0, 0]);
  }

  /** A refusal reports no session: MQTT-3.2.2-4. */
  refusal(reason: Reason): Buffer | null {
    const code = returnCode(reason);
    return code === null ? null : Buffer.from([FIRST_BYTE.connack, 2, 0, code]);
  }

  puback(packetId: number): Buffer {
    return shortAck(FIRST_BYTE.puback, packetId);
  }

  pubrec(packetId: number): Buffer {
    return shortAck(FIRST_BYTE.pubrec, packetId);
  }

  pubrel(packetId: number): Buffer {
    return shortAck(FIRST_BYTE.pubrel, packetId);
  }

  pubcomp(packetId: number): Buffer {
    return shortAck(FIRST_BYTE.pubcomp, packetId);
  }

  /** Source: MQTT-3.8.4-5, MQTT-3.9.3-2. */
  suback(packetId: number, reasons: readonly Reason[]): Buffer {
    const size = 2 + reasons.length;
    const bytes = Buffer.allocUnsafe(1 + varintSize(size) + size);
    bytes[0] = FIRST_BYTE.suback;
    let at = bytes.writeUInt16BE(packetId, writeVarint(bytes, size, 1));
    const failure = this.#isV31 ? SUBACK_FAILURE_V31 : SUBACK_FAILURE;
    for (const reason of reasons) at = bytes.writeUInt8(isFailure(reason) ? failure : reason, at);
    return bytes;
  }

  unsuback(packetId: number): Buffer {
    return shortAck(FIRST_BYTE.unsuback, packetId);
  }

  pingresp(): Buffer {
    return PINGRESP;
  }

  disconnect(): null {
    return null;
  }

  auth(): never {
    throw new InternalError('MQTT 3.1.1 has no AUTH');
  }

  publish(content: PublishContent, header: PublishHeader): Buffer {
    return this.#publishCache === null
      ? encodePublish(this.level, content, header, true)
      : this.#publishCache.publish(this.level, content, header);
  }
}
