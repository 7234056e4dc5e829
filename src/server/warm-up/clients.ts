/**
 * The clients of the warm-up, without sockets. Each consumes the persistent messages that it sends, and acknowledges them.
 * They fill the fields that the usual libraries fill, because V8 compiles a function again when it meets another kind of value.
 */
import type { ProtocolName } from '../../base/index.ts';
import { amqp, AmqpClient, AmqpWriter, DESCRIPTOR } from '../../core/amqp/index.ts';
import {
  AMQP_091_HEADER,
  Amqp091Decoder,
  contentFrames,
  FRAME_BYTES_MAX,
  methodFrame,
  Properties,
  type MethodDraft,
} from '../../core/amqp091/index.ts';
import {
  connectPacket,
  encodePublish,
  ServerDecoder,
  subscribePacket,
  type ProtocolLevel,
} from '../../core/mqtt/index.ts';
import {
  ACK,
  encodeCommand,
  OpenWireDecoder,
  wireFormatInfo,
  type CommandDraft,
} from '../../core/openwire/index.ts';
import { encodeStompFrame, StompDecoder } from '../../core/stomp/index.ts';
import { splitAddress } from '../../core/translation/index.ts';

type ClientDeps = Readonly<{
  /** Differs for each connection, because the server remembers the IDs of messages. */
  id: string;
  write: (bytes: Uint8Array) => void;
  /** Called when the client has subscribed, and after each message that it has acknowledged. */
  onIdle: () => void;
}>;

/** `send`: the numbers start at 1 on each connection. */
type Client = Readonly<{ receive: (bytes: Buffer) => void; send: (number: number) => void }>;
export type WarmUpClient = (deps: ClientDeps) => Client;

const BODY = Buffer.alloc(200, 'x');
const SIZE_MAX = 64 * 1024;
const PREFETCH = 1_000;

const reading =
  <T>(decoder: { push(bytes: Buffer): void; next(): T | null }, onInput: (input: T) => void) =>
  (bytes: Buffer): void => {
    decoder.push(bytes);
    for (let input = decoder.next(); input !== null; input = decoder.next()) onInput(input);
  };

const [PUBACK, PUBREL] = [0x40, 0x62];

const mqtt =
  (level: ProtocolLevel): WarmUpClient =>
  ({ write, onIdle }) => {
    const address = `warm-up/${level}`;
    const answer = (head: number, packetId: number): void =>
      write(Buffer.of(head, 2, packetId >> 8, packetId & 0xff));
    write(
      connectPacket({
        ...{ level, clientId: address, isClean: false, isBridge: false, keepAliveSeconds: 60 },
        ...{ user: null, password: null, will: null, packetSizeMax: SIZE_MAX, receiveMax: PREFETCH },
      }),
    );
    return {
      receive: reading(new ServerDecoder(SIZE_MAX, level), (packet) => {
        if (packet.type === 'connack') write(subscribePacket(level, 1, [address], 1, false));
        if (packet.type === 'pubrec') answer(PUBREL, packet.packetId);
        if (packet.type === 'publish' && packet.qos === 1) answer(PUBACK, packet.packetId);
        if (packet.type === 'publish' || packet.type === 'suback') onIdle();
      }),
      send: (number) => {
        const qos = number === 1 ? 0 : number === 2 ? 2 : 1;
        const header = { isRetained: false, isDup: false, ids: [], alias: null, expirySeconds: null };
        const content = { address, payload: BODY, properties: Buffer.alloc(0) };
        write(encodePublish(level, content, { qos, packetId: number, ...header }, true));
      },
    };
  };

const amqp10: WarmUpClient = ({ id, write, onIdle }) => {
  const address = 'queue://amqp';
  const open = { properties: new Map([['product', 'QpidJMS']]) };
  const client = new AmqpClient({ containerId: id, open, write });
  const sender = client.sender(address, {}, { senderSettleMode: 'unsettled' });
  const receiver = client.receiver(address, {
    onAttach: () => {
      client.flow(receiver, PREFETCH);
      onIdle();
    },
    onMessage: (_, delivery) => {
      client.settle(delivery);
      onIdle();
    },
  });
  client.flush();
  return {
    receive: (bytes) => client.receive(bytes),
    send: (number) => {
      const writer = new AmqpWriter();
      writer.descriptor(DESCRIPTOR.header).value(amqp.list([true]));
      writer
        .descriptor(DESCRIPTOR.messageAnnotations)
        .value(amqp.fields([['x-opt-jms-msg-type', amqp.byte(3)]]));
      writer.descriptor(DESCRIPTOR.properties).value(amqp.list([`ID:${id}:1:1:1-${number}`, null, address]));
      client.send(sender, writer.descriptor(DESCRIPTOR.data).binary(BODY).take(), () => undefined);
      client.flush();
    },
  };
};

