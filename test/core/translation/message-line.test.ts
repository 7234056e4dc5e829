/** A message is the same after an export and import. Source: docs/operate/queues.md. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { AmqpWriter } from '../../../src/core/amqp/index.ts';
import { timeJson } from '../../../src/core/translation/typed-json.ts';
import { encodeMessageProperties, type MessageContent } from '../../../src/core/broker/index.ts';
import { exportLine, importLine, LineError, withoutExpiry } from '../../../src/core/translation/index.ts';
import { FileLines } from '../../../src/runtime/queues/messages/file-lines.ts';
import { messageViewOf } from '../../../src/server/api/message-view.ts';
import { contentOf } from '../../support/memory/broker-harness.ts';
import { messageFacts } from '../../../src/reports/index.ts';
import {
  amqpContent,
  data,
  dataSections,
  decoded,
  delivered,
  FULL,
  hex,
  messageOf,
  NAMING,
  NOW,
  sequences,
  types,
} from './samples.ts';

const clock = { toWall: (at: number) => at + 5_000, fromWall: (at: number) => at - 5_000 };
const partsOf = (content: MessageContent): string[] => [
  ...exportLine(content, { number: 1, letter: null, clock }),
];
const read = (line: string): MessageContent =>
  importLine(line, { address: '$queue/q', now: NOW, naming: NAMING, clock }).content;
const received = (content: MessageContent) => decoded(delivered(messageOf(content)));
const JMS = { ...FULL, footer: undefined };

test.each([
  ['text', { body: '€ "5"\n' }, '"aByte":{"byte":-1},"aLong":{"long":1099511627776}'],
  ['bytes', { body: data(Buffer.of(0, 255)) }, '"body":{"data":"AP8="}'],
  ['a map', { body: { n: types.wrap_short(3), 7: 'x' } }, '"body":{"map":[["7","x"],["n",{"short":3}]]}'],
  ['a stream', { body: sequences([[true, types.wrap_char(65)]]) }, '"body":{"sequence":[true,{"char":"A"}]}'],
  ['no text', { body: null }, '"body":null'],
  [
    'a delay',
    { message_annotations: { 'x-opt-delivery-delay': 9_000 } },
    '"deliverAt":"2030-03-17T17:46:54.000Z"',
  ],
  ['several sections', { body: dataSections([Buffer.of(1), Buffer.of(2)]) }, '"encoded"'],
  ['a footer', FULL, '"encoded"'],
])('an AMQP message with %s', (_, fields, part) => {
  const content = amqpContent({ ...JMS, ...fields });
  const line = partsOf(content).join('');
  const again = read(line);
  expect(line).toContain(part);
  expect(received(again)).toEqual(received(content));
  expect({ ...again, payload: null }).toEqual({ ...content, payload: null, arrivedAt: NOW });
});

test.each([
  ['81 7fffffffffffffff', '{"long":"9223372036854775807"}'],
  ['82 8000000000000000', '{"double":"-0"}'],
  ['72 7f800000', '{"float":"Infinity"}'],
  ['83 ffffffffffffffff', '{"timestamp":-1}'],
  ['c1 0d 02 a1 09 5f5f70726f746f5f5f 41', '{"map":{"__proto__":true}}'],
  ['e0 04 02 50 01 02', '"body":{"encoded"'],
  ['a1 01 ff', ',"encoded"'],
])('the value %s keeps its bytes', (value, part) => {
  const line = partsOf(amqpContent(hex(`005377 ${value}`))).join('');
  expect([line, read(line).payload]).toEqual([expect.stringContaining(part), hex(`005377 ${value}`)]);
});

test.each([Buffer.from('\ufeff€'), Buffer.of(), Buffer.of(255), Buffer.alloc(1e6, 7)])(
  'MQTT message %#',
  (payload) => {
    const user = ['1', '2'].map((value) => ({ name: 'a', value }));
    const properties = encodeMessageProperties({
      isText: false,
      contentType: 't',
      responseTopic: 'r',
      correlationData: Buffer.of(0),
      user,
    });
    const content: MessageContent = {
      ...contentOf('plant/1', ''),
      payload,
      properties,
      qos: 2,
      isRetained: true,
      expiresAt: NOW,
      arrivedAt: 7,
    };
    const parts = partsOf(content);
    const again = read(parts.join(''));
    expect([{ ...again, payload: null }, payload.equals(again.payload)]).toEqual([
      { ...content, payload: null },
      true,
    ]);
    expect(Math.max(...parts.map(({ length }) => length))).toBeLessThan(600_000);
  },
);

test.each([
  ['{"body": secret}', /^it is not valid JSON$/],
  ['[{"body":"a"}]', /jq -c/],
  ['{}', /either a body/],
  ['{"Body":"a"}', /"Body" is not known/],
  ['{"body":{"order":1}}', /^body must be/],
  ['{"body":{"data":"not base64!"}}', /base64/],
  ['{"properties":{"n":{"byte":128}}}', /properties.n .* -128 to 127/],
  ['{"properties":{"n":9007199254740993}}', /loses digits/],
  ['{"body":"a","expiresAt":"01/02/2030"}', /its zone/],
  ['{"body":"a","deliverAt":"2030-02-30T08:00:00Z"}', /a valid time/],
  ['{"body":"a","address":"$SYS/x"}', /^address/],
  ['{"encoded":"AAAA"}', /not valid AMQP/],
  [`{"body":${'{"list":['.repeat(40)}${']}'.repeat(40)}}`, /levels deep/],
])('a bad line is explained: %#', (line, why) => {
  expect(() => read(line)).toThrow(LineError);
  expect(() => read(line)).toThrow(why);
});

test.each([
  Buffer.from('\ufeff€\r\n\r\n b \r\n\x1a'),
  Buffer.from('€\r\rb'),
  Buffer.from('\ufeff€\r\n\r\nb', 'utf16le'),
  Buffer.from('\ufeff€\n\nb\n', 'utf16le').swap16(),
])('the lines of file %# have their numbers, wherever it is cut', (file) => {
  for (let at = 0; at <= file.length; at += 1) {
    const [lines, found] = [new FileLines(10), new Array<string>()];
    for (const [n, piece] of [file.subarray(0, at), file.subarray(at)].entries())
      for (const line of lines.read(piece, n === 1)) if (line !== '') found.push(`${lines.number} ${line}`);
    expect(found).toEqual(['1 €', '3 b']);
  }
});

test('a line that is too long or not UTF-8 is refused', () => {
  expect(() => [...new FileLines(2).read(Buffer.from('abc'), false)]).toThrow(/more than 2 B/);
  expect(() => [...new FileLines(9).read(Buffer.from('für', 'latin1'), true)]).toThrow(/not UTF-8/);
});

test('without its expiry, a message keeps everything else', () => {
  const content = amqpContent(FULL);
  expect(received(withoutExpiry(content))).toEqual({
    ...received(content),
    ttl: undefined,
    absolute_expiry_time: undefined,
  });
});

test("operators see a JMS message in JMS's words", () => {
  const facts = messageFacts(messageViewOf(amqpContent(FULL), 100)).map((fact) => fact.join(' '));
  expect(facts).toEqual(
    expect.arrayContaining([
      'type TextMessage',
      'JMSMessageID ID:a:1:1:1-1',
      'JMSDestination queue://q',
      'JMSType order',
      'property aFloat = 1.1 (float)',
    ]),
  );
  expect(facts.join()).not.toMatch(/topic|QoS/);
});

test('an export encodes no usual message to check its line, and formats a date only for a new day', () => {
  const content = amqpContent({ message_id: 'ID:1', application_properties: { n: 1 }, body: 'text' });
  partsOf(content);
  const spies = [vi.spyOn(AmqpWriter.prototype, 'take'), vi.spyOn(Date.prototype, 'toISOString')];
  onTestFinished(() => spies.forEach((spy) => spy.mockRestore()));
  expect(partsOf({ ...content, arrivedAt: NOW }).join('')).toContain('"body":"text"');
  partsOf({ ...content, arrivedAt: NOW + 1 });
  expect(spies[0]).not.toHaveBeenCalled();
  expect(spies[1]?.mock.calls.length).toBeLessThanOrEqual(1);
});

test('times are written as Date writes them', () => {
  const times = [0, 0.9, 86_399_999, 86_400_000, 951_782_400_007, NOW, NOW + 3_723_045.5, 2.5e14 - 1];
  expect(times.map(timeJson)).toEqual(times.map((ms) => new Date(ms).toISOString()));
});
