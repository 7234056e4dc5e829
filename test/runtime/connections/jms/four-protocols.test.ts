/** Text, bytes, properties, and a request with its reply pass from each protocol to each. */
import { generate, parser } from 'mqtt-packet';
import { expect, test } from 'vitest';
import { PROTOCOL_NAMES, required, type ProtocolName } from '../../../../src/base/index.ts';
import { amqpTarget } from '../../../../src/core/amqp/index.ts';
import { decodeEntries, encodeEntries } from '../../../../src/core/openwire/primitives.ts';
import { splitAddress, writtenText } from '../../../../src/core/translation/index.ts';
import { data } from '../../../core/translation/samples.ts';
import { AmqpPair } from '../../../support/memory/amqp-pair.ts';
import { OpenWireClient } from '../../../support/memory/openwire-client.ts';
import { frame, StompClient } from '../../../support/memory/stomp-client.ts';

/** `isText`: as the receiver's protocol marks it. */
type Note = Readonly<{
  body: string;
  isText: boolean;
  colour: string;
  correlationId: string;
  replyTo: string;
}>;
/** It receives from `topic`, or else from `replyTo`. Both are in the protocol's own form. */
type Endpoint = Readonly<{
  topic: string;
  replyTo: string;
  send: (to: string, note: Note) => unknown;
  received: () => Note[];
}>;

const ENDPOINTS: Record<ProtocolName, (pair: AmqpPair, isResponder: boolean) => Promise<Endpoint>> = {
  mqtt: async (pair, isResponder) => {
    const [topic, replyTo, notes, v5] = [
      'shop/in',
      'shop/replies',
      [] as Note[],
      { protocolVersion: 5 },
    ] as const;
    const packets = parser(v5).on('packet', (packet) => {
      if (packet.cmd !== 'publish') return;
      const {
        payloadFormatIndicator: isText = false,
        userProperties,
        correlationData,
        responseTopic = '',
      } = packet.properties ?? {};
      notes.push({
        body: String(packet.payload),
        isText,
        colour: String(userProperties?.['colour']),
        correlationId: String(correlationData),
        replyTo: responseTopic,
      });
    });
    const socket = pair.serving.port.connect({
      data: (bytes) => void packets.parse(bytes),
      closed: () => undefined,
    });
    socket.send(generate({ cmd: 'connect', clientId: `mqtt-${isResponder}`, ...v5 }));
    socket.send(
      generate(
        { cmd: 'subscribe', messageId: 1, subscriptions: [{ topic: isResponder ? topic : replyTo, qos: 1 }] },
        v5,
      ),
    );
    await pair.run(400);
    const send: Endpoint['send'] = (to, { body, isText, colour, correlationId, replyTo: responseTopic }) => {
      const properties = {
        payloadFormatIndicator: isText,
        userProperties: { colour },
        correlationData: Buffer.from(correlationId),
        responseTopic,
      };
      socket.send(
        generate(
          {
            cmd: 'publish',
            topic: to,
            payload: body,
            qos: 1,
            messageId: 2,
            dup: false,
            retain: false,
            properties,
          },
          v5,
        ),
      );
    };
    return { topic, replyTo, send, received: () => notes };
  },
  amqp: async (pair, isResponder) => {
    const client = await pair.connect();
    const { target } = client.answerTo(
      await client.sender(null, { target: amqpTarget({ isDynamic: true }) }),
    );
    const [topic, replyTo] = ['topic://shop/in', target?.type === 'target' ? (target.address ?? '') : ''];
    const sender = await client.sender(null);
    await client.consume(isResponder ? topic : replyTo);
    return {
      ...{ topic, replyTo },
      send: (to, note) =>
        client.send(sender, {
          to,
          body: note.isText ? note.body : data(Buffer.from(note.body)),
          application_properties: { colour: note.colour },
          correlation_id: note.correlationId,
          reply_to: note.replyTo,
        }),
      received: () =>
        client.received.map(
          ({ message: { body, content_type, application_properties, correlation_id, reply_to } }) => ({
            body: typeof body === 'string' ? body : String((body as { content: Buffer }).content),
            isText: typeof body === 'string' || String(content_type).startsWith('text/'),
            colour: (application_properties as Note).colour,
            correlationId: String(correlation_id),
            replyTo: String(reply_to),
          }),
        ),
    };
  },
  openwire: async (pair, isResponder) => {
    const client = await OpenWireClient.connect(pair);
    const [topic, replyTo] = ['topic://shop.in', `temp-queue://${client.id}:1`];
    client.write({ kind: 'DestinationInfo', destination: splitAddress(replyTo) });
    await client.consume(isResponder ? topic : replyTo);
    return {
      ...{ topic, replyTo },
      send: (to, { body, isText, colour, correlationId, replyTo: reply }) => {
        const message = client.message(to, body, {
          properties: encodeEntries([['colour', colour]]),
          correlationId,
          replyTo: splitAddress(reply),
        });
        client.write(isText ? message : { ...message, kind: 'BytesMessage', content: Buffer.from(body) });
      },
      received: () =>
        client.messages.map(({ kind, content, properties, correlationId, replyTo: reply }) => ({
          body: content?.toString('utf8', kind === 'TextMessage' ? 4 : 0) ?? '',
          isText: kind === 'TextMessage',
          colour: decodeEntries(properties).get('colour') as string,
          correlationId: correlationId ?? '',
          replyTo: writtenText(required(reply, 'a reply address')),
        })),
    };
  },
  // In 1.0, a length marks a body as bytes.
  stomp: async (pair, isResponder) => {
    const client = await StompClient.connect(pair, 'accept-version:1.0');
    const [topic, replyTo] = ['/topic/shop.in', '/temp-queue/mine'];
    await client.send(frame(`SUBSCRIBE|destination:${isResponder ? topic : replyTo}`));
    return {
      ...{ topic, replyTo },
      send: (to, note) =>
        client.send(
          frame(
            `SEND|destination:${to}|colour:${note.colour}|correlation-id:${note.correlationId}|reply-to:${note.replyTo}${note.isText ? '' : `|content-length:${note.body.length}`}`,
            note.body,
          ),
        ),
      received: () =>
        client.messages.map(({ body, headers }) => ({
          body,
          isText: !('content-length' in headers),
          colour: headers['colour'] ?? '',
          correlationId: headers['correlation-id'] ?? '',
          replyTo: headers['reply-to'] ?? '',
        })),
    };
  },
};

