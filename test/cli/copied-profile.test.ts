/** Commands with the profiles of a Linux pair, copied to Windows. Source: docs/setup/windows.md. */
import { cp, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeEach, expect, test, vi } from 'vitest';
import { AdminClient, AdminError } from '../../src/admin/index.ts';
import { SERVERS } from '../../src/base/index.ts';
import { createProgram } from '../../src/cli/commands.ts';
import { respondingServer } from '../../src/cli/responding-server.ts';
import { platform } from '../../src/io/platform/index.ts';
import { windows } from '../../src/io/platform/windows.ts';
import { projectDirectory } from '../../src/profile/index.ts';
import { scratchDirectory } from '../support/scratch-directory.ts';
import type { ServerStatus } from '../../src/reports/index.ts';

let profile = '';

beforeEach(async () => {
  profile = await scratchDirectory('copy');
  await cp(join(projectDirectory, 'profiles/haprofile1'), profile, { recursive: true });
  for (const file of SERVERS.map((server) => join(profile, server, 'peer.yaml')))
    await writeFile(
      file,
      (await readFile(file, 'utf8'))
        .replaceAll('127.0.0.1', '192.0.2.1')
        .replace(/ secret: .*/, ' secret: only-for-this-test-1234'),
    );
  vi.spyOn(platform, 'unsupported', 'get').mockReturnValue(windows.unsupported);
  vi.spyOn(AdminClient.prototype, 'get').mockRejectedValue(new AdminError('LS_ADMIN_SILENT', 'no answer'));
  return () => void vi.restoreAllMocks();
});

test('commands go to the secondary while the primary is down', async () => {
  const secondary = { server: 'secondary' } as ServerStatus;
  const status = vi.spyOn(AdminClient.prototype, 'status');
  // Each profile asks its own server first.
  for (const answer of [null, secondary, secondary, null]) status.mockResolvedValueOnce(answer);
  expect(await respondingServer({ profile, kind: 'peer', set: [] })).toBe('secondary');
});

test.each(['check', 'set mqtt.qosMax=1'])(
  'profiles %s does not take the copy for the files of a server',
  async (line) => {
    const args = ['profiles', ...line.split(' '), '--profile', profile];
    await expect((await createProgram('profiles')).parseAsync(args, { from: 'user' })).rejects.toThrow(
      'on that Linux machine',
    );
  },
);
