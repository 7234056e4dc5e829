/** Reading, selecting and translating single messages. Source: docs/clients/amqp.md. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  amqp,
  AmqpViolation,
  DESCRIPTOR,
  encodeAmqpValue,
  type AmqpValue,
} from '../../../src/core/amqp/index.ts';
import {
  encodeMessageProperties,
  isSelected,
  Message,
  withUserProperties,
  type MessageContent,
  type NamedProperties,
} from '../../../src/core/broker/index.ts';
import { parseSelector } from '../../../src/core/selector/index.ts';
import { mergeAnnotations, readAmqpMessage, toAmqp, toMqtt } from '../../../src/core/translation/index.ts';
import { contentOf } from '../../support/memory/broker-harness.ts';
import {
  amqpContent,
  data,
  dataSections,
  decoded,
  delivered,
  encoded,
  FULL,
  hex,
  incomingOf,
  messageOf,
  mqttView,
  FROM_JMS,
  OUTGOING,
  NAMING,
  NOW,
  sequences,
  types,
} from './samples.ts';

const SEEDED = { seed: 48, numRuns: 300 };
const JMS = { 'x-opt-jms-msg-type': types.wrap_byte(5) };
const ENCODED = 'application/vnd.lockstep.amqp';

const valueBody = (value: AmqpValue): Buffer => encodeAmqpValue(amqp.described(DESCRIPTOR.amqpValue, value));
const asMqtt = (sent: Parameters<typeof amqpContent>[0]) => mqttView(toMqtt(amqpContent(sent)));

const mqttContent = (
  named: Partial<NamedProperties>,
  more: Partial<MessageContent> = {},
): MessageContent => ({
  ...contentOf('plant/7', 'x'),
  properties: encodeMessageProperties({
    ...{ isText: false, contentType: null, responseTopic: null, correlationData: null, user: [] },
    ...named,
  }),
  ...more,
});

test('the broker reads destination, duplicate ID, expiry, priority and group', () => {
  expect(incomingOf(FULL)).toMatchObject({
    ...{ to: 'queue://q', toKind: 'queue', jmsId: 'ID:a:1:1:1-1', explicitId: null },
    expiresAt: NOW + 60_000,
    header: { format: 'amqp', isDurable: true, priority: 7, deliverAt: null, groupId: 'a' },
  });
  expect(incomingOf(Buffer.alloc(0))).toMatchObject({
    ...{ to: null, jmsId: null, expiresAt: null },
    header: { isDurable: false, priority: 4, groupId: null },
  });
});

test('only the IDs of Qpid JMS and _AMQ_DUPL_ID detect duplicates', () => {
  const idOf = (sent: Parameters<typeof incomingOf>[0]) =>
    incomingOf(sent).explicitId ?? incomingOf(sent).jmsId;
  expect([idOf({ message_id: 'ID:1' }), idOf({ message_id: '1', message_annotations: JMS })]).toEqual([
    null,
    null,
  ]);
  expect(incomingOf({ ...FULL, application_properties: { a: 1, _AMQ_DUPL_ID: 'order-1' } })).toMatchObject({
    explicitId: 'order-1',
  });
  expect(
    [17, Buffer.of(1), null].map((id) => idOf({ application_properties: { _AMQ_DUPL_ID: id } })),
  ).toEqual(['17', 'AQ==', null]);
});

test('expiry and delay are in pair time, whatever the clock of a JMS client shows', () => {
  const expiryOf = (at: number) => incomingOf({ absolute_expiry_time: new Date(at) }).expiresAt;
  expect([NOW + 5, 0, -5].map(expiryOf)).toEqual([NOW + 5, null, null]);
  const delayOf = (annotations: object, more = {}) =>
    incomingOf({ message_annotations: annotations, ...more }).header.deliverAt;
  const at = (ms: number) => ({ 'x-opt-delivery-time': types.wrap_long(ms) });
  const skewed = { creation_time: new Date(NOW - 3_600_000) };
  expect(delayOf({ ...JMS, ...at(NOW - 3_598_000) }, skewed)).toBe(NOW + 2_000);
  expect([delayOf(at(NOW + 70), skewed), delayOf(at(NOW - 1))]).toEqual([NOW + 70, null]);
  const delays = [500, 1e300, NaN].map((ms) => delayOf({ 'x-opt-delivery-delay': types.wrap_double(ms) }));
  expect(delays).toEqual([NOW + 500, 8.64e15, null]);
});

test.each([
  ['plain text', Buffer.from('hello'), 'not valid AMQP 1.0'],
  ['an unknown section', hex('005310 45'), 'unknown section'],
  ['properties after the body', hex('005377 40 005373 45'), 'out of order'],
  ['two kinds of body', hex('005375 a000 005377 40'), 'out of order'],
  ['a cut body', hex('005375 a005 00'), 'ends beyond'],
  ['a header that is no list', hex('005370 a100'), 'in place of a list'],
  ['10,001 sections', hex('005375a000'.repeat(10_001)), 'the limit is 10000'],
  [
    'large properties',
    encoded({ application_properties: { a: 'x'.repeat(262_144) } }),
    'the limit is 262144',
  ],
  ['a long group', encoded({ group_id: 'g'.repeat(257) }), 'group-id has 257 characters'],
  ['a long ID', encoded({ application_properties: { _AMQ_DUPL_ID: 'g'.repeat(257) } }), 'the limit is 256'],
])('a message with %s is refused', (_, bytes, why) => {
  const result = readAmqpMessage(bytes, NOW, FROM_JMS);
  expect(result instanceof AmqpViolation && result.message).toContain(why);
});

test('an AMQP consumer gets a new header, and the other sections as they were sent', () => {
  const sent = encoded(FULL);
  const bytes = delivered(messageOf(amqpContent(sent)), { deliveryCount: 2, now: NOW + 1_500 });
  const { delivery_annotations: _, ...passed } = decoded(sent);
  expect(decoded(bytes)).toEqual({ ...passed, ttl: 58_500, delivery_count: 2, first_acquirer: false });
  const from = (each: Buffer): Buffer => each.subarray(each.indexOf(hex('005372')));
  expect(from(bytes)).toEqual(from(sent));
  expect(decoded(delivered(messageOf(amqpContent(sent)), { now: NOW + 60_000 }))['ttl']).toBe(1);
});

test.each([
  [{}, 0],
  [{}, 1],
  [{ durable: false }, 0],
  [{ priority: 5 }, 0],
  [{ ttl: 500 }, 0],
])('a message without reply-to keeps the header %j after %i deliveries', (fields, deliveryCount) => {
  const sent = { durable: true, priority: 4, body: 'a', ...fields };
  const bytes = delivered(messageOf(amqpContent(sent)), { deliveryCount });
  expect(decoded(bytes)).toEqual({ ...sent, first_acquirer: false, delivery_count: deliveryCount });
});

test('annotations of consumers and dead letters are merged, and the others keep their types', () => {
  const content = amqpContent({ ...FULL, message_annotations: { ...JMS, 'x-opt-try': 'sender' } });
  const properties = withUserProperties(content.properties, { 'dead-letter-reason': 'too often' });
  const first = mergeAnnotations(
    null,
    new Map([
      ['x-opt-try', 'first'],
      ['x-opt-by', 'a'],
    ]),
  );
  const annotations = mergeAnnotations(first, new Map([['x-opt-try', 'second']]));
  expect(mergeAnnotations(annotations, new Map([['x-opt-log', 'x'.repeat(16_384)]]))).toBe(annotations);
  const bytes = delivered(messageOf({ ...content, properties }), { annotations });
  expect(decoded(bytes)['message_annotations']).toEqual({
    ...{ 'x-opt-jms-msg-type': 5, 'x-opt-try': 'second', 'x-opt-by': 'a' },
    'x-opt-dead-letter-reason': 'too often',
  });
  expect(bytes.includes(Buffer.concat([Buffer.from('msg-type'), hex('5105')]))).toBe(true);
  expect(decoded(bytes)).toMatchObject({ body: '€ 5', subject: 'order', footer: { 'x-opt-sum': 1 } });
});

test('an MQTT message has its properties in AMQP, with the annotations that Qpid JMS needs', () => {
  const user = ['1', '2'].map((value) => ({ name: 'n', value }));
  const content = mqttContent(
    { isText: true, responseTopic: 'answers/7', correlationData: Buffer.from('c'), user },
    { address: 'office/plant/7', expiresAt: NOW + 5_000 },
  );
  const naming = { ...NAMING, topicNames: 'activemq', topicPrefix: 'office/' } as const;
  const bytes = delivered(messageOf(content), { naming });
  expect(decoded(bytes)).toMatchObject({
    ...{ durable: true, priority: 4, ttl: 5_000, message_id: 'ID:lockstep:12:3', to: 'topic://plant.7' },
    ...{ reply_to: 'topic://answers.7', correlation_id: 'c', content_type: 'text/plain;charset=utf-8' },
    message_annotations: {
      'x-opt-mqtt-user-properties': [
        ['n', '1'],
        ['n', '2'],
      ],
    },
    application_properties: { n: '1' },
  });
  for (const key of ['x-opt-jms-dest', 'x-opt-jms-reply-to'])
    expect(bytes.includes(Buffer.concat([Buffer.from(key), hex('5101')]))).toBe(true);
  const transient = decoded(delivered(new Message({ seq: 0, index: 0 }, mqttContent({}, { qos: 0 }))));
  expect([transient['durable'], transient['message_id']]).toEqual([false, undefined]);
});

test('an AMQP message has its properties in MQTT', () => {
  expect(asMqtt(FULL)).toEqual({
    ...{ payload: '€ 5', isText: true, contentType: 'text/plain' },
    ...{ responseTopic: '$queue/answers', correlation: 'order-17' },
    user: [
      ...['aByte=-1', 'aLong=1099511627776', 'aFloat=1.1', 'aFlag=true', 'colour=red', 'blob=AAE='],
      ...[
        'message-id=ID:a:1:1:1-1',
        'content-encoding=identity',
        'JMSType=order',
        'JMSPriority=7',
        'JMSXGroupID=a',
        'JMSXUserID=ann',
      ],
    ],
  });
  const request = { message_id: 'ID:1', reply_to: 'temp-queue://7' };
  expect(asMqtt(request)).toMatchObject({ responseTopic: '$queue/temp/7', correlation: 'ID:1' });
  const naming = { ...NAMING, topicNames: 'activemq', topicPrefix: 'office/' } as const;
  expect(mqttView(incomingOf({ reply_to: 'topic://a.b' }, naming)).responseTopic).toBe('a/b');
});

test('values that would end the connection of an MQTT client are replaced, cut or left out', () => {
  const { user, ...rest } = asMqtt({
    ...{ reply_to: 'topic://a/#', correlation_id: 'c'.repeat(65_536) },
    application_properties: { 'a\0': 'one\ntwo\u0085\uffff', long: '€'.repeat(30_000) },
  });
  expect(rest).toMatchObject({ responseTopic: null, correlation: null });
  expect(user).toEqual(['a\ufffd=one two\ufffd\ufffd', `long=${'€'.repeat(21_845)}`]);
});

test('bodies become bytes or JSON', () => {
  const map = amqp.map([
    ['long', amqp.long(2n ** 62n + 1n)],
    [amqp.int(1), amqp.list([null, amqp.double(NaN), amqp.binary(Buffer.of(255)), amqp.timestamp(5)])],
    ['pairs', amqp.map([[amqp.list([]), { type: 'char', value: 65 }]])],
    ['id', { type: 'uuid', value: Buffer.alloc(16, 0xab) }],
  ]);
  expect(asMqtt(valueBody(map)).payload).toBe(
    '{"long":4611686018427387905,"1":[null,"NaN","/w==",5],"pairs":[[[],"A"]],"id":"abababab-abab-abab-abab-abababababab"}',
  );
  const bodies = [
    dataSections([Buffer.from('a'), Buffer.from('b')]),
    sequences([[1], ['x']]),
    'é'.repeat(200),
    7,
    null,
  ];
  expect(bodies.map((body) => asMqtt({ body }).payload)).toEqual(['ab', '[1,"x"]', 'é'.repeat(200), '7', '']);
  expect(asMqtt(hex('005377 a101ff'))).toMatchObject({ isText: false, contentType: null });
});

test.each([
  ['is malformed', hex('005377 c102 02ff')],
  [
    'is nested too deeply',
    valueBody(Array.from({ length: 40 }).reduce<AmqpValue>((inner) => amqp.list([inner]), null)),
  ],
  ['has 99,999 values in ten bytes', hex('005377 f000000005 0001869f 40')],
  ['has more than 4 MiB', valueBody(amqp.list(['x'.repeat(4 * 1024 ** 2)]))],
])('a body that %s reaches MQTT in the encoding of AMQP', (_, bytes) => {
  const content = toMqtt(amqpContent(bytes));
  expect([mqttView(content).contentType, bytes.equals(content.payload)]).toEqual([ENCODED, true]);
});

test('any JSON in a map or list reaches MQTT as the same JSON', async () => {
  const valueOf = (json: unknown): AmqpValue => {
    if (typeof json === 'number') return amqp.double(json);
    if (Array.isArray(json)) return amqp.list(json.map(valueOf));
    if (typeof json !== 'object' || json === null) return json as string | boolean | null;
    return amqp.map(Object.entries(json).map(([key, each]) => [key, valueOf(each)]));
  };
  await fc.assert(
    fc.property(fc.jsonValue({ maxDepth: 5 }), (json) => {
      expect(asMqtt(valueBody(valueOf([json]))).payload).toBe(JSON.stringify([json]));
    }),
    SEEDED,
  );
});

test('an MQTT message that an AMQP client sends back is the same message', async () => {
  const text = fc.string({ unit: fc.constantFrom('a', 'é', '😀', ' ', '-'), maxLength: 300, size: 'medium' });
  const named = fc.record({
    contentType: fc.constantFrom(null, 'application/json'),
    responseTopic: fc.constantFrom(null, 'a/b.c', '$queue/answers', '$temp/7'),
    correlationData: fc.uint8Array({ maxLength: 20 }),
    user: fc.uniqueArray(fc.record({ name: text, value: text }), { selector: ({ name }) => name }),
  });
  await fc.assert(
    fc.property(named, fc.uint8Array({ maxLength: 600, size: 'max' }), (properties, payload) => {
      const content = mqttContent(properties, { payload });
      const back = toMqtt(amqpContent(delivered(new Message({ seq: 0, index: 0 }, content))));
      expect([...back.payload, ...back.properties]).toEqual([...payload, ...content.properties]);
    }),
    SEEDED,
  );
});

const unmatched = (content: MessageContent, texts: readonly string[]): readonly string[] =>
  texts.filter((text) => {
    const selector = parseSelector(text);
    return 'why' in selector || !isSelected(selector, messageOf(content));
  });

test('selectors see the header fields and properties of an AMQP message as JMS names them', () => {
  expect(
    unmatched(amqpContent(FULL), [
      ...[
        "JMSCorrelationID = 'order-17' AND JMSPriority = 7",
        "JMSMessageID = 'ID:a:1:1:1-1'",
        "JMSType = 'order'",
      ],
      ...["JMSDeliveryMode = 'PERSISTENT'", `JMSTimestamp = ${NOW - 9_000}`, 'JMSExpiration = 5'],
      ...[
        "JMSXGroupID = 'a' AND JMSXGroupSeq = 3 AND JMSXUserID = 'ann'",
        'aByte = -1 AND aLong / 3 = 366503875925',
      ],
      ...['aFloat = 1.1f AND aFlag', 'blob IS NOT NULL AND nothing IS NULL', "colour = 'blue'"],
    ]),
  ).toEqual(["colour = 'blue'"]);
  expect(
    unmatched(amqpContent({ message_id: 'm', correlation_id: 5, priority: 200, body: data(Buffer.of(1)) }), [
      "JMSMessageID = 'ID:AMQP_NO_PREFIX:m' AND JMSCorrelationID = 'ID:AMQP_ULONG:5'",
      "JMSPriority = 9 AND JMSDeliveryMode = 'NON_PERSISTENT' AND JMSType IS NULL",
    ]),
  ).toEqual([]);
});

test('selectors see the user properties of MQTT as text', () => {
  const user = ['7', '8'].map((value) => ({ name: 'floor', value }));
  expect(
    unmatched(mqttContent({ user, correlationData: Buffer.from('c') }), [
      ...["floor = '7'", 'floor = 7', "JMSCorrelationID = 'c' AND JMSMessageID = 'ID:lockstep:12:3'"],
      "JMSPriority = 4 AND JMSDeliveryMode = 'PERSISTENT'",
    ]),
  ).toEqual(['floor = 7']);
});

test('a malformed property is null, and hides no other', () => {
  const content = amqpContent(hex('005374 c10c04 a10161 a101ff a10162 5401'));
  expect(unmatched(content, ['a IS NULL AND b = 1'])).toEqual([]);
  expect(mqttView(toMqtt(content)).user).toEqual(['b=1']);
});

test.each([
  ['text/plain', 'latin1', true],
  ['application/json; charset="UTF-8"', 'latin1', true],
  ['text/plain', 'utf8', false],
  ['text/plain;charset=iso-8859-1', 'latin1', false],
  ['image/png', 'latin1', false],
] as const)(
  'an MQTT message with %s in %s is marked as a BytesMessage: %s',
  (contentType, encoding, isMarked) => {
    const message = messageOf(mqttContent({ contentType }, { payload: Buffer.from('21 °C', encoding) }));
    const parts = toAmqp(message, OUTGOING);
    expect(Buffer.concat(parts).includes('x-opt-jms-msg-typeQ\x03')).toBe(isMarked);
  },
);

test('JMSExpiration in a selector is the time that the consumer sees', () => {
  const content = amqpContent({ ttl: 1_000, absolute_expiry_time: new Date(NOW + 990) });
  expect(unmatched(content, [`JMSExpiration = ${NOW + 990}`])).toEqual([]);
  expect(unmatched(amqpContent({ ttl: 1_000 }), [`JMSExpiration = ${NOW + 1_000}`])).toEqual([]);
});
