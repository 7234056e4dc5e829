/**
 * Two real server processes for a test, with their own directory, ports and share.
 * Everything is removed afterwards. Tests wait for events of the processes (a line, a status, or their end),
 * with a timeout.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { mkdir, mkdtemp, readdir, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { AdminClient } from '../../../src/admin/index.ts';
import { JMS_PROTOCOLS, type ServerName, type StateName } from '../../../src/base/index.ts';
import type { Endpoints, ServerClient } from '../../../src/server/index.ts';
import { pairOptions, SHORT_TIMEOUTS } from '../../../src/core/pair/index.ts';
import { isLoopbackHost } from '../../../src/profile/host.ts';
import { scaledTimeout } from '../timeout-scale.ts';
import { freePorts } from '../free-ports.ts';
import type { ServerStatus } from '../../../src/reports/index.ts';

const MAIN = new URL('../../../dist/cli/main.js', import.meta.url).pathname;
/** Not the shipped one, which is only accepted on loopback. */
export const SECRET = 'a-secret-of-the-tests-0123456789';
const WAIT_MS = scaledTimeout(30_000);

/** The same on every machine. Intervals are short, and timeouts are longer than the defaults, so that a busy machine causes no failover. */
export const TIMING_MS = {
  pingInterval: 200,
  peerTimeout: 4_000,
  ackTimeout: 6_000,
  activeLockReacquisitionInterval: 400,
  passiveLockAcquisitionInterval: 1_000,
  startupWait: 2_000,
  claimTimeout: 6_000,
  shrinkTimeout: 12_000,
  handoverTimeout: 8_000,
  keeperTimeout: 4_000,
  gatewayTimeout: 1_200,
};

/** Returns the settings for the timeouts that users have, in place of those of the tests. */
export const shippedTimeouts = (set: 'default' | 'short'): string[] =>
  Object.entries({
    ...Object.fromEntries(Object.entries(pairOptions).map(([key, option]) => [key, option.default])),
    ...(set === 'short' ? SHORT_TIMEOUTS : {}),
  }).map(([key, value]) => `timing.${key}=${value}`);

type Ports = Readonly<Record<'mqtt' | 'mqtts' | 'ws' | 'wss' | 'backchannel' | 'admin' | 'web', number>>;

/**
 * Where and how a server runs: its addresses, the start of its command line, Node's own flags, and additional
 * environment variables.
 */
export type HostOptions = Readonly<{
  host: string;
  /**
   * The address for its commands. With a separate one, the server can be reached even if the network of the
   * pair is cut.
   */
  adminHost: string;
  command: readonly string[];
  flags: readonly string[];
  environment: NodeJS.ProcessEnv;
  /** The program. Tests with two releases use another one. */
  main: string;
}>;

/** The names of the listeners. By default, only `mqtt` is on. */
export const LISTENERS = ['mqtt', 'mqtts', 'ws', 'wss'] as const;

const HERE: HostOptions = {
  host: '127.0.0.1',
  adminHost: '127.0.0.1',
  command: [],
  flags: [],
  environment: {},
  main: MAIN,
};

export class ServerUnderTest {
  readonly name: ServerName;
  readonly process: ChildProcess;
  readonly lines: string[] = [];
  readonly ended: Promise<number | string>;
  readonly #watchers = new Set<() => void>();

