/** STOMP clients on a simulated pair. Source: docs/clients/stomp.md. */
import { expect, test } from 'vitest';
import { AmqpPair, textMessage } from '../../../support/memory/amqp-pair.ts';
import { frame, StompClient } from '../../../support/memory/stomp-client.ts';
import { guarded } from '../amqp/guarded-pair.ts';
import { addSmallQueue, deadLetterReasons } from '../jms/small-queue.ts';

const send = (body: string, more = ''): string => frame(`SEND|destination:/queue/q${more}`, body);
const subscribe = (more = ''): string => frame(`SUBSCRIBE|id:1|destination:/queue/q${more}`);

async function connected(headers?: string) {
  const pair = await AmqpPair.start();
  return { pair, client: await StompClient.connect(pair, headers) };
}

test('when a receipt arrives, both servers have everything that came before it (Ack)', async () => {
  const { pair, client } = await connected();
  await client.send(send('a'), subscribe('|ack:client'));
  client.socket.send(
    Buffer.from(
      frame('SEND|destination:/queue/other') +
        client.answer('ACK', 'a') +
        frame('BEGIN|transaction:t') +
        frame('COMMIT|transaction:t|receipt:r'),
    ),
  );
  await pair.until(() => client.frames.at(-1)?.command === 'RECEIPT', 1_000);
  await pair.takeOver('crash');
  expect([pair.lengthOf('q'), pair.lengthOf('other')]).toEqual([0, 1]);
});

test('a script may close right after its SEND, even before its login is checked or at a full queue', async () => {
  const pair = await guarded();
  await addSmallQueue(pair, 1);
  for (const queue of ['small', 'small', 'a.*']) {
    const { socket } = new StompClient(pair);
    socket.send(
      Buffer.from(frame('CONNECT|login:ann|passcode: ann') + frame(`SEND|destination: /queue/${queue}`, 'a')),
    );
    socket.close();
  }
  await pair.run(1_000);
  expect(pair.codes).toEqual(
    expect.arrayContaining(['primary: LS_AMQP_ADDRESS', 'primary: LS_JMS_UNSTORED']),
  );
  await addSmallQueue(pair, 5);
  expect(pair.lengthOf('small')).toBe(2);
});

test('client is cumulative, NACK is a failure or a dead letter, and an unknown ID is ignored', async () => {
  const { pair, client } = await connected();
  expect(
    await client.send(
      ...['a', 'b', 'c', 'd'].map((body) => send(body)),
      subscribe('|ack:client|prefetch-count:2|receipt:s'),
    ),
  ).toEqual(['RECEIPT s', 'a', 'b']);
  expect(await client.send(client.answer('ACK', 'b'))).toEqual(['c', 'd']);
  expect(await client.send(client.answer('NACK', 'c'))).toEqual(['c*']);
  expect(
    await client.send(client.answer('NACK|requeue:false', 'd'), client.answer('ACK|receipt:r', 'a')),
  ).toEqual(['RECEIPT r']);
  expect([pair.lengthOf('q'), deadLetterReasons(pair, 'q')]).toEqual([1, ['a client rejected it']]);
  expect(await client.send(frame('UNSUBSCRIBE|id:1'), subscribe())).toEqual(['c*']);
  expect(pair.lengthOf('q')).toBe(0);
});

test('a transaction has sends and acknowledgements, and DISCONNECT aborts it', async () => {
  const { pair, client } = await connected();
  await client.send(send('a'), send('b'), subscribe('|ack:client-individual'));
  const work = (body: string) => [
    frame('BEGIN|transaction:t'),
    frame('SEND|destination:/queue/out|transaction:t'),
    client.answer('ACK|transaction:t', body),
  ];
  expect(
    await client.send(
      ...work('b'),
      frame('ABORT|transaction:t'),
      ...work('b'),
      frame('COMMIT|transaction:t|receipt:c'),
      ...work('a'),
      frame('DISCONNECT|receipt:d'),
    ),
  ).toEqual(['RECEIPT c', 'RECEIPT d']);
  expect([pair.lengthOf('out'), client.isEnded]).toEqual([1, false]);
  expect(await (await StompClient.connect(pair)).send(subscribe())).toEqual(['a*']);
  await pair.run(5_000);
  expect(client.isEnded).toBe(true);
});

