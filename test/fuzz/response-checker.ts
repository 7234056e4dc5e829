/**
 * Checks what one connection of a fuzzing client receives, compared with what it has sent. Every packet must
 * be valid (as in the conformance tests) and respect the client's version and limits, including the number of
 * messages in flight. The shipped decoder reads the client's own packets, even corrupt ones.
 */
import {
  Decoder,
  MqttViolation,
  type Connect,
  type ProtocolLevel,
  type Packet,
} from '../../src/core/mqtt/index.ts';
import { ConnectionRules } from '../conformance/harness/connection-rules.ts';
import type { PropertyName } from '../conformance/harness/fields.ts';
import { checkPackets, type ReceivedPacket } from '../conformance/harness/packet-checker.ts';
import { SpecViolation, requireRule } from '../conformance/harness/reader.ts';

const NOTHING = Buffer.alloc(0);

export class ResponseChecker {
  readonly #decoder: Decoder;
  readonly #topics: Set<string>;
  #isUnread = false;
  #level: ProtocolLevel | null = null;
  #rules: ConnectionRules | null = null;
  #receiveMax = 65_535;
  #rest: Buffer = NOTHING;
  readonly #unacknowledged = new Set<number>();
  /**
   * Identifiers that were unknown when the client acknowledged them. The server may read the acknowledgement
   * before or after it uses them.
   */
  readonly #foretold = new Set<number>();

  /** `topics`: collects the topics that the client publishes to. */
  constructor(packetSizeMax: number, topics: Set<string>) {
    this.#decoder = new Decoder(packetSizeMax);
    this.#topics = topics;
  }

  /** Handles data from the client. */
  onSent(bytes: Buffer): void {
    try {
      if (!this.#isUnread) this.#decoder.push(bytes);
      while (!this.#isUnread) {
        const packet = this.#decoder.next();
        if (packet === null) break;
        this.#note(packet);
      }
    } catch (failure) {
      if (!(failure instanceof MqttViolation)) throw failure;
      this.#isUnread = true;
      this.#level ??= failure.level;
    }
  }

  /** Handles data from the server, and returns the complete packets. Throws `SpecViolation`. */
  onReceived(bytes: Uint8Array): readonly ReceivedPacket[] {
    this.#rest = this.#rest.length === 0 ? Buffer.from(bytes) : Buffer.concat([this.#rest, bytes]);
    const end = completePackets(this.#rest);
    if (end === 0) return [];
    const whole = this.#rest.subarray(0, end);
    this.#rest = this.#rest.subarray(end);
    this.#rules ??= new ConnectionRules({});
    const rules = this.#rules;
    try {
      return this.#check(whole).map((one) => {
        if (one.type === 'publish' && one.id !== null) this.#delivered(one.id);
        return rules.check(one);
      });
    } catch (failure) {
      if (!(failure instanceof SpecViolation)) throw failure;
      const to = this.#level === null ? 'a client of no known version' : `a client of level ${this.#level}`;
      throw new SpecViolation(`${failure.message}, to ${to}: ${whole.toString('hex')}`, { cause: failure });
    }
  }

  /** The server has closed the connection after its last packet. */
  onClosed(): void {
    requireRule(this.#rest.length === 0, 'MQTT 2.2.3', 'a packet that is not whole');
  }

  /** If the client's version is not clear, the answer may be in either. */
  #check(whole: Buffer): readonly ReceivedPacket[] {
    if (this.#level !== null) return checkPackets(this.#level, whole);
    try {
      return checkPackets(4, whole);
    } catch (failure) {
      if (!(failure instanceof SpecViolation)) throw failure;
      return checkPackets(5, whole);
    }
  }

  #note(packet: Packet): void {
    if (this.#level === null && packet.type !== 'connect') {
      // The server reads no more, and answers an unknown version in the oldest one.
      this.#isUnread = true;
      if (packet.type === 'foreignConnect') this.#level = 4;
      return;
    }
    switch (packet.type) {
      case 'connect':
        this.#connected(packet);
        break;
      case 'publish':
        if (packet.topic !== '') this.#topics.add(packet.topic);
        break;
      // A PUBCOMP in the wrong order frees no place.
      case 'puback':
      case 'pubrec':
        if (!this.#unacknowledged.delete(packet.packetId)) this.#foretold.add(packet.packetId);
        break;
      default:
    }
  }

  #connected(connect: Connect): void {
    if (connect.will !== null) this.#topics.add(connect.will.address);
    if (this.#level !== null) return;
    const { level, packetSizeMax, aliasMax, wantsProblemInformation, wantsResponseInformation } = connect;
    this.#level = level;
    this.#receiveMax = connect.receiveMax;
    const size: [PropertyName, number][] =
      packetSizeMax === null ? [] : [['maximumPacketSize', packetSizeMax]];
    this.#rules = new ConnectionRules({
      properties: [
        ...size,
        ['topicAliasMaximum', aliasMax],
        ['requestProblem', wantsProblemInformation ? 1 : 0],
        ['requestResponse', wantsResponseInformation ? 1 : 0],
      ],
    });
  }

  #delivered(id: number): void {
    if (this.#foretold.has(id)) return;
    requireRule(
      !this.#unacknowledged.has(id),
      'MQTT-2.3.1-4, MQTT5-2.2.1-4',
      `identifier ${id} while it is in use`,
    );
    this.#unacknowledged.add(id);
    const { size } = this.#unacknowledged;
    requireRule(
      size <= this.#receiveMax,
      'MQTT5-3.3.4-9',
      `${size} messages to a client that takes ${this.#receiveMax}`,
    );
  }
}

/** Returns the end of the last complete packet. */
function completePackets(bytes: Buffer): number {
  let end = 0;
  for (;;) {
    let size = 0;
    let at = end + 1;
    for (let shift = 0; ; shift += 7) {
      const byte = bytes[at];
      if (byte === undefined) return end;
      at += 1;
      size += (byte & 0x7f) << shift;
      if (byte < 0x80 || shift > 21) break;
    }
    if (at + size > bytes.length) return end;
    end = at + size;
  }
}
