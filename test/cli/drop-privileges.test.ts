/**
 * If root runs `lockstep`, it checks files as the server's user, with the groups of the running server.
 *
 * @module-tag integration
 */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chownSync, mkdtempSync, rmSync } from 'node:fs';
import { hostname, tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';

const MODULE = new URL('../../src/cli/drop-privileges.ts', import.meta.url).href;
const NOBODY = 65_534;
const MORE = 54_321;

/** Returns the resulting user and groups. Runs in its own process, because this can't be undone. */
function become(home: string, server: unknown): unknown {
  const code = `const { dropPrivileges } = await import('${MODULE}');
    const name = dropPrivileges(${JSON.stringify(home)}, ${JSON.stringify(server)});
    console.log(JSON.stringify({ name, uid: process.getuid(), gid: process.getgid(), groups: process.getgroups() }));`;
  return JSON.parse(
    execFileSync(process.execPath, ['--import', 'tsx', '--input-type=module', '-e', code], {
      encoding: 'utf8',
    }),
  );
}

test.runIf(process.getuid?.() === 0)(
  'it has the groups of its user, and those of the running server',
  async () => {
    const home = mkdtempSync(join(tmpdir(), 'lockstep-user-'));
    onTestFinished(() => rmSync(home, { recursive: true }));
    expect(become(home, null)).toMatchObject({ name: null, uid: 0 });

    chownSync(home, NOBODY, NOBODY);
    const own = { name: 'nobody', uid: NOBODY, gid: NOBODY };
    expect(become(home, null)).toEqual({ ...own, groups: [NOBODY] });

    const words = [
      `--reuid=${NOBODY}`,
      `--regid=${NOBODY}`,
      `--groups=${MORE}`,
      'sh',
      '-c',
      'echo; exec sleep 1000',
    ];
    const server = spawn('setpriv', words, { stdio: ['ignore', 'pipe', 'ignore'] });
    onTestFinished(() => void server.kill());
    await once(server.stdout, 'data');
    const status = { host: hostname(), pid: server.pid };
    expect(become(home, status)).toEqual({ ...own, groups: [MORE, NOBODY] });
    // On another machine, this number can belong to a different user.
    expect(become(home, { ...status, host: 'elsewhere' })).toEqual({ ...own, groups: [NOBODY] });
  },
);
