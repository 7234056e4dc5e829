/**
 * `lockstep profiles check` with the variables of a container. Source: docs/setup/share.md,
 * docs/setup/containers.md.
 *
 * @module-tag slow
 */
import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { freePort } from '../support/free-ports.ts';
import { scratchDirectory } from '../support/scratch-directory.ts';

const MAIN = new URL('../../dist/cli/main.js', import.meta.url).pathname;

test('a warning about the meaning of a value is printed and does not fail the check, and quotes in LOCKSTEP_SERVER do no harm', async () => {
  const root = await scratchDirectory('check');
  const env = {
    ...process.env,
    ...{ XDG_CONFIG_HOME: root, LOCKSTEP_HOME: root, LOCKSTEP_PROFILE: root },
    ...{ LOCKSTEP_PRIMARY: '127.0.0.1', LOCKSTEP_SECONDARY: '127.0.0.1', LOCKSTEP_WITNESS: '127.0.0.1' },
    LOCKSTEP_SERVER: '"primary"\r',
    LOCKSTEP_SECRET: '0123456789abcdef0123456789abcdef',
    LOCKSTEP_SETTINGS:
      `queues: { q: { from: plant/* } }\nadmin: { port: @ }\npeer: { adminPort: @ }`.replaceAll(
        '@',
        String(await freePort()),
      ),
  };
  const lockstep = (line: string): string => {
    const ran = spawnSync(process.execPath, [MAIN, ...line.split(' ')], { env });
    return `${ran.status}: ${String(ran.stderr)}${String(ran.stdout)}`;
  };
  expect(lockstep('container prepare server')).toBe('0: ');
  expect(lockstep('profiles check')).toMatch(
    /^0: .*queues\.q\.from: .*LS_PROFILE_MEANING.*are valid and match/s,
  );
  expect(lockstep('container health')).toMatch(/^6: The primary is not running/);
});
