/** What this server sends as a client is understood by the server half, and the other way round. */
import { expect, test } from 'vitest';
import { NO_PROPERTIES } from '../../../src/core/broker/index.ts';
import {
  connectPacket,
  Decoder,
  packetWriter,
  PINGREQ,
  REASON,
  ServerDecoder,
  subscribePacket,
  type ConnectPacketFields,
  type ProtocolLevel,
} from '../../../src/core/mqtt/index.ts';

const TERMS: ConnectPacketFields = {
  level: 5,
  clientId: 'lockstep-site7-cloud',
  isClean: false,
  isBridge: true,
  keepAliveSeconds: 60,
  user: 'ünder',
  password: Buffer.from('secret'),
  will: { topic: 'site7/online', payload: '0' },
  packetSizeMax: 1000,
  receiveMax: 20,
};

const asRead = (...packets: readonly Buffer[]): unknown[] => {
  const decoder = new Decoder(10_000);
  decoder.push(Buffer.concat(packets));
  return packets.map(() => decoder.next());
};

test.each<ProtocolLevel>([4, 5])('a client of level %i connects, subscribes and pings', (level) => {
  const [connect, subscribe, ping] = asRead(
    connectPacket({ ...TERMS, level }),
    subscribePacket(level, 7, ['cmd/#', 'ß'], 2),
    PINGREQ,
  );
  expect(connect).toMatchObject({
    type: 'connect',
    level,
    isBridge: level === 4,
    clientId: TERMS.clientId,
    isClean: false,
    keepAliveSeconds: 60,
    userName: 'ünder',
    password: TERMS.password,
    will: { address: 'site7/online', qos: 1, isRetained: true, payload: Buffer.from('0') },
    receiveMax: level === 5 ? 20 : 0xffff,
  });
  expect(subscribe).toMatchObject({
    packetId: 7,
    subscriptions: ['cmd/#', 'ß'].map((filter) => ({ filter, qos: 2, isNoLocal: level === 5 })),
  });
  expect(ping).toEqual({ type: 'pingreq' });
});

test.each<ProtocolLevel>([4, 5])('the answers of a server of level %i are understood', (level) => {
  const writer = packetWriter({
    level,
    isV31: false,
    packetSizeMax: null,
    wantsProblemInformation: true,
    publishCache: null,
  });
  const decoder = new ServerDecoder(10_000, level);
  const sent = [
    writer.connack(true, { receiveMax: 10, packetSizeMax: 500, qosMax: 1, keepAliveSeconds: 30 }),
    writer.suback(7, [REASON.grantedQos1, REASON.notAuthorized]),
    writer.puback(3, REASON.quotaExceeded, { reasonString: 'full', userProperties: [['a', 'b']] }),
    writer.puback(4, REASON.success),
    writer.pubrel(5, REASON.success),
    writer.publish(
      { address: 'cmd/x', payload: Buffer.from('on'), properties: NO_PROPERTIES },
      { qos: 2, packetId: 9, isRetained: false, isDup: true, ids: [], alias: null, expirySeconds: null },
    ),
    writer.pingresp(),
    writer.disconnect(REASON.serverShuttingDown, { reasonString: 'bye' }) ?? Buffer.alloc(0),
  ];
  // One byte at a time.
  const got: unknown[] = [];
  for (const byte of Buffer.concat(sent)) {
    decoder.push(Buffer.from([byte]));
    for (let next = decoder.next(); next !== null; next = decoder.next()) got.push(next);
  }
  const is5 = level === 5;
  expect(got).toMatchObject([
    {
      type: 'connack',
      isPresent: true,
      code: 0,
      receiveMax: is5 ? 10 : 0xffff,
      packetSizeMax: is5 ? 500 : Infinity,
      qosMax: is5 ? 1 : 2,
      keepAliveSeconds: is5 ? 30 : null,
    },
    { type: 'suback', packetId: 7, reasons: [1, is5 ? 0x87 : 0x80] },
    { type: 'puback', packetId: 3, reason: is5 ? 0x97 : 0, reasonString: is5 ? 'full' : '' },
    { type: 'puback', packetId: 4, reason: 0 },
    { type: 'pubrel', packetId: 5, reason: 0 },
    { type: 'publish', topic: 'cmd/x', qos: 2, packetId: 9, isDup: true, payload: Buffer.from('on') },
    { type: 'pingresp' },
    ...(is5 ? [{ type: 'disconnect', reason: 0x8b, reasonString: 'bye' }] : []),
  ]);
});
