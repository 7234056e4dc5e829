/** Frames, tables and topic patterns of AMQP 0-9-1, with generated input. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { escapeName, publicationAt, routedAddress, WireError, writtenName } from '../../../src/base/index.ts';
import { amqp } from '../../../src/core/amqp/index.ts';
import {
  Amqp091Decoder,
  contentFrames,
  deliveredContent,
  Properties,
  readTable,
  storedSections,
  tableOf,
  ttlOf,
} from '../../../src/core/amqp091/index.ts';
import { TopicPatterns } from '../../../src/core/broker/exchanges/topic-patterns.ts';
import { GeneratedHeaders } from '../../../src/core/broker/operations/generated-headers.ts';
import { Message, NO_OP_ID } from '../../../src/core/broker/index.ts';
import {
  deathsAfter,
  deathsOf,
  withDeaths,
  type Death,
} from '../../../src/core/broker/operations/publication.ts';
import { contentAt, readAmqpMessage } from '../../../src/core/translation/index.ts';

const naming = { topicNames: 'mqtt', plainAddress: 'queue', topicPrefix: '' } as const;
const HEADERS = tableOf([
  ['a', amqp.list([amqp.map([['b', amqp.long(2n ** 60n)]]), null, 'text'])],
  ['t', amqp.timestamp(5_000)],
]);
const PROPERTIES = Properties.NONE.with({
  headers: HEADERS,
  replyTo: 'q',
  expiration: '5',
  timestamp: 7,
  priority: 3,
  contentType: 'é',
});
const FRAMES = Buffer.concat(
  contentFrames(
    1,
    { name: 'basic.publish', key: 'k' },
    { properties: PROPERTIES, body: Buffer.alloc(5_000, 'b') },
    4096,
  ),
);

function decodeAll(chunks: readonly Buffer[]) {
  const decoder = new Amqp091Decoder();
  decoder.messageSizeMax = 1e6;
  return chunks.flatMap((chunk) => {
    decoder.push(chunk);
    const commands = [];
    for (let next = decoder.next(); next !== null; next = decoder.next())
      if (next !== 'heartbeat') commands.push(next);
    return commands;
  });
}

function stored(properties: Properties, body: Buffer): Message {
  const sections = storedSections(properties, body, { prefix: '', naming, wallTime: 0 });
  const incoming = readAmqpMessage(sections, 0, {
    naming,
    needsTo: false,
    setsJmsHeaders: false,
    clock: { fromWall: (at) => at },
  });
  if (incoming instanceof Error) throw incoming;
  return new Message(NO_OP_ID, contentAt(incoming, '$queue/q', 1, 0));
}

test('a message arrives whole, however its frames are split', async () => {
  await fc.assert(
    fc.property(fc.nat(FRAMES.length), (at) => {
      const [command] = decodeAll([FRAMES.subarray(0, at), FRAMES.subarray(at)]);
      expect([command.content?.properties, command.content?.body?.length]).toEqual([PROPERTIES, 5_000]);
    }),
  );
});

test('changed frames are refused, or are delivered with the same bytes', async () => {
  const changes = fc.array(fc.tuple(fc.nat(140), fc.nat(255)), { minLength: 1, maxLength: 3 });
  await fc.assert(
    fc.property(changes, (all) => {
      const bytes = Buffer.from(FRAMES);
      for (const [at, byte] of all) bytes[at] = byte;
      try {
        for (const { content } of decodeAll([bytes])) {
          const properties = content?.body ? new Properties(content.properties) : null;
          if (!content?.body || properties === null || ttlOf(properties) === null) continue;
          const terms = { queue: 'q', failures: 0, now: 0, naming, headers: new GeneratedHeaders() };
          const delivered = deliveredContent(stored(properties, content.body), terms);
          expect(content.properties.equals(delivered.properties) && content.body.equals(delivered.body)).toBe(
            true,
          );
        }
      } catch (error) {
        if (!(error instanceof WireError)) throw error;
      }
    }),
    { numRuns: 5_000 },
  );
});

test('a table may be nested 32 deep', () => {
  const nested = (depth: number): Buffer =>
    depth === 1 ? Buffer.alloc(0) : tableOf([['a', amqp.map([...readTable(nested(depth - 1))])]]);
  expect(readTable(nested(32)).size).toBe(1);
  expect(() => readTable(nested(33))).toThrow('32 deep');
});

test('every name and key has its own safe form', async () => {
  const text = fc.string({
    unit: fc.constantFrom('a', '%', '2', 'F', '/', '#', '+', '\0', '\n', 'DLQ.', 'ü', '\uffff'),
  });
  await fc.assert(
    fc.property(text, (name) => {
      expect(escapeName(name)).not.toMatch(/^DLQ\.|[/#+\p{Cc}\uffff]/u);
      expect(writtenName(`host/${escapeName(name)}`)).toBe(name);
      expect(publicationAt(routedAddress({ exchange: 'x', key: name }))).toEqual({
        exchange: 'x',
        key: name,
      });
    }),
  );
});

test('topic patterns match as their definition says, also after removals', async () => {
  const matches = ([word, ...rest]: readonly string[], key: readonly string[]): boolean =>
    word === '#'
      ? matches(rest, key) || (key.length > 0 && matches([word, ...rest], key.slice(1)))
      : (word as string | undefined) === undefined
        ? key.length === 0
        : key.length > 0 && (word === '*' || word === key[0]) && matches(rest, key.slice(1));
  const text = fc
    .array(fc.constantFrom('a', 'b', '', '*', '#'), { maxLength: 5 })
    .map((words) => words.join('.'));
  const wordsOf = (one: string): string[] => (one === '' ? [] : one.split('.'));
  await fc.assert(
    fc.property(fc.uniqueArray(text), text, (all, key) => {
      const patterns = new TopicPatterns<string>();
      for (const one of all) patterns.add(one, one);
      for (const one of all.slice(0, 2)) patterns.delete(one, one);
      const wanted = all.slice(2).filter((one) => matches(wordsOf(one), wordsOf(key)));
      expect(patterns.match(key, { left: Infinity }).sort()).toEqual(wanted.sort());
    }),
    { numRuns: 1_000 },
  );
});

test('a pattern of many # costs no more than its words times those of the key', () => {
  const [patterns, budget] = [new TopicPatterns<number>(), { left: 127 * 128 }];
  patterns.add(`${'#.'.repeat(126)}z`, 1);
  expect(patterns.match(`${'a.'.repeat(126)}z`, budget)).toEqual([1]);
});

test('a dead letter remembers its latest 64 deaths, with its first among them', () => {
  let deaths: readonly Death[] = [];
  for (let n = 0; n < 100; n += 1)
    deaths = deathsAfter(deaths, { queue: `q ${n}`, reason: 'expired', at: n, exchange: 'x', key: '# %\n' });
  const { content } = stored(Properties.NONE, Buffer.alloc(0));
  expect(deathsOf({ ...content, properties: withDeaths(content.properties, deaths) })).toEqual(deaths);
  expect([deaths.length, deaths[0].queue, deaths.at(-1)?.queue]).toEqual([64, 'q 99', 'q 0']);
});
