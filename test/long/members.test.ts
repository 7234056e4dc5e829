/**
 * Services on one of many machines. The owner of a service is killed or cut off a hundred times. Source:
 * docs/features/services.md.
 *
 * @module-tag long
 */
import { expect, test } from 'vitest';
import { startDatabase } from '../support/servers/database.ts';
import { freshPair } from '../support/processes/traffic.ts';
import { SwitchedNetwork } from './switched-network.ts';
import { databaseRegistry, pairRegistry, ServiceSite } from './service-site.ts';

const MEMBERS = ['m1', 'm2', 'm3', 'm4', 'm5'];
const SERVICES = ['scan', 'report', 'archive'];
const ROUNDS = 100;
const TIMES = 'heartbeat: 500, lease: 2500';

test.runIf(process.getuid?.() === 0).each(['postgres', 'pair'] as const)(
  `five members, three services, a registry of kind %s: ${ROUNDS} times an owner is killed or its cable is cut, and exactly one other takes what it had`,
  async (kind) => {
    const cables = await SwitchedNetwork.to(MEMBERS);
    const { middle, address: host } = cables;
    const pair = await freshPair(['registry.heartbeat=500', 'registry.lease=2500']);
    const place = { host, adminHost: host, command: middle.inside };
    const where =
      kind === 'pair'
        ? await pairRegistry(pair, host)
        : databaseRegistry(await startDatabase('postgres', [], { inside: middle.inside, host }));
    if (kind === 'pair')
      for (const server of ['primary', 'secondary'] as const) {
        pair.hosts[server] = { ...pair.hosts[server], ...place };
        pair.start(server);
      }
    const site = await ServiceSite.of(pair, MEMBERS, SERVICES, `${where}, ${TIMES}`, cables.inside);
    const { members } = site;

    const moved = { cut: 0, killed: 0 };
    for (let round = 0; round < ROUNDS; round += 1) {
      const owners = await site.owners();
      const { server: victim = '' } = [...owners.values()][round % SERVICES.length] ?? {};
      const how = Math.random() < 0.5 ? 'cut' : 'killed';
      if (how === 'cut') cables.cut(victim);
      else members.signal(victim, 'SIGKILL');
      for (const [service, { server, token }] of owners) {
        if (server !== victim) continue;
        let next = await site.owner(service, token);
        // On a busy machine, the victim may have lost its lease and taken a new one just before the fault.
        if (next.server === victim) next = await site.owner(service, next.token);
        expect(next.server).not.toBe(victim);
        moved[how] += 1;
      }
      if (how === 'cut') cables.heal(victim);
      else members.start(victim);
    }
    await site.expectNoOverlap();
    console.log(
      `${kind}: services moved ${moved.cut} times for a cable, ${moved.killed} times for a killed owner`,
    );
  },
);