test.each([
  ['|client-id:shop', 'activemq.subscriptionName:news'],
  ['|client-id:shop', 'durable-subscription-name:news'],
  ['', 'durable:true|auto-delete:false'],
])('a durable subscription collects until it is deleted: %s %s', async (login, durable) => {
  const { client } = await connected(`accept-version:1.1${login}`);
  const open = frame(`SUBSCRIBE|id:1|destination:/topic/news.>|selector:kind = 'a'|${durable}`);
  const publish = ['a', 'b'].map((kind) => frame(`SEND|destination:/topic/news.local|kind:${kind}`, kind));
  expect(await client.send(open, frame('UNSUBSCRIBE|id:1'), ...publish, open)).toEqual(['a']);
  expect(client.messages[0]?.headers['destination']).toBe('/topic/news.local');
  expect(await client.send(frame(`UNSUBSCRIBE|id:1|${durable}`), ...publish, open)).toEqual([]);
});

test.each([
  'size > 3',
  '3 < size',
  'size = 10',
  'size * 2 BETWEEN 9.5 AND 20',
  'big = TRUE',
  "big AND size = '10'",
  'big OR FALSE',
])(
  'the selector %s converts the text of a header, and an ACK may repeat content-length',
  async (selector) => {
    const { pair, client } = await connected();
    await client.send(
      send('a', '|size:2.5|big:false'),
      send('b', '|size:10|big:True'),
      send('c', '|size:x|big:x'),
    );
    expect(await client.send(subscribe(`|ack:client|selector:${selector}`))).toEqual(['b']);
    await client.send(client.answer('ACK|content-length:1|receipt:r', 'b'));
    expect(pair.lengthOf('q')).toBe(2);
  },
);

test('an UNSUBSCRIBE deletes a durable subscription without repeating its x-queue-name', async () => {
  const { pair, client } = await connected();
  const durable = 'id:1|durable:true|auto-delete:false';
  await client.send(frame(`SUBSCRIBE|destination:/topic/t|x-queue-name:audit|${durable}`));
  expect(pair.server.broker.queues.all()).toHaveLength(1);
  await client.send(frame(`UNSUBSCRIBE|${durable}`));
  expect(pair.server.broker.queues.all()).toEqual([]);
});

const DURABLE = 'id:sub-0|durable:true|auto-delete:false';
const durably = (name?: string): string =>
  frame(`SUBSCRIBE|destination:/topic/t|${DURABLE}${name === undefined ? '' : `|x-queue-name:${name}`}`);
const ORDERS = ['a', 'b'].map((body) => frame('SEND|destination:/topic/t', body));

test('a new subscription with x-queue-name neither joins nor deletes one that has its id, also after a failover', async () => {
  const { pair, client } = await connected();
  await client.send(durably(), frame('DISCONNECT'));
  await pair.takeOver('crash');
  const [billing, archive] = [await StompClient.connect(pair), await StompClient.connect(pair)];
  expect(await billing.send(durably('billing'), ...ORDERS)).toEqual(['a', 'b']);
  expect(
    await (await StompClient.connect(pair)).send(frame(`UNSUBSCRIBE|${DURABLE}|x-queue-name:other`)),
  ).toEqual([expect.stringContaining('ERROR')]);
  expect(await archive.send(durably())).toEqual(['a', 'b']);
  await archive.send(frame(`UNSUBSCRIBE|${DURABLE}`));
  expect(pair.server.metadata.read('subscriber/subscription##sub-0')).toBeNull();
});

test('a subscription that an earlier release has stored under its id goes to the first name that asks', async () => {
  const { pair, client } = await connected();
  await client.send(durably(), frame('UNSUBSCRIBE|id:sub-0'), ...ORDERS);
  await pair.commit(pair.server.metadata.operation('subscriber/subscription##sub-0', '', null));
  const [billing, audit] = [await StompClient.connect(pair), await StompClient.connect(pair)];
  expect(await billing.send(durably('billing'), frame('UNSUBSCRIBE|id:sub-0'), durably('billing'))).toEqual([
    'a',
    'b',
  ]);
  expect(await audit.send(durably('audit'), ...ORDERS)).toEqual(['a', 'b']);
  expect(billing.messages).toHaveLength(4);
});

