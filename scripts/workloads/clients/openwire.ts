/** An OpenWire client with one session, which waits for the answer to each message. */
import {
  ACK,
  encodeCommand,
  OpenWireDecoder,
  TRANSACTION,
  wireFormatInfo,
} from '../../../src/core/openwire/index.ts';
import type { Request } from '../../../src/verify/simulator/jms/openwire-connection.ts';
import { bodyOf, FILLER, numberIn, QUEUE, Requests, TOPIC, type Delivery, type LogIn } from './client.ts';

const SIZE_BYTES = 4;
const BODY_START = FILLER.subarray(0, 16);

let connections = 0;

/** Changes the sizes of a frame and of its body, which precede them. Returns the position of the body. */
function resize(frame: Buffer, change: number): number {
  const bodyAt = frame.indexOf(BODY_START);
  for (const at of [0, bodyAt - SIZE_BYTES]) frame.writeUInt32BE(frame.readUInt32BE(at) + change, at);
  return bodyAt;
}

export const openwire: LogIn = async (line, { clientId, isQueue, size, prefetch }) => {
  const connection = `ID:${clientId}-${(connections += 1)}`;
  const connectionId = { kind: 'ConnectionId', connection } as const;
  const consumerId = { kind: 'ConsumerId', connection, session: 1, value: 1 } as const;
  const producerId = { ...consumerId, kind: 'ProducerId' } as const;
  const destination = isQueue
    ? ({ kind: 'queue', name: QUEUE } as const)
    : ({ kind: 'topic', name: TOPIC } as const);
  const decoder = new OpenWireDecoder();
  const requests = new Requests();
  /** `more`: filler that goes before the command's body. */
  const ask = (command: Request, more = 0): Promise<void> =>
    requests.ask((commandId) => {
      const frame = encodeCommand({ ...command, commandId, responseRequired: true });
      const at = more === 0 ? 0 : resize(frame, more);
      line.write(frame.subarray(0, at), FILLER.subarray(0, more), frame.subarray(at));
    });
  let deliver: ((delivery: Delivery) => void) | null = null;
  let transactionId: { kind: 'LocalTransactionId'; value: number } | null = null;
  let sequence = 0;
  const onFrame = (frame: Buffer, dropped: number): void => {
    if (dropped > 0) resize(frame, -dropped);
    decoder.push(frame);
    const command = decoder.next();
    if (command?.kind === 'Response') return requests.answer(command.correlationId);
    if (command?.kind === 'ExceptionResponse' || command?.kind === 'ConnectionError')
      return line.close(command.exception?.message ?? command.kind);
    if (command?.kind !== 'MessageDispatch' || !command.message?.content) return;
    const { messageId: last, content } = command.message;
    const ack = {
      kind: 'MessageAck',
      consumerId,
      ackType: ACK.individual,
      first: last,
      last,
      count: 1,
    } as const;
    deliver?.({ number: numberIn(content), acknowledge: () => line.write(encodeCommand(ack)) });
  };
  // The decoder is that of the server, for which only a message may be large.
  decoder.peek = () => 'message';
  decoder.messageSizeMax = Infinity;
  line.read({
    sizeOf: (bytes) => (bytes.length < SIZE_BYTES ? null : SIZE_BYTES + bytes.readUInt32BE(0)),
    onFrame,
  });
  line.write(encodeCommand(wireFormatInfo(0)));
  await ask({ kind: 'ConnectionInfo', connectionId, clientId });
  return {
    send: (number) => {
      const messageId = { kind: 'MessageId', producerId, sequence: (sequence += 1) } as const;
      const content = Buffer.concat(bodyOf(number, Math.min(size, 2 * BODY_START.length)));
      const fields = { producerId, messageId, destination, transactionId, content };
      return ask({ kind: 'BytesMessage', isPersistent: true, priority: 4, ...fields }, size - content.length);
    },
    subscribe: (onDelivery) => {
      deliver = onDelivery;
      return ask({
        kind: 'ConsumerInfo',
        consumerId,
        destination,
        prefetch,
        subscriptionName: isQueue ? null : TOPIC,
      });
    },
    begin: async () => {
      transactionId = { kind: 'LocalTransactionId', value: (sequence += 1) };
      const command = { kind: 'TransactionInfo', connectionId, transactionId } as const;
      await ask({ ...command, step: TRANSACTION.begin });
      return () => ask({ ...command, step: TRANSACTION.commit });
    },
  };
};
