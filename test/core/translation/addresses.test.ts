/** The addresses of AMQP clients. Source: docs/clients/amqp.md. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { TOPIC_STYLES, isTopicFilter } from '../../../src/base/index.ts';
import {
  addressText,
  kindOfAddress,
  kindOfCapabilities,
  parseAddress,
  temporaryDestination,
  type DestinationKind,
  type Naming,
} from '../../../src/core/translation/index.ts';
import { incomingOf, NAMING, types } from './samples.ts';

type Setting = Partial<Naming> & Readonly<{ hint?: DestinationKind; use?: 'send' }>;

function parsed(written: string, { hint, use, ...naming }: Setting = {}): string {
  const result = parseAddress(written, hint ?? null, use ?? 'receive', { ...NAMING, ...naming });
  return 'why' in result ? result.why : `${result.kind} ${result.address}`;
}

test.each<readonly [string, Setting, string]>([
  ['A', {}, 'queue $queue/A'],
  ['A', { plainAddress: 'topic' }, 'topic A'],
  ['A', { hint: 'topic' }, 'topic A'],
  ['queue://a.b', { hint: 'topic', topicNames: 'activemq', topicPrefix: 'office/' }, 'queue $queue/a.b'],
  ['/queue/A', {}, 'queue $queue/A'],
  ['$queue/A', { plainAddress: 'topic' }, 'queue $queue/A'],
  ['/topic/a/+', { topicPrefix: 'office/' }, 'topic office/a/+'],
  ['topic://$SYS/#', { topicPrefix: 'office/' }, 'topic $SYS/#'],
  ['7', { hint: 'temporaryQueue' }, 'temporaryQueue $queue/temp/7'],
  ['7', { hint: 'temporaryTopic' }, 'temporaryTopic $temp/7'],
  ['temp-queue://7', {}, 'temporaryQueue $queue/temp/7'],
  ['temp-topic://7', { topicPrefix: 'office/' }, 'temporaryTopic $temp/7'],
  ['queue://temp-queue://7', { hint: 'queue' }, 'temporaryQueue $queue/temp/7'],
  ['topic://temp-topic://7', { topicNames: 'activemq' }, 'temporaryTopic $temp/7'],
  ['topic://plant.*.temp.>', { topicNames: 'activemq' }, 'topic plant/+/temp/#'],
  ['topic://plant.#', { topicNames: 'activemq' }, 'topic plant/#'],
  ['topic://a/b.c', { topicNames: 'activemq' }, 'topic a.b/c'],
  ['topic://plant.#.temp.*', { topicNames: 'fiorano' }, 'topic plant/+/temp/#'],
  ['topic://plant.*', {}, 'topic plant.*'],
])('%s with %o is the %s', (written, setting, expected) => {
  expect(parsed(written, setting)).toBe(expected);
});

test.each<readonly [string, Setting, string]>([
  ['', {}, 'has no name'],
  ['topic://', {}, 'has no name'],
  ['orders\n', {}, 'control character'],
  ['topic://a\0b', {}, 'control character'],
  ['plant/#', {}, 'use createTopic in JMS, or else topic://NAME'],
  ['queue://topic://t', {}, 'the name after queue:// starts with topic://'],
  ['topic://queue://q', {}, 'the name after topic:// starts with queue://'],
  ['temp-queue://temp-queue://7', {}, 'Remove that'],
  ['temp-topic://#', {}, "can't contain + or #"],
  ['q'.repeat(901), {}, 'the limit is 900'],
  ['forward/cloud', {}, 'reserved for forwards'],
  ['topic://a/#/b', {}, 'misplaced wildcard'],
  ['topic://a.+', { topicNames: 'activemq' }, 'misplaced wildcard'],
  ['topic://a.*.b', { topicNames: 'fiorano' }, 'a final * for all further levels'],
  ['topic://a.*', { topicNames: 'activemq', use: 'send' }, 'Name one topic'],
  ['topic://$temp/#', {}, 'reserved'],
  ['topic://$queue.A', { topicNames: 'activemq' }, 'reserved'],
  ['topic://$SYS/x', { use: 'send' }, 'reserved'],
])('%j with %o is refused: %s', (written, setting, why) => {
  expect(parsed(written, setting)).toContain(why);
});

test('capabilities name a kind, and a temporary destination has an address for its client', () => {
  expect([kindOfCapabilities(['shared', 'topic']), kindOfCapabilities(['global'])]).toEqual(['topic', null]);
  const kinds = ['queue', 'topic', 'temporaryQueue', 'temporaryTopic'];
  const capabilities = ['queue', 'topic', 'temporary-queue', 'temporary-topic'];
  expect(capabilities.map((one) => kindOfCapabilities([one]))).toEqual(kinds);
  const annotated = (byte: number) => ({ message_annotations: { 'x-opt-jms-dest': types.wrap_byte(byte) } });
  expect([0, 1, 2, 3].map((byte) => incomingOf(annotated(byte)).toKind)).toEqual(kinds);
  const { address, name } = temporaryDestination('temporaryQueue', '7');
  expect([name, addressText(address, NAMING)]).toEqual(['temp/7', 'temp-queue://7']);
});

test('an accepted address is valid in MQTT, and the text that the client gets back means the same', async () => {
  const start = fc.constantFrom(
    '',
    'queue://',
    'topic://',
    'topic://',
    'temp-topic://',
    '/topic/',
    '$queue/',
  );
  const part = fc.constantFrom('a', 'b', 'é', '.', '.', '/', '/', '+', '#', '*', '>', '$temp', 'office');
  const naming = fc.record({
    topicNames: fc.constantFrom(...TOPIC_STYLES),
    plainAddress: fc.constantFrom('queue' as const, 'topic' as const),
    topicPrefix: fc.constantFrom('', 'office/'),
  });
  let accepted = 0;
  await fc.assert(
    fc.property(start, fc.array(part, { maxLength: 5 }), naming, (prefix, parts, chosen) => {
      const first = parseAddress(prefix + parts.join(''), null, 'receive', chosen);
      if ('why' in first) return;
      accepted += 1;
      expect([isTopicFilter(first.address), kindOfAddress(first.address)]).toEqual([true, first.kind]);
      expect(parseAddress(addressText(first.address, chosen), null, 'receive', chosen)).toEqual(first);
    }),
    { seed: 48, numRuns: 3_000 },
  );
  expect(accepted).toBeGreaterThan(1_000);
});
