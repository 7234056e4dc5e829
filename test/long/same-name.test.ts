/**
 * Two machines with the same name in the registry, as after copying a machine: the first one sleeps while the
 * second starts. Source: docs/features/services.md.
 *
 * @module-tag long
 */
import { expect, test } from 'vitest';
import { startDatabase } from '../support/servers/database.ts';
import { TestService, overlaps } from '../support/processes/test-service.ts';
import { Members } from '../support/processes/members.ts';
import { freshPair } from '../support/processes/traffic.ts';
import { databaseRegistry, pairRegistry } from './service-site.ts';

const TIMES = 'heartbeat: 300, lease: 3000';

test.each(['postgres', 'pair'] as const)(
  'kind %s: whichever of them wakes up, a service never runs on both',
  async (kind) => {
    const pair = await freshPair(['registry.heartbeat=300', 'registry.lease=3000']);
    const diary = await TestService.open(pair);
    const where = kind === 'postgres' ? databaseRegistry(await startDatabase()) : await pairRegistry(pair);
    if (kind === 'pair') await pair.startBoth();
    const services = `{ report: { command: [${diary.program}, ${diary.file}] } }`;
    const members = await Members.of(pair, ['m1', 'm2'], { registry: `${where}, ${TIMES}`, services });
    members.start('m1');
    const first = await diary.waitForStart('m1');

    members.signal('m1', 'SIGSTOP');
    members.start('m2', ['--set', 'registry.name=m1']);
    const second = await diary.waitForStart('m1', first.token);
    members.signal('m1', 'SIGCONT');
    // A machine that is awake again has had time to take it back.
    await pair.until('three leases later', async () =>
      (await diary.runs()).some(({ to }) => to > second.from + 9_000) ? true : null,
    );
    const turns = await diary.runs();
    expect(overlaps(turns), members.lines.join('\n')).toEqual([]);
    expect(turns).toHaveLength(2);
  },
);

test('both servers of a pair have one name in its registry: a service never runs on both', async () => {
  const pair = await freshPair(['registry.heartbeat=300', 'registry.lease=3000', 'registry.name=site']);
  const diary = await TestService.open(pair);
  for (const server of ['primary', 'secondary'] as const)
    pair.serverSettings[server].push(
      `services={ report: { command: [${diary.program}, ${diary.file}], run: one } }`,
    );
  await pair.startBoth();
  const first = await pair.until('the service', async () => (await diary.runs())[0] ?? null);
  await pair.until('two leases later', async () =>
    (await diary.runs()).some(({ to }) => to > first.from + 6_000) ? true : null,
  );
  const turns = await diary.runs();
  expect(overlaps(turns), pair.transcript()).toEqual([]);
  expect(turns).toHaveLength(1);
});
