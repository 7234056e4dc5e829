/**
 * What `apply` says about new certificates.
 *
 * @module-tag integration
 */
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { loadProfile, projectDirectory, type ProfileRequest } from '../../../src/profile/index.ts';
import { validateStart } from '../../../src/server/index.ts';
import { scratchDirectory } from '../../support/scratch-directory.ts';
import { TestAuthority } from '../../support/test-authority.ts';

test.each([
  [-1, [{ isWarning: true, text: expect.stringContaining('expired on') }]],
  [90, []],
])('a certificate that is valid for %i days gets the warnings %j', async (days, warnings) => {
  const { certificateFile, keyFile } = TestAuthority.create().issueLocal('localhost', { days });
  const home = await scratchDirectory('start-check');
  await mkdir(join(home, 'share'));
  const common = [`lock.file=${home}/share/lock.lck`, 'pair.secret=a-secret-of-the-tests-0123456789'];
  const request = (...sets: string[]): ProfileRequest => ({
    file: join(projectDirectory, 'profiles/haprofile1/primary/peer.yaml'),
    server: 'primary',
    home,
    sets: [...common, ...sets],
    purpose: 'run',
  });
  const { issues } = await validateStart(
    request(
      'listeners.mqtts.enabled=true',
      `tls.certificateFile=${certificateFile}`,
      `tls.keyFile=${keyFile}`,
    ),
    { before: await loadProfile(request()), checker: { kind: 'server' } },
  );
  expect(issues.filter(({ code }) => code === 'LS_TLS_TIME')).toMatchObject(warnings);
});
