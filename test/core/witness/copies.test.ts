/** What a witness of an earlier release has stored stays readable. Source: docs/operate/upgrade.md. */
import { readFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { decodeWitnessCopy } from '../../../src/core/witness/index.ts';

test('a copy of format 1 opens whole: record, note, mark and hold', () => {
  const bytes = gunzipSync(readFileSync(new URL('format-1.gz', import.meta.url)));
  const stamp = { epoch: 2, seq: 17 };
  expect(decodeWitnessCopy(bytes)).toMatchObject({
    serial: 9,
    stored: {
      record: { version: 6, holder: 'secondary', floor: { 'store-s': stamp } },
      left: { last: stamp, chain: 4711 },
      mark: { holder: 'secondary', stamp },
      holds: 3,
      hold: { server: 'secondary', run: 'run-1', forMs: 2_500 },
    },
  });
});
