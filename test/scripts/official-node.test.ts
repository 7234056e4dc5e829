/**
 * The Node.js of the arm64 packages and the zip for Windows has a known origin. Source: docs/internals/packages.md.
 *
 * @module-tag integration
 */
import { appendFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { NODE_VERSION } from '../../scripts/package/node.ts';
import { unpackOfficialNode, whyNoOfficialNode } from '../../scripts/package/official-node.ts';
import { run } from '../../scripts/package/run.ts';
import { scratchDirectory } from '../support/scratch-directory.ts';

describe.each([
  { target: 'arm64', system: 'linux-arm64', ending: 'tar.xz', program: 'bin/node', pack: ['tar', '-cJf'] },
  { target: 'windows', system: 'win-x64', ending: 'zip', program: 'node.exe', pack: ['zip', '-qr'] },
] as const)('$target', ({ target, system, ending, program, pack: [packer, flags] }) => {
  const name = `node-v${NODE_VERSION}-${system}`;
  const archive = `${name}.${ending}`;

  test("only the archive that the release's checksums list is unpacked", async () => {
    const directory = await scratchDirectory('downloads');
    mkdirSync(join(directory, name, 'bin'), { recursive: true });
    // The archives also have npm's licence.
    for (const file of [program, 'LICENSE', 'bin/LICENSE']) writeFileSync(join(directory, name, file), file);
    run(packer, [flags, archive, name], { directory });
    expect([whyNoOfficialNode(target, ''), whyNoOfficialNode(target, directory)]).toEqual([
      expect.stringContaining('NODE_DOWNLOADS'),
      expect.stringMatching(/there is no \S+SHASUMS256\.txt/),
    ]);

    writeFileSync(join(directory, 'SHASUMS256.txt'), run('sha256sum', [archive], { directory }));
    unpackOfficialNode(target, join(directory, 'good'), directory);
    for (const file of [program, 'LICENSE'])
      expect(readFileSync(join(directory, 'good', file), 'utf8')).toBe(file);

    appendFileSync(join(directory, archive), Buffer.alloc(4));
    expect(() => unpackOfficialNode(target, join(directory, 'changed'), directory)).toThrow('does not list');
    expect(existsSync(join(directory, 'changed'))).toBe(false);
  });

  test('the manual names the archive that the build expects', () => {
    expect(readFileSync(join(import.meta.dirname, '../../docs/internals/packages.md'), 'utf8')).toContain(
      archive,
    );
  });
});
