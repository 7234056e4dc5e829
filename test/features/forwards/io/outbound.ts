/** Messages for other systems in tests. */
import * as fc from 'fast-check';
import type { OutboundMessage } from '../../../../src/features/forwards/ports.ts';

/** The n-th message, from 1. */
export const messageWith = (
  n: number,
  payload: string | Uint8Array,
  more: Partial<OutboundMessage> = {},
): OutboundMessage => ({
  position: { epoch: 1, seq: n, index: 0 },
  id: `pair/1.${n}.0`,
  at: Date.UTC(2030, 0, 1) + n,
  topic: 'plant/press/value',
  mapped: 'site/press',
  payload: Buffer.from(payload),
  properties: [],
  ...more,
});

const scraps = fc.constantFrom(
  ...'[]{}",:\\-+.019eEu \n\t\0\ufeffé'.split(''),
  ...[
    'true',
    'false',
    'null',
    'nul',
    '"a"',
    '"value":',
    '\\u00b0',
    '\\u0000',
    '\\ud800',
    '\\udc00',
    '\\u12g4',
    '1e5',
  ],
);

/** JSON, JSON with a fault in one place, and anything else. */
export const oddPayloads: fc.Arbitrary<Buffer> = fc.oneof(
  fc.json({ maxDepth: 3 }).map((text) => Buffer.from(text)),
  fc.tuple(fc.json({ maxDepth: 2 }), fc.nat(), fc.nat(1), scraps).map(([text, place, removed, scrap]) => {
    const at = place % (text.length + 1);
    return Buffer.from(text.slice(0, at) + scrap + text.slice(at + removed));
  }),
  fc.array(scraps, { maxLength: 6 }).map((all) => Buffer.from(all.join(''))),
  fc.array(scraps, { maxLength: 4 }).map((all) => Buffer.from(`{"value":"${all.join('')}"}`)),
  fc.uint8Array({ maxLength: 8 }).map((bytes) => Buffer.from(bytes)),
);
