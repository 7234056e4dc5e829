/** An MQTT client with QoS 1. Only MQTT 5 can ask for a prefetch. */
import {
  connectPacket,
  encodePublish,
  PINGREQ,
  ServerDecoder,
  subscribePacket,
  type ProtocolLevel,
} from '../../../src/core/mqtt/index.ts';
import { bodyOf, FILLER, numberIn, QUEUE, Requests, TOPIC, type Delivery, type LogIn } from './client.ts';

const [PUBLISH, PUBACK, FIRST_REFUSAL] = [3, 4, 0x80];
const HEADER = {
  qos: 1,
  isRetained: false,
  isDup: false,
  ids: [],
  alias: null,
  expirySeconds: null,
} as const;

/** Returns the position after a packet's length; 0 if that has not arrived. */
const lengthEnd = (bytes: Buffer): number => bytes.findIndex((byte, at) => at > 0 && byte < 0x80) + 1;

function sizeOf(bytes: Buffer): number | null {
  const end = lengthEnd(bytes);
  let length = 0;
  for (let at = end - 1; at > 0; at -= 1) length = length * 0x80 + (bytes.readUInt8(at) & 0x7f);
  return end === 0 ? null : end + length;
}

export const mqtt =
  (level: ProtocolLevel): LogIn =>
  async (line, { clientId, isQueue, size, prefetch }) => {
    const address = isQueue ? `$queue/${QUEUE}` : TOPIC;
    const content = { address, payload: FILLER.subarray(0, size), properties: Buffer.alloc(0) };
    const decoder = new ServerDecoder(Infinity, level);
    const requests = new Requests();
    /** A session's messages can arrive before it has subscribed again. */
    const early: Delivery[] = [];
    let deliver = (delivery: Delivery): void => void early.push(delivery);
    const answer = (id: number, isRefused: boolean): void =>
      isRefused ? line.close(`MQTT refused ${id === 0 ? 'the login' : 'a packet'}`) : requests.answer(id);
    const onFrame = (frame: Buffer): void => {
      if (frame.readUInt8(0) >> 4 === PUBLISH) {
        const topicAt = lengthEnd(frame);
        const id = frame.readUInt16BE(topicAt + 2 + frame.readUInt16BE(topicAt));
        const acknowledge = (): void => line.write(Buffer.from([PUBACK << 4, 2, id >> 8, id]));
        return deliver({ number: numberIn(frame), acknowledge });
      }
      decoder.push(frame);
      const packet = decoder.next();
      if (packet?.type === 'connack') answer(0, packet.code !== 0);
      else if (packet?.type === 'puback') answer(packet.packetId, packet.reason >= FIRST_REFUSAL);
      else if (packet?.type === 'suback') answer(packet.packetId, packet.reasons[0] !== 1);
      else if (packet?.type === 'disconnect')
        line.close(`DISCONNECT ${packet.reason} ${packet.reasonString}`);
    };
    line.read({ sizeOf, onFrame });
    line.keepAlive(() => line.write(PINGREQ));
    const login = connectPacket({
      ...{ level, clientId, isClean: isQueue, isBridge: false, user: null, password: null, will: null },
      ...{ keepAliveSeconds: 0, packetSizeMax: 2 * FILLER.length, receiveMax: Math.min(prefetch, 0xffff) },
    });
    await requests.ask(() => line.write(login), 0);
    return {
      send: (number) =>
        requests.ask((packetId) =>
          line.write(encodePublish(level, content, { ...HEADER, packetId }, false), ...bodyOf(number, size)),
        ),
      subscribe: (onDelivery) => {
        deliver = onDelivery;
        early.splice(0).forEach(onDelivery);
        return requests.ask((id) => line.write(subscribePacket(level, id, [address], 1, false)));
      },
    };
  };