  constructor(name: ServerName, process: ChildProcess) {
    this.name = name;
    this.process = process;
    this.ended = new Promise((resolve) =>
      process.once('close', (code, signal) => resolve(code ?? signal ?? 'gone')),
    );
    let rest = '';
    const take = (text: string): void => {
      const parts = (rest + text).split('\n');
      rest = parts.pop() ?? '';
      this.lines.push(...parts);
      for (const watcher of this.#watchers) watcher();
    };
    process.stdout?.setEncoding('utf8').on('data', take);
    process.stderr?.setEncoding('utf8').on('data', take);
  }

  get pid(): number {
    return this.process.pid ?? 0;
  }

  /** Waits for the first matching line from index `from` on, and returns it. */
  line(pattern: RegExp, from = 0, ms = WAIT_MS): Promise<string> {
    return bounded(
      `a line ${String(pattern)} of the ${this.name}`,
      () => this.lines.slice(from).join('\n'),
      (resolve) => {
        const check = (): void => {
          const found = this.lines.slice(from).find((line) => pattern.test(line));
          if (found === undefined) return;
          this.#watchers.delete(check);
          resolve(found);
        };
        this.#watchers.add(check);
        check();
      },
      ms,
    );
  }

  /** Returns the states that it has reported since line `from`. */
  states(from = 0): string[] {
    const told = new RegExp(`${this.name} Server switched to (\\w+)`, 'i');
    return this.lines.slice(from).flatMap((line) => told.exec(line)?.[1] ?? []);
  }

  /** The PID of its lock keeper; null if there is none. */
  keeperPid(): Promise<number | null> {
    return this.#childPid('keeper');
  }

  /** The PID of its warden. */
  wardenPid(): Promise<number | null> {
    return this.#childPid('warden');
  }

  /** Its children, according to the kernel. */
  async #childPid(word: string): Promise<number | null> {
    const threads = `/proc/${this.pid}/task`;
    for (const thread of await readdir(threads)) {
      const children = await readFile(`${threads}/${thread}/children`, 'utf8');
      for (const pid of children.split(' ').filter((word) => word !== '')) {
        const command = await readFile(`/proc/${pid}/cmdline`, 'utf8').catch(() => '');
        if (command.includes(word)) return Number(pid);
      }
    }
    return null;
  }

  kill(signal: NodeJS.Signals): void {
    this.process.kill(signal);
  }
}

/**
 * Returns the files of a store, by their paths in it. Omits scratch stores for the rehearsal of a takeover,
 * which remain if the server was killed during it.
 */
export async function filesOfStore(store: string): Promise<string[]> {
  const entries = await readdir(store, { recursive: true, withFileTypes: true });
  return entries
    .filter((entry) => entry.isFile())
    .map((entry) => relative(store, join(entry.parentPath, entry.name)))
    .filter((name) => !name.startsWith('rehearsal'))
    .sort();
}

export class PairUnderTest {
  readonly home: string;
  readonly ports: Readonly<Record<ServerName, Ports>>;
  /** Changes apply to servers that are started later. */
  readonly hosts: Record<ServerName, HostOptions> = { primary: HERE, secondary: HERE };
  readonly servers: Partial<Record<ServerName, ServerUnderTest>> = {};
  /** Settings for only one server. They come last, so they have priority. */
  readonly serverSettings: Record<ServerName, string[]> = { primary: [], secondary: [] };
  /** Otherwise AMQP, OpenWire and STOMP are off unless a test sets them, because the shipped profile has fixed ports. */
  usesListenersOfProfile = false;
  /** The secret in the test's own profiles. Null: the servers get `SECRET` with `--set`. */
  secretOfProfile: string | null = null;
  readonly #sets: readonly string[];
  readonly #all: ServerUnderTest[] = [];
  readonly #statusClients = new Map<string, ServerClient>();

  private constructor(home: string, ports: Readonly<Record<ServerName, Ports>>, sets: readonly string[]) {
    this.home = home;
    this.ports = ports;
    this.#sets = sets;
  }

  static async create(sets: readonly string[] = []): Promise<PairUnderTest> {
    const home = await mkdtemp(join(tmpdir(), 'lockstep-system-'));
    await mkdir(join(home, 'share'));
    const [primary, secondary] = await portsOfTwo();
    return new PairUnderTest(home, { primary, secondary }, sets);
  }

  /** Makes the servers warm up after their start, as they do outside of tests. */
  warmUp(): void {
    for (const name of ['primary', 'secondary'] as const) {
      const hostOptions = this.hosts[name];
      this.hosts[name] = {
        ...hostOptions,
        environment: { ...hostOptions.environment, LOCKSTEP_WARM_UP: 'yes' },
      };
    }
  }

  get lockFile(): string {
    return join(this.home, 'share', 'lock.lck');
  }

  storePath(name: ServerName): string {
    return join(this.home, 'haprofile1', name, 'store');
  }