test('with a client-id, x-queue-name finds its subscription under any id, and one of an earlier release under its own', async () => {
  const { pair, client: sender } = await connected();
  const visit = async (
    ...subscriptions: (readonly [id: number, topic: string, name: string])[]
  ): Promise<string[]> => {
    const client = await StompClient.connect(pair, 'accept-version:1.2|client-id:shop');
    const terms = 'durable:true|auto-delete:false';
    await client.send(
      ...subscriptions.map(([id, topic, name]) =>
        frame(`SUBSCRIBE|id:${id}|destination:/topic/${topic}|${terms}${name}`),
      ),
    );
    await client.send(frame('DISCONNECT'));
    return client.messages.map(({ body }) => body).sort();
  };
  await visit(
    [0, 'a', '|x-queue-name:A'],
    [1, 'b', '|x-queue-name:B'],
    [2, 'c', '|activemq.subscriptionName:2'],
  );
  await sender.send(
    ...['a', 'b', 'c'].map((topic) => frame(`SEND|destination:/topic/${topic}|persistent:true`, topic)),
  );
  expect(
    await visit([0, 'b', '|x-queue-name:B'], [1, 'a', '|x-queue-name:A'], [2, 'c', '|x-queue-name:C']),
  ).toEqual(['a', 'b', 'c']);
});

test('with a client-id, one x-queue-name for two topics keeps the messages of both', async () => {
  const { pair, client: sender } = await connected();
  const visit = async (): Promise<string[]> => {
    const client = await StompClient.connect(pair, 'accept-version:1.2|client-id:shop');
    const terms = 'durable:true|auto-delete:false|x-queue-name:all';
    const answers = await client.send(
      ...['a', 'b'].map((topic) => frame(`SUBSCRIBE|id:${topic}|destination:/topic/${topic}|${terms}`)),
    );
    await client.send(frame('DISCONNECT'));
    return answers.sort();
  };
  expect(await visit()).toEqual([]);
  await sender.send(...['a', 'b'].map((topic) => frame(`SEND|destination:/topic/${topic}`, topic)));
  expect(await visit()).toEqual(['a', 'b']);
});

test('a misspelt header of SUBSCRIBE gets a warning', async () => {
  const { pair, client } = await connected();
  await client.send(subscribe('|Browser:true'));
  expect(pair.said('Write it as browser')).toBe(true);
});

test('a browser ends, a delay holds, and a time to live runs out', async () => {
  const { client } = await connected();
  expect(await client.send(send('a'), subscribe('|browser:true'))).toEqual(['a', '']);
  expect(client.messages[1]?.headers['browser']).toBe('end');
  await client.send(
    frame('UNSUBSCRIBE|id:1'),
    send('late', '|AMQ_SCHEDULED_DELAY:1000'),
    send('brief', '|x-message-ttl:100'),
  );
  expect([await client.send(subscribe()), await client.send()]).toEqual([['a'], ['late']]);
});

test('a reply reaches a private queue without SUBSCRIBE, and the queue ends with its connection', async () => {
  const { pair, client } = await connected();
  const responder = await StompClient.connect(pair);
  await client.send(send('ping', '|reply-to:/temp-queue/mine'));
  await responder.send(subscribe());
  const reply = frame(`SEND|destination:${responder.messages[0]?.headers['reply-to']}`, 'pong');
  await responder.send(reply);
  expect(client.messages).toMatchObject([{ body: 'pong', headers: { subscription: '/temp-queue/mine' } }]);
  await client.send(frame('DISCONNECT'));
  expect([await responder.send(reply), pair.server.broker.queues.countOf('temporary')]).toEqual([[], 0]);
});

