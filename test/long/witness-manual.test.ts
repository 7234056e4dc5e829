/**
 * Follows docs/setup/witness.md with the .deb, on Debian machines with systemd. The commands are read from
 * the page. Each test continues where the one before has ended.
 *
 * @module-tag long
 */
import { copyFile } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import type { DebianMachine } from '../support/machines/debian.ts';
import { HOSTS, mayBoot, TwoMachines } from '../support/machines/two-machines.ts';
import { ManualPage } from '../support/manual-page.ts';

const WITNESS = '10.77.0.9';
const PAGE = new ManualPage('setup/witness.md');
const MAINTENANCE = new ManualPage('operate/replace.md');

/** Types the commands of a step, and returns their output. `doctor` may report findings of the kind `think`. */
async function follow(machine: DebianMachine, heading: string, number: number): Promise<string> {
  let output = '';
  for (const command of (heading === 'Set up' ? PAGE : MAINTENANCE).code(heading, number))
    output += await machine.runOrThrow(
      `cd /root; ${command}${command.endsWith('doctor') ? ' || [ $? = 12 ]' : ''}`,
    );
  return output;
}

const carry = (from: DebianMachine, file: string, to: DebianMachine): Promise<void> =>
  copyFile(join(from.root, file), join(to.root, 'root', file.replace(/.*\//, '')));

describe.runIf(mayBoot)('by the manual alone', () => {
  let both: TwoMachines;
  let witness: DebianMachine;
  const look = async (): Promise<string> =>
    (await both.primary.run('lockstep')).output.replaceAll(/\s+/g, ' ');
  const protectedAgain = (): Promise<string> => both.primary.runOrThrow('lockstep wait protected --for 5m');
  /** The last log line of each server with these words. */
  const states = (words = 'switched to'): Promise<string[]> =>
    Promise.all(
      [both.primary, both.secondary].map((machine) =>
        machine.runOrThrow(`journalctl -u lockstep | grep '${words}' | tail -1`),
      ),
    );

  beforeAll(async () => {
    both = await TwoMachines.boot();
    witness = await both.another('witness', WITNESS);
    return async () => {
      await witness.end();
      await both.end();
    };
  }, 1_800_000);

  test('a new pair is protected', async () => {
    const { primary, secondary } = both;
    expect(await follow(witness, 'Set up', 1)).toContain('lockstep witness add');
    const printed = await follow(primary, 'Set up', 2);
    for (const command of ['systemctl enable --now lockstep-witness', ...PAGE.code('Set up', 3)])
      expect(printed).toContain(command);
    await both.each((machine) => follow(machine, 'Set up', 3));
    await carry(primary, 'etc/lockstep/for-secondary.yaml', secondary);
    await carry(primary, 'etc/lockstep/for-witness.yaml', witness);
    const here = await primary.run('lockstep witness add /etc/lockstep/for-witness.yaml');
    expect(here.output).toContain('[LS_CLI_WITNESS_HERE]');
    const withoutSudo = await witness.run('runuser -u nobody lockstep witness add for-witness.yaml');
    expect(withoutSudo.output).toContain('with sudo');
    await follow(witness, 'Set up', 4);
    await follow(secondary, 'Set up', 5);
    const doctor = await follow(primary, 'Set up', 6);
    expect(doctor).toContain('0 things to repair');
    expect(doctor).toMatch(/a machine loses power +\d\.\d s/);
    expect(await follow(witness, 'Set up', 7)).toMatch(
      /^plant-a +the \w+ has the lock, epoch \d+, both in sync/,
    );
    await primary.runOrThrow('lockstep user add ann --generate');
    const all = await primary.runOrThrow('lockstep; lockstep status; lockstep doctor --all; lockstep log');
    expect(all).toContain('Both servers use the same witness');
    expect(all.replaceAll(/\s+/g, ' ')).toContain('On both servers: After a takeover, this server resets');
    await both[await both.active()].until('ip address show eth0', /10\.77\.0\.10\/32/);
    expect(all).not.toMatch(/\bshare\b|lock file/);
  });

  test('the pair changes to the short timeouts, and back', async () => {
    const [page, heading] = [new ManualPage('operate/doctor.md'), 'Change to the short timeouts'];
    for (const [[change = ''], wait] of [
      [page.code(heading, 2), /a machine loses power +1\.\d s/],
      [
        page.block(heading, 'peerTimeout=3000').map((line) => line.trim()),
        /a machine loses power +[34](\.\d)? s/,
      ],
    ] as const) {
      await both.primary.runOrThrow(change);
      const active = await both.active();
      for (const name of [active === 'primary' ? 'secondary' : 'primary', active] as const)
        await both[name].runOrThrow(page.code(heading, 3).join());
      const { output } = await both.primary.run('lockstep doctor');
      expect(output).toContain('0 things to repair');
      expect(output).toMatch(wait);
    }
  });

  test('the service is valid, and its files belong to its own user', async () => {
    expect(await witness.runOrThrow('systemd-analyze verify lockstep-witness.service')).toBe('');
    expect(
      await witness.runOrThrow('find /var/lib/lockstep-witness ! -user lockstep-witness -o -perm /077'),
    ).toBe('');
  });

  test('the witness is back after it was killed or upgraded, and neither server changes its state', async () => {
    const before = await states();
    const pid = (): Promise<string> =>
      witness.runOrThrow('systemctl show --property=MainPID lockstep-witness');
    await witness.runOrThrow('systemctl kill --signal=KILL lockstep-witness');
    await witness.until('systemctl show --property=NRestarts lockstep-witness', /=1/);
    await witness.until('lockstep witness', /has the lock/);
    const former = await pid();
    expect(await follow(witness, 'Set up', 1)).toContain('the witness was restarted');
    expect(await pid()).not.toBe(former);
    await witness.until('lockstep witness', /has the lock/);
    await protectedAgain();
    expect(await states()).toEqual(before);
    expect((await witness.run('dpkg -r lockstep')).output).toContain('the witness is still running');
  });

  test('while the witness is away, lockstep says what a failure would mean and what to do', async () => {
    await witness.runOrThrow('systemctl stop lockstep-witness');
    await expect.poll(look).toMatch(/^AT RISK .* If either server fails now, service stops/);
    expect(await look()).toMatch(/Do now: Start lockstep-witness/);
    expect((await both.primary.run('lockstep doctor')).code).toBe(13);
  });

  test('a new machine replaces the witness, and neither server changes its state', async () => {
    const before = await states();
    await witness.end();
    witness = await both.another('new-witness', WITNESS);
    await follow(witness, 'Set up', 1);
    await follow(both.primary, 'Replace the witness', 2);
    await carry(both.primary, 'root/for-witness.yaml', witness);
    await follow(witness, 'Replace the witness', 3);
    await follow(both.primary, 'Replace the witness', 4);
    await witness.until('lockstep witness', /has the lock.*both in sync/);
    expect(await states()).toEqual(before);
  });

  test("doctor finds a second witness on a server's machine, and the pair is not protected", async () => {
    const name = (await both.active()) === 'primary' ? 'secondary' : 'primary';
    const standby = both[name];
    await standby.runOrThrow('lockstep witness file - | LOCKSTEP_SERVER= lockstep witness add -');
    await standby.runOrThrow('systemctl start lockstep-witness');
    await standby.runOrThrow(`sed -i 's/at: ${WITNESS}/at: ${HOSTS[name]}/' /etc/lockstep/${name}/peer.yaml`);
    await standby.runOrThrow('systemctl restart lockstep');
    await expect.poll(async () => (await states('different witness')).join()).toContain('different witness');
    const { code, output } = await standby.run('lockstep doctor');
    const text = output.replaceAll(/\s+/g, ' ');
    expect(code).toBe(13);
    expect(text).toContain(`REPAIR On the ${name}: The witness runs on this server's machine`);
    expect(text).toContain('REPAIR The two servers use different witnesses');
    expect(await look()).not.toMatch(/^PROTECTED/);
    await standby.runOrThrow('systemctl stop lockstep-witness');
  });

  test('a pair moves from a share to the witness, and keeps its data', async () => {
    const wipe = 'systemctl stop lockstep; rm -r /etc/lockstep/* /var/lib/lockstep/*';
    await both.each((machine) => machine.runOrThrow(wipe));
    await witness.runOrThrow('lockstep witness remove plant-a --yes');
    await both.setUp();
    await both.primary.runOrThrow('lockstep user add bea --generate');

    await follow(both.primary, 'Replace the witness', 2);
    await carry(both.primary, 'root/for-witness.yaml', witness);
    await follow(witness, 'Replace the witness', 3);
    const [line = ''] = /lock: \{.*/.exec(MAINTENANCE.step('Move the witness', 2)) ?? [];
    const edit = `sed -i -E '/^(lock|gateway):/,/^$/d' $each && echo '${line}' >>$each`;
    await both.each((machine) =>
      machine.runOrThrow(`for each in /etc/lockstep/*/peer.yaml; do ${edit}; done`),
    );
    const active = await both.active();
    for (const name of [active === 'primary' ? 'secondary' : 'primary', active] as const)
      await follow(both[name], 'Move the witness', 3);
    await both.each((machine) => follow(machine, 'Move the witness', 4));
    await follow(both.primary, 'Move the witness', 5);
    await both.primary.runOrThrow('rm /srv/lockstep/plant-a.lck*');

    expect(await witness.runOrThrow('lockstep witness')).toMatch(/has the lock.*both in sync/);
    await both.primary.runOrThrow('lockstep switchover');
    await protectedAgain();
    expect(await both.primary.runOrThrow('lockstep user list')).toContain('bea');
  });
});
