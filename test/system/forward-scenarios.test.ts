/**
 * The short forms of the scenarios in test/long/forwards.test.ts. Most of them share one pair.
 *
 * @module-tag integration
 */
import { test } from 'vitest';
import { renewedCertificates } from './forwarding/certificates.ts';
import { strictClouds } from './forwarding/clouds.ts';
import {
  badService,
  changedTable,
  killedAlternately,
  restoredDatabase,
} from './forwarding/destination-faults.ts';
import {
  blockedStandby,
  bothOff,
  inboundCommands,
  failoversInDoubt,
  faultSequence,
  restoredPair,
  switchovers,
} from './forwarding/pair-faults.ts';
import { openSite } from './forwarding/site.ts';
import { overfilled, smallSite } from './forwarding/small-disk.ts';
import { LAST_RELEASE, releasedProgram } from '../support/processes/releases.ts';
import { canMount } from '../support/machines/small-disks.ts';

test('Mosquitto, PostgreSQL and an HTTP service get everything, whatever happens to the pair and its line', async () => {
  const site = await openSite();
  await faultSequence(site, 1);
  await switchovers(site, 1);
});

test('this release and the last one continue from the position that the other has stored', async ({
  skip,
}) => {
  await failoversInDoubt(await openSite((await releasedProgram(LAST_RELEASE)) ?? skip()));
});

test(
  'forwards continue after both servers were off, beside a blocked standby, and after a restore',
  { tags: ['long'] },
  async () => {
    const site = await openSite();
    await bothOff(site, ['secondary']);
    await inboundCommands(site, 1);
    await blockedStandby(site, true);
    await restoredPair(site);
  },
);

test(
  'PostgreSQL and an HTTP service get everything after their own failures',
  { tags: ['long'] },
  async () => {
    const site = await openSite();
    await killedAlternately(site, 1);
    await restoredDatabase(site);
    await changedTable(site, 1);
    await badService(site, 1);
  },
);

test(
  'an expired certificate stops a forward, and a renewed one is used without a restart',
  { tags: ['long'] },
  renewedCertificates,
);

test(
  'brokers with the rules of AWS IoT Core and Azure Event Grid never close the connection',
  { tags: ['long'] },
  () => strictClouds(2),
);

test.runIf(canMount)(
  'a forward whose line is down drops its oldest messages before a disk is full',
  { tags: ['long'] },
  async () => {
    await overfilled(
      await smallSite(128, [
        'journal.segmentSize=4 MiB',
        'journal.retain=16 MiB',
        'mqtt.pendingSizeMax=1 MiB',
      ]),
      15,
    );
  },
);
