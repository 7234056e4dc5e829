/** rhea, with its own defaults, against a simulated pair. `test/system/amqp.test.ts` has it with real servers. */
import { EventEmitter } from 'node:events';
import rhea, { type Connection, type ConnectionOptions, type EventContext } from 'rhea';
import { expect, onTestFinished, test } from 'vitest';
import { AmqpPair } from '../../../support/memory/amqp-pair.ts';
import { LONG_MS } from '../../../support/memory/test-pair.ts';

/** Connects to both servers in turn. */
function connect(pair: AmqpPair): Connection {
  let attempts = 0;
  const open = (_port: unknown, _host: unknown, _options: unknown, connected: () => void): object => {
    const events = new EventEmitter();
    const { port } = attempts++ % 2 === 0 ? pair.primary : pair.secondary;
    const socket = port.connect(
      { data: (bytes) => events.emit('data', bytes), closed: () => events.emit('end') },
      'amqp',
    );
    process.nextTick(connected);
    return Object.assign(events, {
      write: (bytes: Buffer) => socket.send(bytes),
      end: () => undefined,
      get_id_string: () => 'simulated',
    });
  };
  const options = { reconnect: 1, connection_details: () => ({ connect: open }) };
  const connection = rhea.create_container().connect(options as unknown as ConnectionOptions); // Its types want a host.
  for (const event of ['disconnected', 'connection_error']) connection.on(event, () => undefined);
  onTestFinished(() => {
    connection.set_reconnect(false);
    connection.close();
  });
  return connection;
}

test.each(['crash', 'switchover'] as const)(
  'rhea reconnects after a %s, loses nothing, and sees redeliveries marked',
  async (how) => {
    const pair = await AmqpPair.start();
    const connection = connect(pair);
    const sender = connection.open_sender('orders');
    const firstDeliveries: unknown[] = [];
    const received = new Set<unknown>();
    let [accepted, isInFlight] = [0, false];
    const sendNext = (): void => {
      if (isInFlight || accepted === 40 || !sender.sendable()) return;
      isInFlight = true;
      sender.send({ body: accepted, application_properties: { _AMQ_DUPL_ID: `${accepted}` } });
    };
    connection.on('connection_open', () => (isInFlight = false));
    sender.on('sendable', sendNext).on('accepted', () => {
      [accepted, isInFlight] = [accepted + 1, false];
      sendNext();
    });
    connection.open_receiver('orders').on('message', ({ message }: EventContext) => {
      received.add(message?.body);
      if (!message?.delivery_count) firstDeliveries.push(message?.body);
    });
    expect(await pair.until(() => accepted === 10, LONG_MS)).toBe(true);
    await pair.takeOver(how);
    expect(await pair.until(() => received.size === 40 && pair.lengthOf('orders') === 0, LONG_MS)).toBe(true);
    expect(new Set(firstDeliveries).size).toBe(firstDeliveries.length);
  },
);

test('rhea gets a reply through a dynamic source, from a responder with a selector', async () => {
  const pair = await AmqpPair.start();
  const [client, responder] = [connect(pair), connect(pair)];
  responder
    .open_receiver({ source: { address: 'requests', filter: rhea.filter.selector("colour = 'red'") } })
    .on('message', ({ message }: EventContext) =>
      responder.send({ to: message?.reply_to ?? '', body: `re: ${message?.body}` }),
    );
  const replies: unknown[] = [];
  const receiver = client.open_receiver({ source: { address: '', dynamic: true } });
  receiver.on('message', ({ message }: EventContext) => replies.push(message?.body));
  receiver.on('receiver_open', () => {
    for (const colour of ['blue', 'red'])
      client.send({
        to: 'requests',
        reply_to: receiver.source.address,
        application_properties: { colour },
        body: colour,
      });
  });
  await pair.until(() => replies.length > 0 && pair.lengthOf('requests') === 1, LONG_MS);
  expect([replies, pair.lengthOf('requests')]).toEqual([['re: red'], 1]);
});
