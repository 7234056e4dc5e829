/**
 * Payloads are read as `JSON.parse` reads them, once for all forwards and in turns.
 *
 * @module-tag slow
 */
import { isUtf8 } from 'node:buffer';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { JsonPaths } from '../../../../src/features/forwards/io/json-paths.ts';
import { scanJson } from '../../../../src/features/forwards/io/json-scan.ts';
import { PayloadEncoder } from '../../../../src/features/forwards/io/payload-encoder.ts';
import { unixTimeIn } from '../../../../src/features/forwards/io/sql-time.ts';
import { SLICE_BYTES } from '../../../../src/features/forwards/io/cpu-budget.ts';
import { messageWith, oddPayloads } from './outbound.ts';

function formatByParse(bytes: Buffer): string {
  if (!isUtf8(bytes)) return 'base64';
  try {
    JSON.parse(bytes.toString());
    return 'json';
  } catch {
    return 'text';
  }
}

test('a payload is JSON exactly if JSON.parse says so, wherever a slice ends', async () => {
  const check = async (payload: Buffer, cut: number | null): Promise<void> => {
    const bytes = cut === null ? payload : Buffer.concat([Buffer.alloc(SLICE_BYTES - cut, ' '), payload]);
    expect(await new PayloadEncoder().formatOf(messageWith(1, bytes))).toBe(formatByParse(bytes));
  };
  await fc.assert(fc.property(oddPayloads, fc.constant(null), check), { seed: 1, numRuns: 6_000 });
  await fc.assert(fc.property(oddPayloads, fc.nat(12), check), { seed: 2, numRuns: 300 });
});

test('a path finds what it finds in the parsed value', async () => {
  const names = fc.constantFrom('a', 'é', '0', '1', '-1', 'a"');
  const { value } = fc.letrec((tie) => ({
    value: fc.oneof(
      { maxDepth: 3 },
      fc.oneof(fc.integer(), fc.string(), fc.boolean()),
      fc.array(tie('value'), { maxLength: 3 }),
      fc.dictionary(names, tie('value')),
    ),
  }));
  const member = (of: unknown, name: string): unknown => {
    if (Array.isArray(of)) return /\d/.test(name) ? of.at(Number(name)) : undefined;
    return typeof of === 'object' ? (of as Record<string, unknown>)[name] : undefined;
  };
  const paths = fc.array(fc.array(names, { maxLength: 3 }), { minLength: 1 });
  await fc.assert(
    fc.property(value, paths, fc.nat(1), async (tree, wanted, indent) => {
      const bytes = Buffer.from(JSON.stringify(tree, null, indent).replace('é', '\\u00e9'));
      const found = await new JsonPaths(wanted).findIn(bytes);
      const parts = found.kind === 'json' ? found.parts : [];
      expect(
        parts.map((part) => (part ? JSON.parse(bytes.toString('utf8', part.start, part.end)) : undefined)),
      ).toEqual(wanted.map((path) => path.reduce(member, tree)));
    }),
    { seed: 3, numRuns: 1_000 },
  );
});

test('the scan of nested JSON ends at the limit', async () => {
  expect(await scanJson(Buffer.alloc(1_000_000, '['))).toEqual({ kind: 'deep', at: 512 });
});

test('many forwards share the work on a large payload, and the event loop turns meanwhile', async () => {
  const turnsFor = async (forwards: number): Promise<number> => {
    const payloads = new PayloadEncoder();
    const work = async (): Promise<unknown> => {
      const message = messageWith(1, `[${'1,'.repeat(10 * SLICE_BYTES)}`);
      return [await payloads.formatOf(message), await payloads.encoded(message, 'text')];
    };
    let [turns, isDone] = [0, false];
    void Promise.all(Array.from({ length: forwards }, work)).then(() => (isDone = true));
    for (; !isDone; turns++) await new Promise(setImmediate);
    return turns;
  };
  const alone = await turnsFor(1);
  expect(alone).toBeGreaterThanOrEqual(20);
  expect(await turnsFor(8)).toBeLessThanOrEqual(alone + 2);
});

test('a number is a Unix time in one of four units, a date as PostgreSQL reads it, or refused', () => {
  const read = (text: string): unknown => unixTimeIn(text, Date.UTC(2026, 11, 27));
  for (const [text, rest] of Object.entries({
    ...{ '1798360101': '', ' +1798360101 ': '', '1.798360101e9': '', '1798360101.25': '.25' },
    ...{ '1798360101250': '.250', '1798360101250.5': '.2505', '1798360101000001': '.000001' },
    '1798360101123456789': '.123456789',
  }))
    expect(read(text), text).toEqual({ time: `2026-12-27T08:28:21${rest}Z` });
  expect(read('946684800000')).toEqual({ time: '2000-01-01T00:00:00.000Z' });
  for (const text of [
    '20261227',
    '261227',
    '2026.361',
    '2026-12-27',
    '20261227T082821',
    '20261227 082821',
    'now',
  ])
    expect(read(text), text).toBe(null);
  for (const text of [
    ...['0', '-1', '1231227', '12340101', '179836010', '17983601011', '4294967295', '1e999'],
    ...['2026122708', '2612270828', '20261227082821', '1798360101Z', '1798360101,5'],
  ])
    expect(read(text), text).toHaveProperty('why');
});
