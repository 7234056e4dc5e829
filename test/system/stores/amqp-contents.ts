/** What AMQP clients have left in the stores of format 4: a queue with priorities and duplicate IDs, and a subscription. */
import { once } from 'node:events';
import rhea, { type Connection, type EventContext, type Message, type Receiver } from 'rhea';
import { SERVERS, type ServerName } from '../../../src/base/index.ts';
import { freePorts } from '../../support/free-ports.ts';
import type { PairUnderTest } from '../../support/processes/pair.ts';
import { USER } from './contents.ts';

const QUEUE = 'queue://invoices';
const TOPIC = 'topic://prices';
const INVOICES: readonly Message[] = [
  { body: 'usual', application_properties: { _AMQ_DUPL_ID: 'invoice 1' } },
  { body: 'urgent', priority: 9, group_id: 'north' },
];
const price = (body: string, metal: string): Message => ({ body, application_properties: { metal } });

/** What `readAmqp` returns. */
export const AMQP_GETS = { queue: ['urgent', 'usual', 'new'], subscription: ['old copper', 'new copper'] };

/** Gives both servers a listener, and returns its ports. */
export async function addListeners(
  pair: PairUnderTest,
  listener: 'amqp' | 'openwire' | 'stomp',
): Promise<Record<ServerName, number>> {
  const first = await freePorts(2);
  const ports = { primary: first, secondary: first + 1 };
  for (const name of SERVERS)
    pair.serverSettings[name].push(
      `listeners.${listener}.enabled=true`,
      `listeners.${listener}.port=${ports[name]}`,
    );
  return ports;
}

export async function fillAmqp(port: number): Promise<void> {
  const connection = connect(port);
  await once(subscribe(connection, 0), 'receiver_open');
  await send(connection, QUEUE, INVOICES);
  await send(connection, TOPIC, [price('old tin', 'tin'), price('old copper', 'copper')]);
  await close(connection);
}

/** Sends further messages, of which one is a duplicate and one does not match the selector, and then reads all. */
export async function readAmqp(port: number): Promise<typeof AMQP_GETS> {
  const connection = connect(port);
  await send(connection, QUEUE, [...INVOICES.slice(0, 1), { body: 'new' }]);
  await send(connection, TOPIC, [price('new tin', 'tin'), price('new copper', 'copper')]);
  const queue = await bodiesOf(connection.open_receiver(QUEUE), AMQP_GETS.queue.length);
  const subscription = await bodiesOf(subscribe(connection, 10), AMQP_GETS.subscription.length);
  await close(connection);
  return { queue, subscription };
}

const connect = (port: number): Connection =>
  rhea.create_container({ id: 'accounts' }).connect({ host: '127.0.0.1', port, reconnect: false, ...USER });

const subscribe = (connection: Connection, credit: number): Receiver =>
  connection.open_receiver({
    name: 'copper',
    credit_window: credit,
    source: {
      address: TOPIC,
      durable: 2,
      expiry_policy: 'never',
      filter: rhea.filter.selector("metal = 'copper'"),
    },
  });

async function send(connection: Connection, address: string, messages: readonly Message[]): Promise<void> {
  const sender = connection.open_sender(address);
  await once(sender, 'sendable');
  for (const message of messages) {
    sender.send(message);
    await once(sender, 'accepted');
  }
}

const bodiesOf = (receiver: Receiver, count: number): Promise<string[]> =>
  new Promise((resolve) => {
    const bodies: string[] = [];
    receiver.on('message', ({ message }: EventContext) => {
      if (bodies.push(String(message?.body)) === count) resolve(bodies);
    });
  });

async function close(connection: Connection): Promise<void> {
  connection.close();
  await once(connection, 'connection_close');
}