test.each(['1.0', '1.1', '1.2'])('no text adds a header or a frame in version %s', async (version) => {
  const { pair, client } = await connected(`accept-version:${version}`);
  const evil = 'x\r\nevil:1\n\n\0MESSAGE\n';
  const properties = { a: evil, [evil]: 'b', 'evil:c': 'd', ' content-length': '1', subscription: '2' };
  await pair.fill(
    'q',
    textMessage('a\0b', { correlation_id: evil, subject: evil, application_properties: properties }),
  );
  expect(await client.send(subscribe())).toEqual(['a\0b']);
  expect(
    client.messages[0]?.lines.filter((line) => /^\s*(evil|content-length|subscription):|[\r\0]/.test(line)),
  ).toEqual(['subscription:1', 'content-length:3']);
});

test('repeated headers and spaces arrive as they were sent', async () => {
  const { client } = await connected();
  await client.send(send('', '|a: 1 |b:x\\cy\\n|a:2'), subscribe());
  expect(client.messages[0]?.lines.slice(-3)).toEqual(['a: 1 ', 'b:x\\cy\\n', 'a:2']);
});

test.each([
  [frame('SEND'), 'without the header destination'],
  [send('größe', '|content-length:5'), 'Count its bytes'],
  [send('', '|content-length:99999999'), 'amqp.messageSizeMax'],
  [subscribe('|x-stream-offset:first'), 'x-stream-offset'],
  [send('', '|priority:high'), 'priority that is not a number'],
  [send('', '|transaction:t'), 'BEGIN first'],
  [send('', '|transformation:jms-map-json'), 'JSON as text'],
  [send('', '|a:b'.repeat(1_001)), 'the limit is 1000'],
  [frame('SEND|destination:/exchange/x'), '/topic/NAME'],
  [subscribe('|selector:a ='), 'selector'],
  [subscribe('|ack:manual'), 'client-individual'],
  [frame('send'), 'capitals'],
])('bad frame %# gets an ERROR after the earlier receipts', async (bad, cause) => {
  const { pair, client } = await connected();
  expect(await client.send(send('a', '|receipt:r'), bad, send('b'))).toEqual([
    'RECEIPT r',
    expect.stringMatching(`^ERROR .*${cause}`),
  ]);
  expect([client.isEnded, pair.lengthOf('q')]).toEqual([true, 1]);
});

test('only a client that has promised heart-beats is closed for its silence', async () => {
  const { pair, client } = await connected('accept-version:1.2|heart-beat:1000,2000');
  const idle = await StompClient.connect(pair, 'client-id:idle');
  await pair.run(19_000);
  expect([client.heartBeats, client.isEnded]).toEqual([10, false]);
  await pair.run(10_000);
  await expect(StompClient.connect(pair, 'client-id:idle')).rejects.toThrow('in use');
  expect([client.isEnded, idle.isEnded, idle.heartBeats]).toEqual([true, false, 0]);
});

test('a heart-beat follows only a silence of 0.9 intervals', async () => {
  const { pair, client } = await connected('accept-version:1.2|heart-beat:0,6000');
  await client.send(subscribe());
  for (let n = 0; n < 4; n += 1) {
    await pair.run(4_000);
    await client.send(send('job'));
  }
  // The last message came up to 400 ms ago.
  await pair.run(4_900);
  expect(client.heartBeats).toBe(0);
  await pair.run(600);
  expect(client.heartBeats).toBe(1);
  await pair.run(4_700);
  expect(client.heartBeats).toBe(1);
  await pair.run(700);
  expect(client.heartBeats).toBe(2);
});

test('what ActiveMQ accepts ends no connection', async () => {
  const { pair, client } = await connected();
  const frames = [subscribe(), subscribe(), frame('SUBSCRIBE|id:1|destination:/queue/other|x-priority:5')];
  expect(await client.send(...frames, send('a', '|path:C\\temp|reply-to:/reply/x'))).toEqual(['a']);
  expect(client.messages[0]?.lines).toEqual(expect.arrayContaining(['path:C\\\\temp', 'reply-to:/reply/x']));
  expect(await client.send(frame('SEND|destination:/queue/other', 'b'))).toEqual(['b']);
  expect(
    await client.send(frame('UNSUBSCRIBE|id:1'), send('c'), frame('SEND|destination:/queue/other', 'd')),
  ).toEqual([]);
  expect(pair.codes).toContain('primary: LS_AMQP_LITERAL');
});

