/** For each protocol, a client that connects, subscribes to a new destination, sends a message there, gets it and leaves. */
import { once } from 'node:events';
import { connect } from 'node:net';
import { connect as connectAmqp091 } from 'amqplib';
import { connectAsync } from 'mqtt';
import rhea from 'rhea';

type RoundTrip = (port: number, name: string) => Promise<void>;

const host = '127.0.0.1';

/** Connects, sends the frames, and waits for an answer with this text. */
export async function stompUntil(port: number, frames: string, text: string): Promise<void> {
  const socket = connect({ port, host, noDelay: true }).setEncoding('utf8');
  socket.write(`CONNECT\naccept-version:1.2\n\n\0${frames}`);
  let answers = '';
  for await (const more of socket) if ((answers += String(more)).includes(text)) return;
  throw new Error(`the server has ended the connection: ${answers}`);
}

const mqtt: RoundTrip = async (port, name) => {
  const client = await connectAsync({ host, port, reconnectPeriod: 0 });
  await client.subscribeAsync(`${name}/#`, { qos: 1 });
  const received = new Promise((resolve) => client.once('message', resolve));
  await Promise.all([client.publishAsync(name, 'x', { qos: 1 }), received]);
  await client.endAsync();
};

const amqp: RoundTrip = async (port, name) => {
  const connection = rhea.create_container().connect({ host, port, reconnect: false });
  connection.open_receiver(name);
  const sender = connection.open_sender(name);
  sender.once('sendable', () => sender.send({ durable: true, body: 'x' }));
  await once(connection, 'message');
  connection.close();
  await once(connection, 'connection_close');
};

const amqp091: RoundTrip = async (port, name) => {
  const connection = await connectAmqp091(`amqp://${host}:${port}`, { noDelay: true });
  const channel = await connection.createChannel();
  await channel.assertQueue(name, { exclusive: true });
  await channel.bindQueue(name, 'amq.topic', name);
  channel.publish('amq.topic', name, Buffer.from('x'), { persistent: true });
  await new Promise((resolve, reject) => void channel.consume(name, resolve, { noAck: true }).catch(reject));
  await connection.close();
};

const stomp: RoundTrip = (port, name) =>
  stompUntil(
    port,
    `SUBSCRIBE\nid:1\ndestination:/queue/${name}\n\n\0SEND\ndestination:/queue/${name}\npersistent:true\n\nx\0`,
    'MESSAGE',
  );

export const ROUND_TRIPS = [
  { protocol: 'MQTT', listener: 'mqtt', run: mqtt },
  { protocol: 'AMQP 1.0', listener: 'amqp', run: amqp },
  { protocol: 'AMQP 0-9-1', listener: 'amqp', run: amqp091 },
  { protocol: 'STOMP', listener: 'stomp', run: stomp },
] as const;
