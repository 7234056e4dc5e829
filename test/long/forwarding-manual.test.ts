/**
 * Follows docs/features/forwards.md with the .deb, on Debian machines with systemd, from a new pair to
 * messages in a Mosquitto and rows in a PostgreSQL. Commands and settings are read from the page. The second
 * test continues the first.
 *
 * @module-tag long
 */
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import type { DebianMachine } from '../support/machines/debian.ts';
import { mayBoot, TwoMachines } from '../support/machines/two-machines.ts';
import { ManualPage } from '../support/manual-page.ts';

const OFFICE = '10.77.0.9';
const PASSWORD = 'one password for all';
const PAGE = new ManualPage('features/forwards.md');
/** These machines have no sudo, and tests are root there. */
const SUDO = 'sudo() { if [ "$1" = -u ]; then user=$2; shift 2; runuser -u "$user" -- "$@"; else "$@"; fi; }';

/** Types commands. `times`: how often each gets the password on its input. */
async function type(machine: DebianMachine, commands: readonly string[], times = 0): Promise<string> {
  const before = `${SUDO}; cd /tmp; export PASSWORD='${PASSWORD}' PGPASSWORD='${PASSWORD}'`;
  let output = '';
  for (const command of commands.map((line) => line.replace(/^\$ /, '')))
    output += await machine.runOrThrow(`${before}; yes "$PASSWORD" | head -${times} | {\n${command}\n}`);
  return output;
}

describe.runIf(mayBoot)('by the manual alone', () => {
  let both: TwoMachines;
  let office: DebianMachine;

  beforeAll(async () => {
    both = await TwoMachines.boot();
    office = await both.another('office', OFFICE, ['mosquitto', 'mosquitto-clients', 'postgresql']);
    for (const machine of [both.primary, both.secondary, office])
      await machine.runOrThrow(`echo '${OFFICE} office.example.org db.example.org' >> /etc/hosts`);
    await both.setUp();
    await type(both.primary, ['lockstep user add ann --password-stdin'], 1);
    return async () => {
      await office.end();
      await both.end();
    };
  }, 1_800_000);

  /** Edits the profile of the primary, on its machine only. */
  async function edit(change: (profile: string) => string): Promise<void> {
    const file = join(both.primary.root, 'etc/lockstep/primary/peer.yaml');
    await writeFile(file, change(await readFile(file, 'utf8')));
  }

  /** Types the page's `lockstep apply`. There is no terminal for its question. */
  const apply = (command = ''): Promise<string> => type(both.primary, [`${command} --yes`]);

  test('messages arrive in a Mosquitto, also after an outage', async () => {
    const step = (number: number): string[] => PAGE.code('To another MQTT broker', number);
    await type(office, step(1), 2);
    await both.each((machine) => type(machine, step(2), 1));
    await edit(
      (profile) => `${profile.replace(/^forwards: \{\}.*\n/m, '')}${step(3).slice(0, -1).join('\n')}\n`,
    );
    await apply(step(3).at(-1));

    const isCommand = (line: string): boolean => line.startsWith('$ ');
    const shown = step(4).filter((line) => !isCommand(line));
    expect((await type(both.primary, step(4).filter(isCommand))).trim().split('\n')).toEqual(shown);

    const [subscribe = '', publish = ''] = step(5).map((line) => line.replace(/ +# .*/, ''));
    // The session keeps messages, so the test need not wait for a subscriber.
    const lasting = `${subscribe} -c -i reader -q 1`;
    await type(office, [`${lasting} -E`, publish]);
    expect(await type(office, [`${lasting} -C 1`])).toBe('plant/3/value 21.5\n');

    await type(office, ['systemctl stop mosquitto', publish.replace('21.5', '22')]);
    await both.primary.until(
      'lockstep forward list',
      /office.example.org:1883 refuses connections; 1 queued/,
    );
    await office.runOrThrow('systemctl start mosquitto');
    expect(await type(office, [`${lasting} -C 1`])).toBe('plant/3/value 22\n');
  });

  test('values arrive in a PostgreSQL', async () => {
    const step = (number: number): string[] => PAGE.code('To PostgreSQL', number);
    const [createUser = '', createDatabase = '', allowed = ''] = step(1);
    await type(office, [createUser, createDatabase], 2);
    await office.runOrThrow(`cd /etc/postgresql/*/main && echo "listen_addresses = '*'" >> postgresql.conf &&
      echo '${allowed}' >> pg_hba.conf && systemctl restart postgresql`);
    const writePassword = PAGE.code('To another MQTT broker', 2).map((line) =>
      line.replace('office', 'historian'),
    );
    await both.each((machine) => type(machine, writePassword, 1));
    await edit((profile) => `${profile}${step(3).slice(1).join('\n')}\n`);

    const [print = '', create = ''] = step(4);
    await writeFile(
      join(office.root, 'root/tables.sql'),
      await type(both.primary, [print, 'cat tables.sql']),
    );
    await type(office, [`cd /root; ${create}`]);

    const [applyChange, publish = '', select = ''] = step(5);
    await apply(applyChange);
    await type(office, [publish]);
    await expect.poll(() => type(office, [select])).toMatch(/ \| 3 +\| +21\.5\n\(1 row\)/);
  });
});
