/** An AMQP 0-9-1 client with confirms or transactions. Its topic is a fanout exchange with a queue for each subscriber. */
import {
  AMQP_091_HEADER,
  Amqp091Decoder,
  contentFrames,
  FRAME_BYTES_MAX,
  methodFrame,
  Properties,
  type Command,
  type MethodDraft,
} from '../../../src/core/amqp091/index.ts';
import { bodyOf, numberIn, QUEUE, type Delivery, type LogIn } from './client.ts';

const [EXCHANGE, PREFETCH_MAX] = ['amq.fanout', 0xffff];
const properties = Properties.NONE.with({ deliveryMode: 2 });

export const amqp091: LogIn = async (line, { clientId, isQueue, size, prefetch }) => {
  const decoder = new Amqp091Decoder();
  /** Both are answered in order. */
  const calls: (() => void)[] = [];
  const unconfirmed: (() => void)[] = [];
  let [confirmed, mode] = [0, 'none' as 'none' | 'confirms' | 'transactions'];
  let deliver: ((delivery: Delivery) => void) | null = null;
  const write = (method: MethodDraft): void =>
    line.write(methodFrame(method.name.startsWith('connection') ? 0 : 1, method));
  const answer = (): Promise<void> => new Promise((resolve) => calls.push(resolve));
  const call = (method: MethodDraft): Promise<void> => {
    write(method);
    return answer();
  };
  const onCommand = ({ method, content }: Command): void => {
    if (method.name === 'connection.close' || method.name === 'channel.close') line.close(method.text);
    else if (method.name === 'basic.nack') line.close('basic.nack');
    else if (method.name === 'basic.ack')
      for (; confirmed < method.tag; confirmed += 1) unconfirmed.shift()?.();
    else if (method.name !== 'basic.deliver') calls.shift()?.();
    else if (content?.body)
      deliver?.({
        number: numberIn(content.body),
        acknowledge: () => write({ name: 'basic.ack', tag: method.tag }),
        giveBack: () => write({ name: 'basic.reject', tag: method.tag, requeue: true }),
      });
  };
  const onFrame = (bytes: Buffer): void => {
    decoder.push(bytes);
    for (let next = decoder.next(); next !== null; next = decoder.next())
      if (next !== 'heartbeat') onCommand(next);
  };
  decoder.messageSizeMax = Infinity;
  line.read({ sizeOf: ({ length }) => length, onFrame });
  line.write(AMQP_091_HEADER);
  await answer();
  await call({ name: 'connection.start-ok', mechanism: 'ANONYMOUS' });
  write({ name: 'connection.tune-ok', frameMax: FRAME_BYTES_MAX });
  await call({ name: 'connection.open', virtualHost: '/' });
  await call({ name: 'channel.open' });
  if (isQueue) await call({ name: 'queue.declare', queue: QUEUE, isDurable: true });
  return {
    send: (number) => {
      if (mode === 'none') {
        mode = 'confirms';
        write({ name: 'confirm.select', noWait: true });
      }
      const method = { name: 'basic.publish', exchange: isQueue ? '' : EXCHANGE, key: QUEUE } as const;
      line.write(
        ...contentFrames(
          1,
          method,
          { properties, body: Buffer.concat(bodyOf(number, size)) },
          FRAME_BYTES_MAX,
        ),
      );
      return mode === 'confirms'
        ? new Promise<void>((resolve) => unconfirmed.push(resolve))
        : Promise.resolve();
    },
    subscribe: async (onDelivery) => {
      const queue = isQueue ? QUEUE : clientId;
      deliver = onDelivery;
      await call({ name: 'queue.declare', queue, isDurable: true });
      if (!isQueue) await call({ name: 'queue.bind', queue, exchange: EXCHANGE });
      await call({ name: 'basic.qos', count: prefetch > PREFETCH_MAX ? 0 : prefetch });
      await call({ name: 'basic.consume', queue });
    },
    begin: async () => {
      mode = 'transactions';
      await call({ name: 'tx.select' });
      return () => call({ name: 'tx.commit' });
    },
  };
};
