/** An AMQP client with one link. */
import {
  ACCEPTED,
  amqp as value,
  AmqpClient,
  amqpSource,
  AmqpWriter,
  DESCRIPTOR,
  type AmqpError,
  type AmqpOutcome,
} from '../../../src/core/amqp/index.ts';
import { bodyOf, numberIn, QUEUE, TOPIC, type LogIn } from './client.ts';

const [PROTOCOL_HEADER, HEADER_BYTES, BINARY_32] = [Buffer.from('AMQP').readUInt32BE(), 8, 0xb0];
const FAILED: AmqpOutcome = {
  type: 'modified',
  isFailed: true,
  isUndeliverableHere: false,
  annotations: new Map(),
};

function sizeOf(bytes: Buffer): number | null {
  if (bytes.length < HEADER_BYTES) return null;
  return bytes.readUInt32BE(0) === PROTOCOL_HEADER ? HEADER_BYTES : bytes.readUInt32BE(0);
}

/** Returns what precedes the body of a durable message. */
function startOf(size: number): Buffer {
  const writer = new AmqpWriter();
  writer.descriptor(DESCRIPTOR.header).value(value.list([true]));
  const start = Buffer.concat([
    writer.descriptor(DESCRIPTOR.data).take(),
    Buffer.from([BINARY_32, 0, 0, 0, 0]),
  ]);
  start.writeUInt32BE(size, start.length - 4);
  return start;
}

export const amqp: LogIn = async (line, { clientId, isQueue, size, prefetch }) => {
  const address = isQueue ? `queue://${QUEUE}` : `topic://${TOPIC}`;
  const start = startOf(size);
  const onEnd = (error: AmqpError | null): void => line.close(error?.description ?? 'the AMQP link ended');
  const client: AmqpClient = new AmqpClient({
    containerId: clientId,
    write: (bytes) => line.write(bytes),
    onOutput: () => process.nextTick(() => client.flush()),
    onClose: onEnd,
  });
  const ask = (request: (onOutcome: (outcome: AmqpOutcome | null) => void) => void): Promise<AmqpOutcome> =>
    new Promise((resolve) =>
      request((outcome) => {
        if (outcome?.type === 'accepted' || outcome?.type === 'declared') resolve(outcome);
        else onEnd(outcome?.type === 'rejected' ? outcome.error : null);
      }),
    );
  let sender: ReturnType<AmqpClient['sender']> | null = null;
  let transactionId: Buffer | null = null;
  const onFrame = (frame: Buffer, dropped: number): void => {
    if (dropped > 0) frame.writeUInt32BE(frame.length);
    client.receive(frame);
  };
  line.read({ sizeOf, onFrame });
  line.keepAlive(() => client.heartbeat());
  return Promise.resolve({
    send: (number) => {
      const link = (sender ??= client.sender(address, { onDetach: onEnd }));
      const payload = Buffer.concat([start, ...bodyOf(number, size)]);
      return ask((onOutcome) => client.send(link, payload, onOutcome, transactionId));
    },
    subscribe: (onDelivery) =>
      new Promise<void>((resolve) => {
        let unsettled = 0;
        const settle = (id: number, outcome: AmqpOutcome): void => {
          client.settle(id, outcome);
          unsettled -= 1;
          if (link.credit + unsettled <= prefetch / 2) client.flow(link, prefetch - unsettled);
        };
        const onMessage = (payload: Buffer, id: number): void => {
          unsettled += 1;
          const [acknowledge, giveBack] = [() => settle(id, ACCEPTED), () => settle(id, FAILED)];
          onDelivery({ number: numberIn(payload), acknowledge, giveBack });
        };
        const link = client.receiver(
          null,
          { onAttach: ({ source }) => (source === null ? undefined : resolve()), onDetach: onEnd, onMessage },
          { name: TOPIC, source: amqpSource({ address, durable: isQueue ? 0 : 1 }) },
        );
        client.flow(link, prefetch);
      }),
    begin: async () => {
      const outcome = await ask((onOutcome) => client.declare(onOutcome));
      if (outcome.type !== 'declared') throw new Error('the server accepted a declare without a transaction');
      transactionId = outcome.transactionId;
      return () => ask((onOutcome) => client.discharge(outcome.transactionId, false, onOutcome));
    },
  });
};
