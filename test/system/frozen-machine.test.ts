/**
 * A machine that freezes and wakes up, as virtual ones can: its server and warden are frozen too, and one of
 * its programs then runs for a while at the same time as its successor. With the two methods that
 * docs/features/services.md recommends, each step still happens only once.
 *
 * @module-tag long
 */
import { chmod, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { ServerName } from '../../src/base/index.ts';
import { isolatedNetwork, type Machine } from '../support/machines/network-namespace.ts';
import { freshPair } from '../support/processes/traffic.ts';

const HOSTS = { primary: '10.77.0.2', secondary: '10.77.0.3' } as const;
const MOVING = '10.77.0.10';

/**
 * It writes with its token all the time. On a signal, it executes a step with each method, and one without.
 */
const script = (home: string, holds: readonly string[]): string => `#!/bin/sh
cd ${home}
export LOCKSTEP_HOME=${home}
say() { echo "$2 $LOCKSTEP_SERVER" >> "$1"; }
write() {
  flock ledger sh -c '
    last=$(tail -n 1 ledger | cut -d " " -f 1)
    [ "\${last:-0}" -le "$LOCKSTEP_TOKEN" ] && echo "$LOCKSTEP_TOKEN $LOCKSTEP_SERVER $0" >> ledger' "$1"
}
while :; do
  [ -e told ] && { say unguarded step; write step; break; }
  sleep 0.1
done &
while :; do
  [ -e told ] && ${holds.map((word) => `'${word}'`).join(' ')} && { say held step; break; }
  sleep 0.1
done &
while :; do
  write line
  sleep 0.1
done
`;

test.runIf(process.getuid?.() === 0)(
  'a program that runs on beside its successor does not do again what is guarded, and the address of its machine has gone by itself',
  async () => {
    const { first, second } = await isolatedNetwork();
    const machines: Readonly<Record<ServerName, Machine>> = { primary: first, secondary: second };
    const pair = await freshPair([`addresses={ site: { address: ${MOVING}/24, interface: eth0 } }`]);
    const linesOf = async (file: string): Promise<string[]> =>
      (await readFile(join(pair.home, file), 'utf8').catch(() => '')).split('\n').slice(0, -1);
    for (const server of ['primary', 'secondary'] as const) {
      const host = HOSTS[server];
      machines[server].run('ip', 'addr', 'add', `${host}/24`, 'dev', 'eth0');
      pair.hosts[server] = {
        ...pair.hosts[server],
        host,
        adminHost: host,
        command: machines[server].inside,
      };
    }
    for (const server of ['primary', 'secondary'] as const) {
      const program = join(pair.home, `${server}.sh`);
      const holds = [process.execPath, ...pair.arguments('service holds report --on', server)];
      await writeFile(program, script(pair.home, holds));
      await chmod(program, 0o755);
      pair.serverSettings[server].push(`services={ report: { command: [${program}] } }`);
    }
    const [active, passive] = ['primary', 'secondary'] as const;
    for (const server of [active, passive]) pair.start(server);
    await pair.server(passive).line(/Secondary Server switched to PASSIVE /);
    await pair.until('the first line', async () => ((await linesOf('ledger')).length > 0 ? true : null));
    const has = (server: ServerName): boolean =>
      machines[server].run('ip', 'addr', 'show', 'eth0').includes(MOVING);
    await pair.until('the address', async () => (has(active) ? true : null));

    const sleepers = [await pair.server(active).wardenPid(), pair.server(active).pid];
    const signal = (name: NodeJS.Signals): void => {
      for (const pid of sleepers) if (pid !== null) process.kill(pid, name);
    };
    signal('SIGSTOP');
    await pair.server(passive).line(/Service report is starting here/);
    await pair.until('the successor', async () =>
      (await linesOf('ledger')).at(-1)?.includes(passive) === true ? true : null,
    );
    expect([has(active), has(passive)]).toEqual([false, true]);

    // Both programs are told to execute the step.
    await writeFile(join(pair.home, 'told'), '');
    await pair.until('the step', async () => ((await linesOf('held')).length > 0 ? true : null));
    await pair.until('both steps without a guard', async () =>
      (await linesOf('unguarded')).length === 2 ? true : null,
    );
    signal('SIGCONT');
    await pair.server(active).line(/Service report has ended here/);
    await pair.server(active).line(/Primary Server switched to PASSIVE /);

    const ledger = await linesOf('ledger');
    expect(await linesOf('held')).toEqual([`step ${passive}`]);
    expect(ledger.filter((line) => line.endsWith('step'))).toEqual([expect.stringContaining(passive)]);
    const taken = ledger.findIndex((line) => line.includes(passive));
    expect(ledger.slice(taken).filter((line) => line.includes(active))).toEqual([]);
  },
);
