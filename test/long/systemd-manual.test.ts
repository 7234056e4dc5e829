/**
 * Follows "systemd without a package" in docs/setup/install.md with the archive, on three Debian machines with systemd.
 * The commands and units are read from the page.
 *
 * @module-tag long
 */
import { copyFile, rm, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { makeTarball } from '../../scripts/package/tarball.ts';
import { DebianMachine } from '../support/machines/debian.ts';
import { createSwitch, machine, plug, plugged } from '../support/machines/network-namespace.ts';
import { HOSTS, mayBoot } from '../support/machines/two-machines.ts';
import { ManualPage } from '../support/manual-page.ts';
import { stagedTree, workplace } from '../support/processes/package-contents.ts';

const WITNESS = '10.77.0.9';
const step = (number: number): string =>
  `${new ManualPage('setup/install.md').code('systemd without a package', number).join('\n')}\n`;

const type = (on: DebianMachine, commands: string): Promise<string> =>
  on.runOrThrow(`set -e; PATH=/usr/local/bin:$PATH; cd /root; ${commands}`);

async function bootWith(archive: string, name: string): Promise<DebianMachine> {
  const booted = await DebianMachine.boot({ name, packages: ['xz-utils'] });
  onTestFinished(() => booted.end());
  await copyFile(archive, join(booted.root, 'opt', basename(archive)));
  await type(booted, 'cd /opt; tar -xf *.tar.xz; ln -s /opt/*/bin/lockstep /usr/local/bin/lockstep');
  return booted;
}

test.runIf(mayBoot)(
  'the units run both servers and a witness on another port, and the printed steps name them',
  async () => {
    const work = workplace();
    onTestFinished(() => rm(work, { recursive: true }));
    const archive = makeTarball(stagedTree(work), work, work);
    const primary = await bootWith(archive, 'primary');
    const [secondary, witness] = await Promise.all(
      ['secondary', 'witness'].map((name) => bootWith(archive, name)),
    );
    const third = await machine(1_800);
    createSwitch(third, plugged(primary.pid), plugged(secondary.pid));
    plug(third, 'port9', plugged(witness.pid));
    for (const [one, host, unit, first] of [
      [primary, HOSTS.primary, 'lockstep', 1],
      [secondary, HOSTS.secondary, 'lockstep', 1],
      [witness, WITNESS, 'lockstep-witness', 3],
    ] as const) {
      await type(one, `ip address add ${host}/24 dev eth0; ${step(first)}`);
      await writeFile(join(one.root, `etc/systemd/system/${unit}.service`), step(first + 1));
      expect(await type(one, `systemctl daemon-reload; systemd-analyze verify ${unit}.service`)).toBe('');
    }

    const hosts = `--primary ${HOSTS.primary} --secondary ${HOSTS.secondary} --witness ${WITNESS}:8304`;
    const printed = await type(primary, `lockstep init --name plant-a ${hosts} --tls yes`);
    expect(printed).toMatch(/Start both servers.* systemctl enable --now lockstep\n/);
    for (const [file, to] of Object.entries({ 'for-secondary.yaml': secondary, 'for-witness.yaml': witness }))
      await copyFile(join(primary.root, 'etc/lockstep', file), join(to.root, 'root', file));
    const [onWitness = ''] = /lockstep witness add[^]*?--now lockstep-witness/.exec(printed) ?? [];
    expect(await type(witness, onWitness)).toContain(
      'Start it with: systemctl enable --now lockstep-witness',
    );
    await type(secondary, 'lockstep init --from for-secondary.yaml; systemctl enable --now lockstep');
    await type(primary, 'systemctl enable --now lockstep; lockstep wait protected --for 2m');

    await type(secondary, 'systemctl reload lockstep; lockstep restart');
    expect(await type(secondary, 'journalctl -u lockstep')).not.toContain('Failed with result');
    await type(witness, 'systemctl kill --signal=KILL lockstep-witness');
    await witness.until('systemctl show --property=NRestarts lockstep-witness', /=1/);
    await witness.until('/usr/local/bin/lockstep witness', /has the lock.*both in sync/);
    await type(primary, 'lockstep wait protected --for 2m');
  },
  1_200_000,
);
