/** What OpenWire's codec writes, it reads again, also through the stored form of a message. */
import { gzipSync } from 'node:zlib';
import * as fc from 'fast-check';
import { expect, onTestFinished, test, vi } from 'vitest';
import { ByteWriter } from '../../../src/base/index.ts';
import { amqp, type AmqpValue } from '../../../src/core/amqp/index.ts';
import {
  deliveryIdOf,
  commandPieces,
  encodeCommand,
  fromOpenWire,
  OpenWireDecoder,
  toOpenWire,
  wireFormatInfo,
  type Command,
  type OpenWireMessage,
} from '../../../src/core/openwire/index.ts';
import { fromJavaText, toJavaText } from '../../../src/core/openwire/java-text.ts';
import { decodeEntries, encodeEntries } from '../../../src/core/openwire/primitives.ts';
import type { JmsMessage } from '../../../src/core/translation/index.ts';
import { throughStore } from '../translation/through-store.ts';

const text = fc.oneof(fc.string({ unit: 'binary' }), fc.constantFrom('\0', 'a😀\0', '€'.repeat(9_000)));
const bytes = fc.uint8Array().map((array) => Buffer.from(array));
const simple = fc.oneof<fc.Arbitrary<AmqpValue>[]>(
  fc.constantFrom(null, true, false, { type: 'char', value: 0x20ac } as const),
  text,
  bytes.map(amqp.binary),
  fc.integer({ min: -128, max: 127 }).map(amqp.byte),
  fc.integer({ min: -32_768, max: 32_767 }).map(amqp.short),
  fc.integer().map(amqp.int),
  fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }).map(amqp.long),
  fc.float().map(amqp.float),
  fc.double().map(amqp.double),
);
const entries = fc
  .array(
    fc.tuple(
      fc.string({ unit: 'binary' }),
      fc.oneof(simple, fc.array(simple, { maxLength: 2 }).map(amqp.list)),
    ),
    { maxLength: 3 },
  )
  .map((all) => new Map(all));
const body = fc.oneof(
  fc
    .option(text)
    .map((one) => ({ type: 'TextMessage', body: one === null ? null : Buffer.from(one) }) as const),
  bytes.map((one) => ({ type: 'BytesMessage', body: one }) as const),
  entries.map((one) => ({ type: 'MapMessage', body: amqp.map([...one]) }) as const),
  fc.array(simple).map((one) => ({ type: 'StreamMessage', body: amqp.list(one) }) as const),
  fc.constantFrom(
    { type: 'Message', body: null } as const,
    { type: 'ObjectMessage', body: Buffer.of(0xac, 0xed) } as const,
  ),
);
const headers = fc.record({
  messageId: fc.constantFrom('ID:host-1:1:-1:2:3', 'ID:other'),
  correlationId: fc.oneof(fc.option(text), fc.constantFrom('ID:AMQP_ULONG:7', 'ID:AMQP_BINARY:00FF')),
  replyTo: fc.option(
    fc.record({
      kind: fc.constantFrom('queue', 'topic', 'temporaryQueue', 'temporaryTopic'),
      name: fc.constantFrom('a.b', 'a/b'),
    }),
  ),
  jmsType: fc.option(text),
  timestamp: fc.maxSafeNat(),
  priority: fc.nat(9),
  isPersistent: fc.boolean(),
  groupId: fc.constantFrom(null, 'g'),
  groupSequence: fc.integer(),
  userId: fc.constantFrom(null, 'ann'),
  properties: entries,
});

test('a message keeps its body, headers and types, however its bytes are split', async () => {
  await fc.assert(
    fc.property(body, headers, fc.integer({ min: 1, max: 500 }), (content, fields, step) => {
      const stored = throughStore({ ...content, ...fields, contentType: null, expiration: 0 }, false);
      const id = deliveryIdOf(stored, () => 'ID:lockstep:1:0', 1);
      const sent = toOpenWire(stored, {
        id,
        destination: { kind: 'queue', name: 'q' },
        original: null,
        redeliveries: 0,
      });
      const stream = Buffer.concat([encodeCommand(wireFormatInfo(0)), encodeCommand(sent)]);
      const decoder = Object.assign(new OpenWireDecoder(), { messageSizeMax: Infinity });
      const commands: Command[] = [];
      for (let at = 0; at < stream.length; at += step) {
        decoder.push(stream.subarray(at, at + step));
        for (let next = decoder.next(); next !== null; next = decoder.next()) commands.push(next);
      }
      expect(
        commands.flatMap((one) => ('content' in one ? [fromOpenWire(one, 1e6, false)] : [])),
      ).toMatchObject([{ ...content, ...fields }]);
    }),
  );
});

test("texts have Java's bytes, and half a surrogate pair is replaced", () => {
  expect(toJavaText(Buffer.from('\0😀')).toString('hex')).toBe('c080eda0bdedb880');
  expect(fromJavaText(Buffer.from('eda0bd41', 'hex')).toString()).toMatch(/^\ufffd+A$/);
});