test('a repeated SUBSCRIBE with other headers replaces the first', async () => {
  const { pair, client } = await connected('accept-version:1.2|client-id:shop');
  const head = 'SUBSCRIBE|id:1|destination:/topic/t';
  await client.send(
    frame(head),
    frame(`${head}|activemq.subscriptionName:all`),
    frame('UNSUBSCRIBE|id:1'),
    frame('SEND|destination:/topic/t'),
  );
  expect([client.messages.length, pair.lengthOf('subscription#shop#all')]).toEqual([0, 1]);
});

test('a switchover ends the connection without an ERROR, and a late reply gets its receipt', async () => {
  const { pair, client } = await connected();
  expect(client.frames[0]?.headers['server']).toMatch(/^Lockstep\/.*ActiveMQ/);
  expect(await client.send(frame('SEND|destination:/remote-temp-queue/gone|receipt:r'))).toEqual([
    'RECEIPT r',
  ]);
  await pair.takeOver('switchover');
  expect([client.isEnded, client.frames.at(-1)?.command]).toEqual([true, 'RECEIPT']);
});

test("Artemis's headers choose the kind of a destination and the time of delivery", async () => {
  const { pair, client } = await connected();
  const { pairClock } = pair.server.amqp.clients()[Symbol.iterator]().next().value.context;
  const at = Math.round(pairClock.toWall(pairClock.now())) + 1_000;
  await client.send(
    frame('SUBSCRIBE|id:1|destination:news|subscription-type:MULTICAST'),
    frame(`SEND|destination:news|destination-type:MULTICAST|AMQ_SCHEDULED_TIME:${at}`, 'a'),
  );
  expect([
    client.messages.length,
    await pair.run(2_000).then(() => client.messages.length),
    pair.lengthOf('news'),
  ]).toEqual([0, 1, null]);
});

test('durable subscriptions with the same id and different topics are different ones', async () => {
  const { pair, client } = await connected();
  const durable = (command: string, topic: string) =>
    frame(`${command}|id:sub-0|durable:true|auto-delete:false${topic && `|destination:/topic/${topic}`}`);
  const visit = async (...frames: string[]) =>
    (await StompClient.connect(pair)).send(...frames, frame('DISCONNECT'));
  const publish = () =>
    client.send(...['orders', 'weather'].map((topic) => frame(`SEND|destination:/topic/${topic}`, topic)));
  await visit(durable('SUBSCRIBE', 'orders'));
  await publish();
  await visit(durable('SUBSCRIBE', 'weather'));
  await publish();
  const lengths = () =>
    pair.server.broker.queues
      .all()
      .map(({ name, queue }) => `${name}: ${queue.length}`)
      .sort();
  expect(lengths()).toEqual(['subscription##sub-0 weather: 1', 'subscription##sub-0: 2']);
  expect(await visit(durable('UNSUBSCRIBE', ''))).toEqual([
    expect.stringContaining('Add the header destination'),
  ]);
  await visit(durable('SUBSCRIBE', 'weather'), durable('UNSUBSCRIBE', ''));
  expect(lengths()).toEqual(['subscription##sub-0: 2']);
});

test('a message keeps all its properties, and arrives once each time that it is sent back with all its headers', async () => {
  const { pair, client } = await connected();
  const properties = {
    priority: 'high',
    destination: 'Oslo',
    transaction: 't-7',
    timestamp: 'noon',
    browser: 'end',
    _AMQ_DUPL_ID: 'order-1',
  };
  await pair.fill('q', textMessage('a', { application_properties: properties }));
  await client.send(subscribe());
  expect(client.messages[0]?.headers).toMatchObject({
    priority: '4',
    'property-priority': 'high',
    'property-destination': 'Oslo',
  });
  const again = () => frame(`SEND|${client.messages.at(-1)?.lines.join('|')}`, 'a');
  expect(await client.send(again(), again())).toEqual(['a']);
  await client.send(frame('UNSUBSCRIBE|id:1'), again());
  const reader = await pair.connect();
  await reader.consume('q');
  expect(reader.received).toMatchObject([{ message: { body: 'a', application_properties: properties } }]);
});
