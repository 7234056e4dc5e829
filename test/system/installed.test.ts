/**
 * Services, repositories, addresses and alerts on two machines with the package: as the user `lockstep`, with
 * systemd, and with a network between them. Everything is set up as in the manual. Source:
 * docs/setup/install.md, docs/features/services.md, docs/clients/listeners.md,
 * docs/features/repositories.md, docs/operate/alerts.md.
 *
 * @module-tag integration
 */
import { beforeAll, describe, expect, test } from 'vitest';
import type { DebianMachine } from '../support/machines/debian.ts';
import { mayBoot, TwoMachines } from '../support/machines/two-machines.ts';

const SITE = '10.77.0.10';
const SITE_6 = 'fd77::10';
/** Not used by any machine. */
const ELSEWHERE = '02:00:00:00:00:01';

const PROFILE = `
services:
  archive: { up: [/usr/bin/systemctl, start, archive.mount], down: [/usr/bin/systemctl, stop, archive.mount] }
  report: { command: [/opt/site/report.sh] }
addresses:
  site: { address: ${SITE}/24, interface: eth0 }
  six: { address: "${SITE_6}/64", interface: eth0 }
repositories:
  scripts: { path: /opt/site/scripts }
triggers:
  services: { on: service, atMostEvery: 0, script: [/opt/site/told.sh] }
`;

/** As root would do it. Nothing is mounted on the directory yet. */
const PREPARATION = `
mkdir /archive && touch /srv/lockstep/nas
echo '/srv/lockstep/nas /archive none bind,noauto 0 0' >>/etc/fstab
cat >/etc/polkit-1/rules.d/50-lockstep.rules <<'END'
polkit.addRule(function (action, subject) {
  if (action.id == "org.freedesktop.systemd1.manage-units" && subject.user == "lockstep" &&
      action.lookup("unit") == "archive.mount") return polkit.Result.YES;
});
END
mkdir /etc/systemd/system/lockstep.service.d
printf '[Service]\\nAmbientCapabilities=CAP_NET_ADMIN CAP_NET_RAW\\n' >/etc/systemd/system/lockstep.service.d/override.conf
systemctl daemon-reload

install -d -o lockstep /opt/site/scripts
printf '#!/bin/sh\\necho "as $(id -un), with $(ls /archive)"; exec sleep 1000000\\n' >/opt/site/report.sh
printf '#!/bin/sh\\necho "$(id -un): $LOCKSTEP_SUMMARY" >>/srv/lockstep/told\\n' >/opt/site/told.sh
chmod +x /opt/site/*.sh
`;

describe.runIf(mayBoot)('on two machines with the package', () => {
  let both: TwoMachines;

  beforeAll(async () => {
    both = await TwoMachines.boot();
    return () => both.end();
  }, 480_000);

  /** A neighbour that has wrong entries for both addresses, and is silent. */
  const misleads = (): void => {
    for (const address of [SITE, SITE_6])
      both.third.run('ip', 'neigh', 'replace', address, 'lladdr', ELSEWHERE, 'dev', 'br0', 'nud', 'stale');
  };
  /** Resolves when it was told about the new location. */
  const isFound = async (machine: DebianMachine): Promise<void> => {
    const mac = (await machine.runOrThrow('cat /sys/class/net/eth0/address')).trim();
    for (const address of [SITE, SITE_6])
      while (!both.third.run('ip', 'neigh', 'show', address).includes(mac))
        await new Promise((resolve) => setTimeout(resolve, 50));
  };
  const console = 'journalctl --unit lockstep --output cat --no-pager';

  test('a mount that was not there at first, a program that needs it, and addresses come to the active server; neighbours and operators are told', async () => {
    misleads();
    await both.each((machine) => machine.runOrThrow(PREPARATION));
    // Only one machine has it, whichever server is active after the restarts.
    await both.primary.runOrThrow('echo early >/opt/site/scripts/early');
    await both.setUp(PROFILE);
    const active = both[await both.active()];
    await active.until(console, /Service archive can't start/);
    expect(await active.runOrThrow('lockstep service list')).toMatch(/^report .*waits/m);
    await active.runOrThrow('cd /srv/lockstep && rm nas && mkdir nas && touch nas/pages');
    await active.until(console, /report: as lockstep, with pages/);

    await isFound(active);
    expect(await active.runOrThrow(console)).not.toContain('LS_ADDRESS');
    await active.until('cat /srv/lockstep/told', /^lockstep: the \w+ service report is running there$/m);
  });

  test('after a switchover all of it is on the other server, with the files that were saved', async () => {
    const name = await both.active();
    const [former, next] =
      name === 'primary' ? [both.primary, both.secondary] : [both.secondary, both.primary];
    for (const machine of [former, next]) await machine.until('cat /opt/site/scripts/early', /^early$/m);
    await former.runOrThrow('echo one >/opt/site/scripts/a');
    await next.until('cat /opt/site/scripts/a', /^one$/m);
    misleads();
    await former.runOrThrow('lockstep switchover');
    await next.until(console, /report: as lockstep, with pages/);
    expect((await former.run('mountpoint /archive; ip address show eth0')).output).not.toMatch(
      /is a mountpoint|\.10\/|::10\//,
    );
    await isFound(next);
  });
});
