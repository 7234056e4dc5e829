/**
 * Encodes the packets for a client of MQTT 5, with reasons and properties. Both are omitted if they contain
 * no information. Source: MQTT 5.0 §3.
 */
import { assert } from '../../base/index.ts';
import type {
  ConnackProperties,
  DisconnectProperties,
  Explanation,
  PacketWriter,
  PacketWriterDeps,
} from './packet-writer.ts';
import type { Authentication } from './packet.ts';
import { PropertyWriter } from './property-writer.ts';
import { encodePublish, type PublishContent, type PublishHeader } from './publish.ts';
import { isFailure, isServerReason, REASON, type Reason } from './reasons.ts';
import { FIRST_BYTE, PINGRESP, shortAck } from './fixed-packets.ts';
import { varintSize, writeVarint } from './wire.ts';

const NOTHING: Explanation = {};
const EMPTY = Buffer.alloc(0);

export class Writer5 implements PacketWriter {
  readonly level = 5;
  readonly #deps: PacketWriterDeps;

  constructor(deps: PacketWriterDeps) {
    this.#deps = deps;
  }

  connack(isPresent: boolean, properties: ConnackProperties = NOTHING): Buffer {
    return this.#connack(isPresent, REASON.success, properties);
  }

  /** A refusal reports no session: MQTT-3.2.2-6. */
  refusal(reason: Reason, properties: ConnackProperties = NOTHING): Buffer {
    assert(isFailure(reason), 'a refusal has a reason code that reports a failure');
    return this.#connack(false, reason, properties);
  }

  puback(packetId: number, reason: Reason, explanation: Explanation = NOTHING): Buffer {
    return this.#ack('puback', packetId, reason, explanation);
  }

  pubrec(packetId: number, reason: Reason, explanation: Explanation = NOTHING): Buffer {
    return this.#ack('pubrec', packetId, reason, explanation);
  }

  pubrel(packetId: number, reason: Reason, explanation: Explanation = NOTHING): Buffer {
    return this.#ack('pubrel', packetId, reason, explanation);
  }

  pubcomp(packetId: number, reason: Reason, explanation: Explanation = NOTHING): Buffer {
    return this.#ack('pubcomp', packetId, reason, explanation);
  }

  suback(packetId: number, reasons: readonly Reason[], explanation: Explanation = NOTHING): Buffer {
    return this.#acks('suback', packetId, reasons, explanation);
  }

  unsuback(packetId: number, reasons: readonly Reason[], explanation: Explanation = NOTHING): Buffer {
    return this.#acks('unsuback', packetId, reasons, explanation);
  }

  pingresp(): Buffer {
    return PINGRESP;
  }

