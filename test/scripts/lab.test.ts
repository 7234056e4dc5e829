/** The manual contains exactly the settings that the lab uses. Source: docs/setup/share.md, "The share". */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { fileServer, LEASE_SECONDS } from '../../scripts/lab/file-servers.ts';
import { projectDirectory } from '../../src/profile/index.ts';

test.each(['nfs', 'smb'] as const)('the %s server and its mount are in the manual as in the lab', (share) => {
  const manual = readFileSync(join(projectDirectory, 'docs/setup/share.md'), 'utf8');
  const { configuration, mountOptions } = fileServer(share, LEASE_SECONDS);
  for (const line of configuration) if (!line.startsWith('path')) expect(manual).toContain(`    ${line}\n`);
  expect(manual).toMatch(new RegExp(`^    .+ ${mountOptions},`, 'm'));
});