const amqp091: WarmUpClient = ({ write, onIdle }) => {
  const queue = 'amqp091';
  const call = (channel: number, ...methods: readonly MethodDraft[]): void =>
    write(Buffer.concat(methods.map((method) => methodFrame(channel, method))));
  const content = { properties: Properties.NONE.with({ deliveryMode: 2 }), body: BODY };
  write(AMQP_091_HEADER);
  call(
    0,
    { name: 'connection.start-ok', mechanism: 'PLAIN', response: Buffer.from('\0\0') },
    { name: 'connection.tune-ok', frameMax: FRAME_BYTES_MAX, channelMax: 1 },
    { name: 'connection.open', virtualHost: '/' },
  );
  return {
    receive: reading(Object.assign(new Amqp091Decoder(), { messageSizeMax: SIZE_MAX }), (input) => {
      if (input === 'heartbeat') return;
      const { method } = input;
      if (method.name === 'connection.open-ok')
        call(
          1,
          { name: 'channel.open' },
          { name: 'confirm.select' },
          { name: 'queue.declare', queue, isDurable: true },
          { name: 'queue.bind', queue, exchange: 'amq.topic', key: '*' },
          { name: 'basic.consume', queue },
        );
      if (method.name === 'basic.deliver') call(1, { name: 'basic.ack', tag: method.tag });
      if (method.name === 'basic.deliver' || method.name === 'basic.consume-ok') onIdle();
    }),
    send: (number) => {
      const method = {
        name: 'basic.publish',
        exchange: number % 2 === 0 ? '' : 'amq.topic',
        key: queue,
      } as const;
      write(Buffer.concat(contentFrames(1, method, content, FRAME_BYTES_MAX)));
    },
  };
};

const openWire: WarmUpClient = ({ id, write, onIdle }) => {
  const destination = splitAddress('queue://openwire');
  const ids = { connection: `ID:${id}`, session: 1, value: 1 };
  const producerId = { kind: 'ProducerId', ...ids } as const;
  const consumerId = { kind: 'ConsumerId', ...ids } as const;
  const content = Buffer.concat([Buffer.of(0, 0, 0, BODY.length), BODY]);
  const SUBSCRIBING = 4;
  let commands = 0;
  const call = (command: Exclude<CommandDraft, { kind: 'WireFormatInfo' }>, responseRequired = true): void =>
    write(encodeCommand({ commandId: (commands += 1), responseRequired, ...command }));
  write(encodeCommand(wireFormatInfo(0)));
  return {
    receive: reading(Object.assign(new OpenWireDecoder(), { messageSizeMax: SIZE_MAX }), (command) => {
      if (command.kind === 'WireFormatInfo') {
        const { connection, session } = ids;
        const connectionId = { kind: 'ConnectionId', connection } as const;
        call({ kind: 'ConnectionInfo', connectionId, clientId: id, isFaultTolerant: true });
        call({ kind: 'SessionInfo', sessionId: { kind: 'SessionId', connection, session } });
        call({ kind: 'ProducerInfo', producerId, destination });
        call({ kind: 'ConsumerInfo', consumerId, destination, prefetch: PREFETCH, dispatchAsync: true });
      }
      if (command.kind === 'Response' && command.correlationId === SUBSCRIBING) onIdle();
      if (command.kind !== 'MessageDispatch') return;
      const last = command.message?.messageId ?? null;
      call(
        { kind: 'MessageAck', destination, consumerId, ackType: ACK.standard, first: last, last, count: 1 },
        false,
      );
      onIdle();
    }),
    send: (sequence) =>
      call({
        kind: sequence % 2 === 0 ? 'TextMessage' : 'BytesMessage',
        messageId: { kind: 'MessageId', producerId, sequence },
        ...{ producerId, destination, content, isPersistent: true, priority: 4, timestamp: 1.8e12 },
      }),
  };
};

const stomp: WarmUpClient = ({ write, onIdle }) => {
  const destination = '/queue/stomp';
  const call = (command: string, headers: Readonly<Record<string, string>>, body?: Buffer): void =>
    write(encodeStompFrame('1.2', command, Object.entries(headers), body));
  call('CONNECT', { 'accept-version': '1.2' });
  return {
    receive: reading(new StompDecoder(), (frame) => {
      if (frame.command === 'CONNECTED')
        call('SUBSCRIBE', { id: '1', destination, ack: 'client-individual', receipt: 'subscribed' });
      if (frame.command === 'MESSAGE') call('ACK', { id: frame.need('ack') });
      if (frame.command === 'MESSAGE' || frame.get('receipt-id') === 'subscribed') onIdle();
    }),
    send: (number) => call('SEND', { destination, persistent: 'true', receipt: `${number}` }, BODY),
  };
};

/** By the protocol of their listener. */
export const CLIENTS: Readonly<Record<ProtocolName, readonly WarmUpClient[]>> = {
  mqtt: [mqtt(4), mqtt(5)],
  amqp: [amqp10, amqp091],
  openwire: [openWire],
  stomp: [stomp],
};