  disconnect(reason: Reason, properties: DisconnectProperties = NOTHING): Buffer {
    assert(isServerReason('disconnect', reason), 'a DISCONNECT has a reason that a server may give');
    const { serverReference } = properties;
    // A server must not send a session expiry: MQTT-3.14.2-2.
    return this.#explained(FIRST_BYTE.disconnect, Buffer.from([reason]), properties, (writer) =>
      writer.text('serverReference', serverReference),
    );
  }

  auth(reason: Reason, authentication: Authentication, explanation: Explanation = NOTHING): Buffer {
    assert(isServerReason('auth', reason), 'an AUTH has a reason that a server may give');
    return this.#explained(FIRST_BYTE.auth, Buffer.from([reason]), explanation, (writer) =>
      writer.authentication(authentication),
    );
  }

  publish(content: PublishContent, header: PublishHeader): Buffer {
    const { publishCache } = this.#deps;
    const isOwn = publishCache === null || header.alias !== null || header.ids.length > 0;
    return isOwn
      ? encodePublish(this.level, content, header, true)
      : publishCache.publish(this.level, content, header);
  }

  #connack(isPresent: boolean, reason: Reason, properties: ConnackProperties): Buffer {
    assert(isServerReason('connack', reason), 'a CONNACK has a reason that a server may give');
    const head = Buffer.from([isPresent ? 1 : 0, reason]);
    return this.#explained(FIRST_BYTE.connack, head, properties, (writer) =>
      writer
        .u32('sessionExpiry', properties.expirySeconds)
        .u16('receiveMax', properties.receiveMax)
        .u8('qosMax', properties.qosMax)
        .flag('retainAvailable', properties.isRetainAvailable)
        .u32('packetSizeMax', properties.packetSizeMax)
        .text('assignedClientId', properties.assignedClientId)
        .u16('aliasMax', properties.aliasMax)
        .flag('wildcardAvailable', properties.isWildcardAvailable)
        .flag('idAvailable', properties.isIdAvailable)
        .flag('sharedAvailable', properties.isSharedAvailable)
        .u16('serverKeepAlive', properties.keepAliveSeconds)
        .text('responseInformation', properties.responseInformation)
        .text('serverReference', properties.serverReference)
        .authentication(properties.authentication),
    );
  }

  #ack(
    type: 'puback' | 'pubrec' | 'pubrel' | 'pubcomp',
    packetId: number,
    reason: Reason,
    explanation: Explanation,
  ): Buffer {
    // A missing reason means success: §3.4.2.1 and the equivalent sections.
    if (reason === REASON.success && explanation === NOTHING) return shortAck(FIRST_BYTE[type], packetId);
    assert(isServerReason(type, reason), 'an acknowledgement has a reason code that is valid for its type');
    const head = Buffer.from([packetId >> 8, packetId & 0xff, reason]);
    const bytes = this.#explained(FIRST_BYTE[type], head, explanation, (writer) => writer);
    // Without a property length, there are no properties: §3.4.2.2.1.
    return bytes.length === 6 ? Buffer.from([FIRST_BYTE[type], 3, ...head]) : bytes;
  }

  #acks(
    type: 'suback' | 'unsuback',
    packetId: number,
    reasons: readonly Reason[],
    explanation: Explanation,
  ): Buffer {
    assert(
      reasons.every((reason) => isServerReason(type, reason)),
      'each filter is answered with a valid reason code',
    );
    const head = Buffer.from([packetId >> 8, packetId & 0xff]);
    return this.#explained(FIRST_BYTE[type], head, explanation, (writer) => writer, Buffer.from(reasons));
  }

  /**
   * Builds a packet from head, properties and tail. Its explanation is included only if the client wants it
   * and accepts such a long packet. User properties are omitted first. Source: MQTT-3.1.2-29, MQTT-3.2.2-19,
   * MQTT-3.2.2-20 and the equivalent clauses of other packets.
   */
  #explained(
    first: number,
    head: Buffer,
    explanation: Explanation,
    fill: (writer: PropertyWriter) => PropertyWriter,
    tail: Buffer = EMPTY,
  ): Buffer {
    const { packetSizeMax, wantsProblemInformation } = this.#deps;
    const { reasonString, userProperties } = explanation;
    const tries: readonly Explanation[] =
      !wantsProblemInformation || (reasonString === undefined && userProperties === undefined)
        ? []
        : [explanation, reasonString === undefined ? NOTHING : { reasonString }];
    for (const wanted of tries) {
      const properties = fill(new PropertyWriter()).explanation(wanted);
      const size = head.length + properties.size + tail.length;
      if (packetSizeMax === null || 1 + varintSize(size) + size <= packetSizeMax)
        return packetOf(first, head, properties, tail);
    }
    return packetOf(first, head, fill(new PropertyWriter()), tail);
  }
}

function packetOf(first: number, head: Buffer, properties: PropertyWriter, tail: Buffer): Buffer {
  const size = head.length + properties.size + tail.length;
  const bytes = Buffer.allocUnsafe(1 + varintSize(size) + size);
  bytes[0] = first;
  const at = writeVarint(bytes, size, 1);
  bytes.set(head, at);
  bytes.set(tail, properties.writeTo(bytes, at + head.length));
  return bytes;
}
