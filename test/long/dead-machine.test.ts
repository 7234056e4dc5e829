/**
 * With a share, the standby replaces a dead machine while the file server still keeps its lock. The timing is that of a
 * new profile. Source: docs/setup/share.md.
 *
 * @module-tag long
 */
import { expect, test } from 'vitest';
import { ConnectedClients } from '../support/clients/client-waits.ts';
import { mqttJs } from '../support/clients/device-snippets.ts';
import { PowerCutSite } from '../support/machines/power-cut.ts';
import { freshPair } from '../support/processes/traffic.ts';
import { defaultTiming } from './default-timing.ts';

const RUNS = 5;

test.runIf(process.getuid?.() === 0)(
  'clients that know the moving address are served again while the file server still keeps the lock of a dead machine',
  async () => {
    const site = await PowerCutSite.start(await freshPair(defaultTiming), 'share');
    const clients = new ConnectedClients(site, [mqttJs('floating address')]);
    for (let run = 0; run < RUNS; run += 1) {
      if (run > 0) await site.restore();
      await clients.throughPowerCut();
      expect(await site.pair.server(site.active).line(/acquired lock on/)).toContain('.after-');
    }
  },
);
