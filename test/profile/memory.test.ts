/** The key `memory.sizeMax`. Source: docs/reference/limits.md, "Memory". */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { validateProfile } from '../../src/profile/index.ts';
import { scratchDirectory } from '../support/scratch-directory.ts';

const PROFILE =
  'server: primary\npair: { name: a, secret: b }\npeer: { host: 127.0.0.1 }\nstore: { path: s }\nlock: { file: l/lock.lck }\ngateway: { host: 127.0.0.1 }\n';

test.each([
  ['0', true],
  ['512', false],
  ['127 MiB', false],
  ['128 MiB', true],
])('memory.sizeMax: %s is valid: %s', async (size, isValid) => {
  const home = await scratchDirectory('memory');
  const file = join(home, 'peer.yaml');
  await writeFile(file, `${PROFILE}memory: { sizeMax: ${size} }\n`);
  const { issues } = await validateProfile({ file, server: 'primary', home, sets: [], purpose: 'look' });
  expect(issues.map(({ text }) => text)).toEqual(isValid ? [] : [expect.stringContaining('at least 128')]);
});
