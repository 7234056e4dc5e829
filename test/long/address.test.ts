/**
 * A floating IP address, as seen by a client that knows no other. In one test, the active server is killed.
 * In the other, its whole machine freezes and wakes up. With the timing of a new profile. Source:
 * docs/clients/listeners.md.
 *
 * @module-tag long
 */
import { readdirSync, readlinkSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import type { ServerName } from '../../src/base/index.ts';
import { neighbour, isolatedNetwork, type Machine } from '../support/machines/network-namespace.ts';
import { scaledTimeout } from '../support/timeout-scale.ts';
import type { PairUnderTest } from '../support/processes/pair.ts';
import { ClientProcess } from '../support/processes/client-process.ts';
import { freshPair } from '../support/processes/traffic.ts';
import { defaultTiming } from './default-timing.ts';

const HOSTS = { primary: '10.77.0.2', secondary: '10.77.0.3' } as const;
const MOVING = '10.77.0.10';
const PORT = 1883;
const CLIENT = new URL('address-client.ts', import.meta.url).pathname;
/** The client sends ten pings per second. */
const LOST_PINGS_MAX = 10;
/** A dead machine keeps the address for five seconds, by the clock of its kernel. */
const FOREIGN_MS = 6_000;
const HALF_MINUTE_MS = 30_000;
const MINUTE_MS = 60_000;

/** The time of the answer in a line; null for other lines. */
type Reading = (line: string) => number | null;
const answers: Readonly<Record<'ping' | 'new connections' | 'the kept connection', Reading>> = {
  ping: (line) => (/ bytes from /.test(line) ? Number(/^\[([\d.]+)\]/.exec(line)?.[1]) * 1_000 : null),
  'new connections': (line) => timeIn(/^new (\d+) (\d+)/.exec(line)),
  'the kept connection': (line) => timeIn(/^kept (\d+) (\d+)/.exec(line)),
};
const timeIn = (found: RegExpExecArray | null): number | null =>
  found === null ? null : Number(found[1]) + Number(found[2]);

/** The longest time without an answer between two moments. */
function longestGap(times: readonly number[], from: number, to: number): number {
  const within = [from, ...times.filter((time) => time > from && time < to).sort((a, b) => a - b), to];
  return Math.max(...within.slice(1).map((time, place) => time - (within[place] ?? from)));
}

test('a checker of gaps sees one at the beginning, in the middle and at the end', () => {
  expect(longestGap([1, 2, 3, 4], 0, 5)).toBe(1);
  expect(longestGap([4, 5], 0, 6)).toBe(4);
  expect(longestGap([1, 2, 5], 0, 6)).toBe(3);
  expect(longestGap([1, 2], 0, 6)).toBe(4);
  expect(longestGap([], 0, 6)).toBe(6);
});

class Watched {
  readonly pair: PairUnderTest;
  readonly machines: Readonly<Record<ServerName, Machine>>;
  /** It has used the address once and has been silent since, so it only learns of a move from announcements. */
  readonly quiet: Machine;
  readonly #client: Machine;
  /** The time of each answer to a ping, by its number. */
  readonly #pings = new Map<number, number>();
  readonly #times: Record<keyof typeof answers, number[]> = {
    ping: [],
    'new connections': [],
    'the kept connection': [],
  };

  private constructor(pair: PairUnderTest, machines: Watched['machines'], client: Machine, quiet: Machine) {
    this.pair = pair;
    this.machines = machines;
    this.#client = client;
    this.quiet = quiet;
  }

  static async open(): Promise<Watched> {
    const { first, second, client } = await isolatedNetwork();
    const machines = { primary: first, secondary: second };
    const quiet = await neighbour(client, '10.77.0.4/24');
    const pair = await freshPair([
      ...defaultTiming,
      `addresses={ site: { address: ${MOVING}/24, interface: eth0 } }`,
      'gateway.host=10.77.0.1',
      'listeners.mqtt.host=0.0.0.0',
      `listeners.mqtt.port=${PORT}`,
      `peer.clientPort=${PORT}`,
    ]);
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
    return new Watched(pair, machines, client, quiet);
  }

  /** A client that runs until the end of the test. */
  async watch(): Promise<void> {
    const { inside } = this.#client;
    const programs = [
      new ClientProcess([...inside, 'ping', '-D', '-i', '0.1', MOVING]),
      new ClientProcess([...inside, process.execPath, '--import', 'tsx', CLIENT, MOVING, String(PORT)]),
    ];
    for (const program of programs)
      program.onLine((line) => {
        const pingAt = answers.ping(line);
        if (pingAt !== null) this.#pings.set(Number(/icmp_seq=(\d+)/.exec(line)?.[1]), pingAt);
        for (const [kind, reading] of Object.entries(answers)) {
          const time = reading(line);
          if (time !== null) this.#times[kind as keyof typeof answers].push(time);
        }
      });
    for (const kind of Object.keys(answers) as (keyof typeof answers)[]) await this.#next(kind);
  }

  /** Resolves to the time of the first answer from now on. */
  async #next(kind: keyof typeof answers): Promise<number> {
    const now = Date.now();
    return this.pair.until(
      `an answer to ${kind}`,
      async () => this.#times[kind].find((time) => time >= now) ?? null,
    );
  }

  /** The first answer of an active server after that moment. */
  firstAfter(moment: number): Promise<number> {
    return this.pair.until(
      'a new connection',
      async () => this.#times['new connections'].find((time) => time >= moment) ?? null,
      Math.max(moment - Date.now(), 0) + scaledTimeout(30_000),
    );
  }

  /** Counts from the first answer after `from`. Infinity if there is none. */
  lostPings(from: number, to: number): number {
    const numbers = [...this.#pings].filter(([, at]) => at >= from).map(([number]) => number);
    const last = [...this.#pings].find(([, at]) => at >= to)?.[0] ?? Math.max(...numbers);
    const answered = numbers.filter((number) => number <= last);
    return answered.length === 0 ? Infinity : last - Math.min(...answered) + 1 - answered.length;
  }

  gaps(from: number, to: number): Record<keyof typeof answers, number> {
    const gap = (kind: keyof typeof answers): number => longestGap(this.#times[kind], from, to);
    return {
      ping: gap('ping'),
      'new connections': gap('new connections'),
      'the kept connection': gap('the kept connection'),
    };
  }

  talk = (): string => this.quiet.run('ping', '-c', '1', '-W', '5', MOVING);

  /** Clients that use the address, and those that only listen, now know where it is. */
  async isKnownOn(server: ServerName): Promise<void> {
    const mac = /ether (\S+)/.exec(this.machines[server].run('ip', 'link', 'show', 'eth0'))?.[1] ?? 'none';
    for (const [who, machine] of [
      ['the client', this.#client],
      ['the quiet neighbour', this.quiet],
    ] as const)
      await this.pair.until(`the way to the ${server} with ${who}`, async () =>
        machine.run('ip', 'neigh', 'show', MOVING).includes(mac) ? true : null,
      );
  }
}

/** Every process of that machine, including the one that guards its server. */
function processesOf(machine: Machine): number[] {
  const network = machine.run('readlink', '/proc/self/ns/net').trim();
  return readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .filter((pid) => {
      try {
        return readlinkSync(`/proc/${pid}/ns/net`) === network;
      } catch {
        // It has just ended.
        return false;
      }
    })
    .map(Number);
}

function signal(pid: number, name: NodeJS.Signals): void {
  try {
    process.kill(pid, name);
  } catch {
    // It has ended meanwhile.
  }
}

const rounded = (gaps: Record<string, number>): string =>
  Object.entries(gaps)
    .map(([kind, ms]) => `${kind} ${Math.round(ms)} ms`)
    .join(', ');

test.runIf(process.getuid?.() === 0)(
  'a client that knows one address finds the server that serves: through a kill, and through a machine that stands still and wakes up',
  async () => {
    const watched = await Watched.open();
    const { pair, machines } = watched;
    for (const server of ['primary', 'secondary'] as const) pair.start(server);
    await pair.server('secondary').line(/Secondary Server switched to PASSIVE /);
    await watched.watch();
    watched.talk();
    await watched.isKnownOn('primary');

    /** Resolves when the other server is active, and all clients have found it. */
    const moves = async (server: ServerName, failedAt: number): Promise<number> => {
      const { lines } = pair.server(server);
      const title = server === 'primary' ? 'Primary' : 'Secondary';
      await pair.server(server).line(new RegExp(`${title} Server switched to STANDALONE `), lines.length);
      const takenAt = Date.now();
      const reachedAt = await watched.firstAfter(takenAt);
      console.log(
        `the ${server} serves after ${takenAt - failedAt} ms, and is reached ${reachedAt - takenAt} ms later`,
      );
      await watched.isKnownOn(server);
      return takenAt;
    };
    /** Resolves when clients have been served without interruption until then. */
    const goesOn = async (from: number, to: number): Promise<void> => {
      await watched.firstAfter(to);
      const gaps = watched.gaps(from, to);
      console.log(`longest time without an answer: ${rounded(gaps)}`);
      expect(watched.lostPings(from, to)).toBeLessThan(LOST_PINGS_MAX);
    };

    const killedAt = Date.now();
    pair.server('primary').kill('SIGKILL');
    await moves('secondary', killedAt);
    pair.start('primary');
    await pair.server('primary').line(/Primary Server switched to PASSIVE /);
    await goesOn(killedAt + FOREIGN_MS, Math.max(Date.now(), killedAt + HALF_MINUTE_MS));

    const sleepers = processesOf(machines.secondary);
    expect(sleepers).toContain(await pair.server('secondary').wardenPid());
    const keeper = await pair.server('secondary').keeperPid();
    const wake = (): void => {
      for (const pid of sleepers) signal(pid, 'SIGCONT');
    };
    onTestFinished(wake);
    const frozenAt = Date.now();
    for (const pid of sleepers) signal(pid, 'SIGSTOP');
    // A file server would give the lock of a silent machine to others. Here it ends with the keeper.
    if (keeper !== null) signal(keeper, 'SIGKILL');
    const takenAt = await moves('primary', frozenAt);
    await watched.firstAfter(takenAt + HALF_MINUTE_MS);
    const { lines } = pair.server('secondary');
    const said = lines.length;
    wake();
    const wokenAt = Date.now();
    await pair.server('secondary').line(/Secondary Server switched to PASSIVE /, said);
    await watched.firstAfter(wokenAt + MINUTE_MS);
    await goesOn(frozenAt + FOREIGN_MS, wokenAt + MINUTE_MS);
    await watched.isKnownOn('primary');
    expect(machines.secondary.run('ip', 'addr', 'show', 'eth0')).not.toContain(MOVING);
  },
);
