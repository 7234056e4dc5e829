/**
 * The packaged servers and witness under systemd, with late addresses and mounts, and disks that pause.
 * Source: docs/operate/recovery.md.
 *
 * @module-tag long
 */
import { execFileSync } from 'node:child_process';
import { copyFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { makeDeb } from '../../scripts/package/deb.ts';
import { DebianMachine } from '../support/machines/debian.ts';
import { mayBoot } from '../support/machines/two-machines.ts';
import { stagedTree, workplace } from '../support/processes/package-contents.ts';

const UNITS = ['lockstep', 'other', 'lockstep-witness'];
const DISKS = ['lockstep', 'lockstep-witness'];
const forDisks = (command: string): string => `for d in ${DISKS.join(' ')}; do ${command}; done`;
const addresses = (verb: string): string =>
  `for n in 1 2 9; do ip address ${verb} 10.77.0.$n/32 dev lo; done`;
const MOUNT = forDisks('mount -o noinit_itable /dev/$d /var/lib/$d');

test.runIf(mayBoot)('the pair is protected again without a command', async () => {
  const work = workplace();
  onTestFinished(() => rm(work, { recursive: true }));
  const machine = await DebianMachine.boot();
  const sh = (command: string) => machine.runOrThrow(`set -e; ${command}`);
  const host = (command: string) =>
    execFileSync('sh', ['-ec', `PATH=$PATH:/usr/sbin; ${command}`], { encoding: 'utf8' }).trim();
  const pause = (flag: string) =>
    machine.run(forDisks(`mountpoint -q /var/lib/$d && fsfreeze ${flag} /var/lib/$d`));
  onTestFinished(() => pause('-u').then(() => machine.end()));
  await copyFile(makeDeb(stagedTree(work), work, work, 'none'), join(machine.root, 'root/lockstep.deb'));
  await sh('dpkg --force-unsafe-io -i /root/lockstep.deb');
  for (const name of DISKS) {
    const file = join(work, `${name}.img`);
    const device = host(`truncate -s 2G ${file}; mkfs.ext4 -q ${file}; losetup --find --show ${file}`);
    onTestFinished(() => void host(`losetup --detach ${device}`));
    await sh(`mknod /dev/${name} b ${host(`stat -c '0x%t 0x%T' ${device}`)}; mkdir -p /var/lib/${name}`);
  }
  await sh(
    `${addresses('add')}; ${MOUNT}; ${forDisks('rmdir /var/lib/$d/lost+found; chown $d: /var/lib/$d')}`,
  );
  await sh(`lockstep init --on primary --primary 10.77.0.1 --secondary 10.77.0.2 --witness 10.77.0.9 --tls no --clients '10.77.0.1 10.77.0.2'
    LOCKSTEP_PROFILE=/elsewhere lockstep witness add /etc/lockstep/for-witness.yaml
    sed -i "s/0[.]0[.]0[.]0/10.77.0.1/" /etc/lockstep/primary/peer.yaml
    sed -i "s/0[.]0[.]0[.]0/10.77.0.2/" /etc/lockstep/secondary/peer.yaml
    echo LOCKSTEP_WITNESS_HOST=10.77.0.9 >/etc/lockstep/witness.env
    sed 's/lockstep serve$/& --on secondary/' /usr/lib/systemd/system/lockstep.service >/etc/systemd/system/other.service
    systemctl daemon-reload`);
  const allUnits = (verb: string) => sh(`systemctl ${verb} ${UNITS.join(' ')}`);
  const isProtected = () => sh('lockstep wait protected --for 90s || { journalctl -n 60 -o cat; false; }');
  const allLog = async (text: string): Promise<void> => {
    for (const unit of UNITS)
      await expect.poll(() => sh(`journalctl -o cat -u ${unit}`), { timeout: 60_000 }).toContain(text);
  };
  await allUnits('start');
  await isProtected();
  await sh(
    'lockstep queue create orders --yes; echo \'{"body": "three pumps"}\' | lockstep queue import orders -',
  );

  await allUnits('stop');
  await sh(`${addresses('del')}; ${forDisks('umount /var/lib/$d')}`);
  await allUnits('start');
  await allLog('is not mounted');
  await sh(MOUNT);
  await allLog('does not have the address');
  await sh(addresses('add'));
  await isProtected();

  expect(await pause('-f')).toMatchObject({ code: 0 });
  // Longer than all timeouts.
  await sh('sleep 40');
  await pause('-u');
  await isProtected();
  expect(await sh('lockstep queue browse orders')).toContain('three pumps');
});