test('nesting and counts are limited before any work is done for them', () => {
  const deep = Array.from({ length: 30 }).reduce<AmqpValue>((inner) => amqp.list([inner]), null);
  expect(() => decodeEntries(encodeEntries([['a', deep]]))).toThrow('24 levels');
  expect(() => decodeEntries(Buffer.from('7fffffff', 'hex'))).toThrow('too many');
});

const hex = (text: string): Buffer => Buffer.from(text.replaceAll(' ', ''), 'hex');

/** Returns the message as it is stored, and as an OpenWire consumer gets it. */
function passedOn(fields: Partial<OpenWireMessage>, change: Partial<JmsMessage> = {}) {
  const decoder = Object.assign(new OpenWireDecoder(), { messageSizeMax: Infinity });
  const destination = { kind: 'queue', name: 'q' } as const;
  const producerId = { kind: 'ProducerId', connection: 'c' } as const;
  decoder.push(
    Buffer.concat(
      [wireFormatInfo(0), { kind: 'TextMessage', producerId, destination, ...fields }].map((one) =>
        encodeCommand(one),
      ),
    ),
  );
  decoder.next();
  const stored = throughStore({ ...fromOpenWire(decoder.next(), 1e6, false), ...change }, false);
  const id = deliveryIdOf(stored, () => 'ID:lockstep:1:0', 1);
  const terms = { id, destination, original: null, redeliveries: 1, mustReachProgram: true };
  decoder.push(encodeCommand(toOpenWire(stored, terms)));
  return { stored, ...decoder.next() };
}

test('a text keeps its bytes between OpenWire clients, in a body, a map, a stream and a property', async () => {
  const samples = fc.constantFrom('4dfc6c', 'f09f9880', 'eda0bd', '00', 'c080').map(hex);
  await fc.assert(
    fc.property(fc.oneof(bytes, samples), (sent) => {
      const value = Buffer.concat([hex('09 00'), Buffer.of(sent.length), sent]);
      const entry = Buffer.concat([hex('0001 6b'), value]);
      const map = Buffer.concat([hex('00000001'), entry]);
      const contents = {
        TextMessage: Buffer.concat([hex('000000'), value.subarray(2)]),
        MapMessage: map,
        StreamMessage: value,
      };
      for (const [kind, content] of Object.entries(contents))
        expect(passedOn({ kind, content }).content).toEqual(content);
      expect(passedOn({ kind: 'Message', properties: map }).properties?.includes(entry)).toBe(true);
    }),
  );
});

test('those bytes count only while the body and the property are unchanged', () => {
  const sent = { content: hex('00000001 fc'), properties: hex('00000001 0001 6b 09 0001 fc') };
  const { content, properties } = passedOn(sent, {
    body: Buffer.from('A'),
    properties: new Map([['k', 'B']]),
  });
  expect([content, decodeEntries(properties ?? null).get('k')]).toEqual([hex('00000001 41'), 'B']);
});

test('the gzip of .NET and the one-byte char of C++ are understood', () => {
  expect(passedOn({ content: gzipSync(hex('00000002 6869')), isCompressed: true }).content).toEqual(
    hex('00000002 6869'),
  );
  const { stored, content } = passedOn({ kind: 'StreamMessage', content: hex('03 61 05 00000007') });
  expect([stored.body, content]).toEqual([
    amqp.list([{ type: 'char', value: 0x61 }, amqp.int(7)]),
    hex('03 61 05 00000007'),
  ]);
});

test('a large text is copied once into its stored form and once into an entry, and its delivery shares the bytes', () => {
  const size = 0x8_0000;
  const sent = passedOn({ content: Buffer.concat([hex('00080000'), Buffer.alloc(size, 'ü')]) });
  const allocators = [vi.spyOn(Buffer, 'allocUnsafe'), vi.spyOn(Buffer, 'allocUnsafeSlow')];
  onTestFinished(() => allocators.forEach((spy) => spy.mockRestore()));
  const copies = (): number =>
    Math.round(allocators.flatMap(({ mock }) => mock.calls).reduce((sum, [bytes]) => sum + bytes, 0) / size);
  const stored = throughStore(fromOpenWire(sent, 1e6, false), false);
  expect(copies()).toBe(1);
  new ByteWriter().bytes(stored.body).u64(1).text('a duplicate ID');
  expect(copies()).toBe(2);
  const pieces = commandPieces(
    toOpenWire(stored, {
      id: sent.messageId,
      destination: sent.destination,
      original: null,
      redeliveries: 0,
    }),
  );
  expect(
    pieces.filter(({ length }) => length >= size).map(({ buffer }) => buffer === stored.body.buffer),
  ).toEqual([true]);
});