test.each(PROTOCOL_NAMES.flatMap((from) => PROTOCOL_NAMES.map((to) => [from, to] as const)))(
  'from %s to %s',
  async (from, to) => {
    const pair = await AmqpPair.start();
    const [requester, responder] = [await ENDPOINTS[from](pair, false), await ENDPOINTS[to](pair, true)];
    const notes = [
      { body: 'größe: 5 €', isText: true, colour: 'grün', correlationId: 'order-1' },
      { body: '\0\x01\n\0', isText: false, colour: 'a:b', correlationId: 'ID:2' },
    ];
    for (const note of notes) {
      await requester.send(requester.topic, { ...note, replyTo: requester.replyTo });
      await pair.run(200);
      const request = required(responder.received().at(-1), 'the request');
      await responder.send(request.replyTo, request);
      await pair.run(200);
    }
    expect([responder.received(), requester.received()]).toMatchObject([notes, notes]);
  },
);

test('OpenWire programs find the content-type of STOMP in a property', async () => {
  const pair = await AmqpPair.start();
  const [stomp, java] = [await StompClient.connect(pair), await OpenWireClient.connect(pair)];
  await stomp.send(frame('SEND|destination:/queue/q|content-type:application/json', 'first'));
  await java.consume('q');
  expect(decodeEntries(java.messages[0]?.properties ?? null).get('content-type')).toBe('application/json');
});

test('subscribers of a topic share its conversion only within their protocol', async () => {
  const pair = await AmqpPair.start();
  const [first, stomp, second] = [
    await OpenWireClient.connect(pair),
    await StompClient.connect(pair),
    await OpenWireClient.connect(pair),
  ];
  for (const java of [first, second]) await java.consume('topic://t');
  await stomp.send(frame('SUBSCRIBE|id:1|destination:/topic/t'));
  for (const text of ['a', 'ü']) await first.request(first.message('topic://t', text));
  expect([first.texts, second.texts, stomp.messages.map(({ body }) => String(body))]).toEqual([
    ['a', 'ü'],
    ['a', 'ü'],
    ['a', 'ü'],
  ]);
});
