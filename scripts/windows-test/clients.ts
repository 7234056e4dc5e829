/** Clients that send numbered messages, which wait in the pair until the end of the test. */
import { once } from 'node:events';
import { connect, connectAsync } from 'mqtt';
import rhea, { type Connection, type EventContext } from 'rhea';
import { until } from './programs.ts';

/** `send` fulfils with the acknowledgement. After a kill, it stays pending. */
type Sender = Readonly<{ send: (body: string) => Promise<unknown>; close: () => unknown }>;

type Protocol = Readonly<{
  name: 'mqtt' | 'amqp';
  openSender: (url: URL) => Promise<Sender>;
  /** Returns a function that disconnects. */
  receive: (url: URL, onBody: (body: string) => void) => () => unknown;
}>;

const ADDRESS = 'windows-test';
const SESSION = { clientId: 'windows-test', clean: false, reconnectPeriod: 0 };
const ignore = (): void => undefined;

export async function subscribeDurably({ href }: URL): Promise<void> {
  const client = await connectAsync(href, SESSION, false);
  await client.subscribeAsync(ADDRESS, { qos: 1 });
  await client.endAsync();
}

export const MQTT: Protocol = {
  name: 'mqtt',
  openSender: async ({ href }) => {
    const client = (await connectAsync(href, { reconnectPeriod: 0 }, false)).on('error', ignore);
    return { send: (body) => client.publishAsync(ADDRESS, body, { qos: 1 }), close: () => client.end(true) };
  },
  receive: ({ href }, onBody) => {
    const client = connect(href, SESSION).on('error', ignore);
    client.on('message', (_, body) => onBody(body.toString()));
    return () => client.end(true);
  },
};

const connectAmqp = ({ hostname, port }: URL): Connection =>
  rhea
    .create_container()
    .on('error', ignore)
    .on('disconnected', ignore)
    .connect({ host: hostname, port: Number(port), reconnect: false });

export const AMQP: Protocol = {
  name: 'amqp',
  openSender: (url) => {
    const sender = connectAmqp(url).open_sender(ADDRESS);
    const send = (body: string): Promise<unknown> => {
      sender.send({ body, durable: true });
      return once(sender, 'accepted');
    };
    return Promise.resolve({ send, close: () => sender.connection.close() });
  },
  receive: (url, onBody) => {
    const receiver = connectAmqp(url).open_receiver(ADDRESS);
    receiver.on('message', ({ message }: EventContext) => onBody(String(message?.body)));
    return () => receiver.connection.close();
  },
};

/** The messages of one protocol. */
export class Messages {
  readonly protocol: Protocol;
  readonly acknowledged: number[] = [];
  #sent = 0;

  constructor(protocol: Protocol) {
    this.protocol = protocol;
  }

  /**
   * Sends one message after the other, each after the previous acknowledgement. Fulfils after `count` of them, and
   * continues until the returned function is called.
   */
  async startSending(url: URL, count: number): Promise<() => void> {
    const { send, close } = await this.protocol.openSender(url);
    const goal = this.acknowledged.length + count;
    let isStopped = false;
    const sendAll = async (): Promise<void> => {
      while (!isStopped) {
        const number = ++this.#sent;
        await send(String(number).padEnd(1_000));
        this.acknowledged.push(number);
      }
    };
    sendAll().catch(ignore);
    await until(
      () => this.acknowledged.length >= goal,
      () => `${url.href} has not acknowledged ${count} messages`,
    );
    return () => {
      isStopped = true;
      close();
    };
  }

  /** Waits for every acknowledged message, and returns all numbers in the order of their arrival. */
  async receiveAll(url: URL): Promise<number[]> {
    const received: number[] = [];
    const close = this.protocol.receive(url, (body) => received.push(Number(body)));
    const missing = (): number[] => {
      const arrived = new Set(received);
      return this.acknowledged.filter((number) => !arrived.has(number));
    };
    await until(
      () => missing().length === 0,
      () => `${url.href} has lost ${missing().length} acknowledged messages`,
    ).finally(close);
    return received;
  }
}
