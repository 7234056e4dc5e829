/**
 * The Node.js of the arm64 packages has a known origin. Source: docs/internals/packages.md.
 *
 * @module-tag integration
 */
import { appendFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { unpackArmNode, whyNoArmNode } from '../../scripts/package/arm-node.ts';
import { NODE_VERSION } from '../../scripts/package/node.ts';
import { run } from '../../scripts/package/run.ts';
import { scratchDirectory } from '../support/scratch-directory.ts';

const NAME = `node-v${NODE_VERSION}-linux-arm64`;

test("only the archive that the release's checksums list is unpacked", async () => {
  const directory = await scratchDirectory('downloads');
  mkdirSync(join(directory, NAME, 'bin'), { recursive: true });
  writeFileSync(join(directory, NAME, 'bin/node'), 'a program');
  run('tar', ['-cJf', `${NAME}.tar.xz`, NAME], { directory });
  expect([whyNoArmNode(''), whyNoArmNode(directory)]).toEqual([
    expect.stringContaining('NODE_DOWNLOADS'),
    expect.stringMatching(/there is no \S+SHASUMS256\.txt/),
  ]);

  writeFileSync(join(directory, 'SHASUMS256.txt'), run('sha256sum', [`${NAME}.tar.xz`], { directory }));
  unpackArmNode(join(directory, 'good'), directory);
  expect(readFileSync(join(directory, 'good/bin/node'), 'utf8')).toBe('a program');

  appendFileSync(join(directory, `${NAME}.tar.xz`), Buffer.alloc(4));
  expect(() => unpackArmNode(join(directory, 'changed'), directory)).toThrow('does not list');
  expect(existsSync(join(directory, 'changed'))).toBe(false);
});

test('the manual names the archive that the build expects', () => {
  expect(readFileSync(join(import.meta.dirname, '../../docs/internals/packages.md'), 'utf8')).toContain(
    `${NAME}.tar.xz`,
  );
});
