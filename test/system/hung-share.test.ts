/**
 * If a file server hangs, only operations that need it are delayed. Source: src/io/side-process/.
 *
 * @module-tag integration
 */
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { canHang, hungMount } from '../support/machines/hung-mount.ts';
import { scaledTimeout } from '../support/timeout-scale.ts';
import { freshPair, Traffic } from '../support/processes/traffic.ts';

/** Node has four threads for files. */
const FOLDERS = 6;

test.skipIf(!canHang)(
  'messages continue while folders, a repository and the log file of the active server hang; status names them, and the server stops in time',
  async () => {
    const pair = await freshPair();
    const hung = await hungMount(pair);
    const share = dirname(hung.file);
    const folders = Array.from({ length: FOLDERS }, (_, n) => join(share, `in-${n}`));
    const services = folders.map((folder, n) => `watch-${n}: { folder: ${folder}, topic: in/${n} }`);
    for (const server of ['primary', 'secondary'] as const)
      pair.serverSettings[server].push(
        `services={ ${services.join(', ')} }`,
        `repositories={ site: { path: ${join(share, 'site')} } }`,
        `log.file=${join(share, 'lockstep.log')}`,
      );
    pair.hosts.primary = { ...pair.hosts.primary, command: hung.command };
    expect(await pair.startBoth()).toMatchObject({ active: 'primary' });
    const traffic = await Traffic.start(pair, 50);

    const silent = await pair.until('silence of every place', async () => {
      const found = (await pair.status('primary'))?.notResponding ?? [];
      return found.length > FOLDERS + 1 ? found : null;
    });
    expect(silent.map(({ what }) => what).sort()).toEqual(
      [...folders, join(share, 'lockstep.log'), join(share, 'site')].sort(),
    );
    expect((await pair.run('status', 'primary')).output).toMatch(/^waiting for /m);
    await traffic.waitForAcks(100);

    const server = pair.server('primary');
    server.kill('SIGTERM');
    await pair.until('the end of the server', async () => server.process.exitCode, scaledTimeout(10_000));
    expect(await server.ended, pair.transcript()).toBe(0);
    await traffic.expectNothingLost();
  },
);