  /** Such servers don't start without `access.anonymous`. A test's own value comes later, so it has priority. */
  #isOnNetwork(): boolean {
    const sets = [...this.#sets, ...Object.values(this.serverSettings).flat()];
    const opens = /^listeners\b.*(?:\bhost(?:=|: )(?!127\.|localhost|::1\b)|proxyProtocol(?:=|: )required)/s;
    return (
      Object.values(this.hosts).some(({ host }) => !isLoopbackHost(host)) ||
      sets.some((set) => opens.test(set))
    );
  }

  /** The `--set`s that give a server its directory and ports in this test. */
  settings(name: ServerName): string[] {
    const serverSettings = this.ports[name];
    const peer = this.ports[name === 'primary' ? 'secondary' : 'primary'];
    const { host, adminHost } = this.hosts[name];
    return [
      ...(this.#isOnNetwork() ? ['access.anonymous=allow'] : []),
      ...(this.secretOfProfile === null ? [`pair.secret=${SECRET}`] : []),
      ...LISTENERS.map((listener) => `listeners.${listener}.host=${host}`),
      `backchannel.host=${host}`,
      `admin.host=${adminHost}`,
      `peer.host=${this.hosts[name === 'primary' ? 'secondary' : 'primary'].host}`,
      ...LISTENERS.map((listener) => `listeners.${listener}.port=${serverSettings[listener]}`),
      `backchannel.port=${serverSettings.backchannel}`,
      `admin.port=${serverSettings.admin}`,
      `web.port=${serverSettings.web}`,
      `peer.webPort=${peer.web}`,
      `peer.port=${peer.backchannel}`,
      `peer.adminPort=${peer.admin}`,
      `peer.clientPort=${peer.mqtt}`,
      `peer.clientMqttsPort=${peer.mqtts}`,
      `peer.clientWsPort=${peer.ws}`,
      `peer.clientWssPort=${peer.wss}`,
      ...(this.usesListenersOfProfile ? [] : JMS_PROTOCOLS.map((name) => `listeners.${name}.enabled=false`)),
      'gateway.port=9',
      'backchannel.dialInterval=50',
      ...Object.entries(TIMING_MS).map(([key, ms]) => `timing.${key}=${ms}`),
      ...this.#sets,
      ...this.serverSettings[name],
    ];
  }

  arguments(command: string, name: ServerName, more: readonly string[] = []): string[] {
    return [
      this.hosts[name].main,
      ...command.split(' '),
      name,
      ...this.settings(name).flatMap((set) => ['--set', set]),
      ...more,
    ];
  }

  get environment(): NodeJS.ProcessEnv {
    return { ...process.env, LOCKSTEP_HOME: this.home };
  }

  start(name: ServerName, more: readonly string[] = []): ServerUnderTest {
    const { command, flags, environment } = this.hosts[name];
    const args = [process.execPath, ...flags, ...this.arguments('serve', name, more)];
    const [program = process.execPath, ...rest] = [...command, ...args];
    const child = spawn(program, rest, {
      env: { ...this.environment, ...environment },
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    const server = new ServerUnderTest(name, child);
    this.servers[name] = server;
    this.#all.push(server);
    return server;
  }

  server(name: ServerName): ServerUnderTest {
    const server = this.servers[name];
    if (server === undefined) throw new Error(`the ${name} was not started`);
    return server;
  }

  /** Starts both, and waits until the pair is protected. */
  async startBoth(
    order: readonly ServerName[] = ['primary', 'secondary'],
  ): Promise<Record<'active' | 'passive', ServerName>> {
    for (const name of order) this.start(name);
    return this.waitUntilProtected();
  }

  /** Waits until one is ACTIVE and the other PASSIVE. */
  waitUntilProtected(ms = WAIT_MS): Promise<Record<'active' | 'passive', ServerName>> {
    const check = async (): Promise<Record<'active' | 'passive', ServerName> | null> => {
      const [p, s] = await Promise.all([this.state('primary'), this.state('secondary')]);
      if (p === 'ACTIVE' && s === 'PASSIVE') return { active: 'primary', passive: 'secondary' };
      if (s === 'ACTIVE' && p === 'PASSIVE') return { active: 'secondary', passive: 'primary' };
      return null;
    };
    return this.until('one ACTIVE and one PASSIVE', check, ms);
  }

  /** Resolves when this server's own journal has grown by this many entries. */
  async waitForEntries(name: ServerName, entries: number): Promise<void> {
    const last = async (): Promise<number> => (await this.status(name))?.stamp.seq ?? 0;
    const from = await last();
    await this.until(`${entries} more entries`, async () => ((await last()) >= from + entries ? true : null));
  }

  async waitForState(name: ServerName, state: StateName): Promise<void> {
    await this.until(`the ${name} ${state}`, async () => ((await this.state(name)) === state ? true : null));
  }

  /** `by`: the operator, for the log. */
  client(name: ServerName, by = ''): ServerClient {
    return new AdminClient<Endpoints>({
      host: this.hosts[name].adminHost,
      port: this.ports[name].admin,
      secret: () => ({ secret: this.secretOfProfile ?? SECRET, otherSecret: '' }),
      by,
    });
  }

  async status(name: ServerName): Promise<ServerStatus | null> {
    // Tests ask all the time, and a new TLS connection would cost several times as much as the answer.
    const address = `${this.hosts[name].adminHost} ${this.ports[name].admin}`;
    const client = this.#statusClients.get(address) ?? this.client(name);
    this.#statusClients.set(address, client);
    return client.status().catch(() => null);
  }

  async state(name: ServerName): Promise<StateName | null> {
    return (await this.status(name))?.state ?? null;
  }

  /** Asks repeatedly, with a pause that grows to 100 ms, until the answer is not null. */
  async until<T>(what: string, probe: () => Promise<T | null>, ms = WAIT_MS): Promise<T> {
    const end = Date.now() + ms;
    for (let pauseMs = 20; Date.now() < end; pauseMs = Math.min(100, pauseMs + 5)) {
      const answer = await probe();
      if (answer !== null) return answer;
      await new Promise((resolve) => setTimeout(resolve, pauseMs));
    }
    throw new Error(`not within ${ms} ms: ${what}\n${this.transcript()}`);
  }

  /** Runs a command of the shipped program. `typed`: the arguments of its operator. */
  async run(
    command: string,
    name: ServerName,
    more: readonly string[] = [],
    typed = '',
  ): Promise<{ code: number | string; output: string }> {
    const child = spawn(process.execPath, this.arguments(command, name, more), { env: this.environment });
    child.stdin.end(typed);
    const server = new ServerUnderTest(name, child);
    this.#all.push(server);
    const code = await server.ended;
    return { code, output: server.lines.join('\n') };
  }

  /** The output of each server and command, for a test that fails. */
  transcript(): string {
    return this.#all
      .map(({ name, pid, lines, process }) => {
        const end = process.exitCode ?? process.signalCode ?? 'none';
        return `--- ${name} (${pid}, exit: ${end})\n${lines.join('\n')}`;
      })
      .join('\n');
  }

  /** Ends every process. Their files stay. */
  async end(): Promise<void> {
    for (const server of this.#all) {
      if (server.process.exitCode !== null || server.process.signalCode !== null) continue;
      server.kill('SIGCONT');
      server.kill('SIGKILL');
      await server.ended;
    }
  }

  async close(): Promise<void> {
    await this.end();
    await rm(this.home, { recursive: true, force: true, maxRetries: 5 });
  }
}

function bounded<T>(
  what: string,
  seen: () => string,
  act: (resolve: (value: T) => void) => void,
  ms = WAIT_MS,
): Promise<T> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new Error(`not within ${ms} ms: ${what}\n${seen()}`)), ms);
    act((value) => {
      clearTimeout(timer);
      resolve(value);
    });
  });
}

/** For two servers. */
async function portsOfTwo(): Promise<[Ports, Ports]> {
  const first = await freePorts(14);
  const from = (port: number): Ports => ({
    mqtt: port,
    mqtts: port + 1,
    ws: port + 2,
    wss: port + 3,
    backchannel: port + 4,
    admin: port + 5,
    web: port + 6,
  });
  return [from(first), from(first + 7)];
}
