/** A STOMP client that asks for a receipt for each message, and acknowledges each one. */
import { bodyOf, numberIn, QUEUE, Requests, TOPIC, type Delivery, type LogIn } from './client.ts';

const [LF, END] = [10, Buffer.from([0])];

const headOf = (frame: Buffer): string => frame.toString('latin1', 0, frame.indexOf('\n\n') + 1);
const lineStarting = (head: string, start: string): string | undefined =>
  head.split(`\n${start}`, 2)[1]?.split('\n', 1)[0];

function sizeOf(bytes: Buffer): number | null {
  if (bytes[0] === LF) return 1;
  const head = headOf(bytes);
  if (head === '') return null;
  const length = lineStarting(head, 'content-length:');
  const end = length === undefined ? bytes.indexOf(0) : head.length + 1 + Number(length);
  return end < 0 ? null : end + 1;
}

export const stomp: LogIn = async (line, { clientId, isQueue, size, prefetch }) => {
  const destination = isQueue ? `destination:/queue/${QUEUE}` : `destination:/topic/${TOPIC}`;
  const requests = new Requests();
  const write = (head: readonly string[], body: readonly Buffer[] = []): void =>
    line.write(Buffer.from(`${head.join('\n')}\n\n`), ...body, END);
  const ask = (head: readonly string[], body?: readonly Buffer[]): Promise<void> =>
    requests.ask((id) => write([...head, `receipt:${id}`], body));
  let deliver: ((delivery: Delivery) => void) | null = null;
  let transaction: string[] = [];
  const onFrame = (frame: Buffer): void => {
    if (frame[0] === LF) return;
    const head = headOf(frame);
    if (head.startsWith('ERROR')) return line.close(`ERROR ${lineStarting(head, 'message:') ?? ''}`);
    if (!head.startsWith('MESSAGE')) return requests.answer(Number(lineStarting(head, 'receipt-id:') ?? 0));
    const id = `id:${lineStarting(head, 'ack:') ?? ''}`;
    deliver?.({
      number: numberIn(frame.subarray(0, -1)),
      acknowledge: () => write(['ACK', id]),
      giveBack: () => write(['NACK', id]),
    });
  };
  line.read({ sizeOf, onFrame });
  await requests.ask(() => write(['CONNECT', 'accept-version:1.2', `client-id:${clientId}`]), 0);
  return {
    send: (number) =>
      ask(
        ['SEND', destination, 'persistent:true', `content-length:${size}`, ...transaction],
        bodyOf(number, size),
      ),
    subscribe: (onDelivery) => {
      deliver = onDelivery;
      const durable = isQueue ? [] : [`durable-subscription-name:${TOPIC}`];
      return ask([
        'SUBSCRIBE',
        'id:1',
        destination,
        'ack:client-individual',
        `prefetch-count:${prefetch}`,
        ...durable,
      ]);
    },
    begin: async () => {
      transaction = ['transaction:1'];
      await ask(['BEGIN', ...transaction]);
      return () => ask(['COMMIT', ...transaction]);
    },
  };
};
