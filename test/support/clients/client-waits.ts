/**
 * Measures how long connected clients wait after a power cut. A probe on the switch connects to the new active server
 * as early as possible. A subscriber's wait ends when it prints a message from the probe, and a publisher's wait ends
 * when the probe gets a message from it.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { scaledTimeout } from '../timeout-scale.ts';
import { FLOATING, HOSTS, type PowerCutSite } from '../machines/power-cut.ts';
import type { ClientProcess } from '../processes/client-process.ts';

export type Role = 'subscriber' | 'publisher';

/**
 * A client as a shell script with its files. A subscriber prints the messages of `down/#`. A publisher sends each line
 * of its input, or messages of its own, to `up/<id>` or below.
 */
export type Device = Readonly<{
  name: string;
  roles: readonly Role[];
  /** `id`: a word that no other client has, for the client ID and the topic. */
  files: (role: Role, id: string) => Readonly<Record<string, string>> & Readonly<{ 'run.sh': string }>;
}>;

/** In ms after the power cut. */
export type Waits = Readonly<{
  newConnection: number;
  clients: readonly Readonly<{ name: string; role: Role; ms: number }>[];
}>;

type Client = Readonly<{ name: string; role: Role; id: string; program: ClientProcess }>;

const PUBLISH_MS = 100;
const WAIT_MS_MAX = scaledTimeout(60_000);
/** The time that the standby has to learn of connections. Nothing shows when it knows them. */
const LIST_MS = 1_500;

/**
 * For each line of input, it connects to the floating address again, and publishes that line repeatedly. An empty line
 * ends that. It starts an attempt every 25 ms, because the kernel would repeat an unanswered one only after a second.
 */
const PROBE = `const { MqttClient } = require('mqtt');
let [timer, client] = [];
require('node:readline').createInterface({ input: process.stdin }).on('line', (line) => {
  clearInterval(timer);
  client?.end(true);
  client = null;
  if (line === '') return;
  timer = setInterval(() => {
    const socket = require('node:net').connect({ host: '${FLOATING.four}', port: 1883, noDelay: true });
    const timeout = setTimeout(() => socket.destroy(), 500);
    socket.on('error', () => undefined).on('connect', () => {
      if (client !== null) return;
      clearTimeout(timeout);
      clearInterval(timer);
      client = new MqttClient(() => socket, { clientId: 'probe', reconnectPeriod: 0 }).on('error', console.error);
      client.on('message', (topic) => console.log(line, topic.split('/')[1])).once('connect', () => {
        console.log(line, 'connected');
        const publish = () => client.publish('down/probe', line, { qos: 1 });
        client.subscribe('up/#');
        publish();
        timer = setInterval(publish, ${PUBLISH_MS});
      });
    });
  }, 25);
});`;

export class ConnectedClients {
  readonly #site: PowerCutSite;
  readonly #probe: ClientProcess;
  readonly #clients: Client[] = [];
  /** When the probe or a subscriber first printed a line, by round and ID. */
  readonly #seen = new Map<string, number>();
  #round = 0;

  constructor(site: PowerCutSite, devices: readonly Device[]) {
    this.#site = site;
    this.#probe = site.run(site.machines.switch, [process.execPath, '-e', PROBE], ENVIRONMENT);
    this.#probe.onLine((line) => this.#see(line));
    for (const device of devices) for (const role of device.roles) this.#start(device, role);
    const timer = setInterval(() => {
      for (const { role, program } of this.#clients) if (role === 'publisher') program.writeLine('21.5');
    }, PUBLISH_MS);
    site.later(() => clearInterval(timer));
  }

  /** Waits until all clients work, leaves the subscribers idle for `idleMs` more, and cuts the power. */
  async throughPowerCut(idleMs = 0): Promise<Waits> {
    await this.#waitsSince(performance.now());
    await pause(LIST_MS + idleMs);
    return this.#waitsSince(await this.#site.cut());
  }

  async #waitsSince(start: number): Promise<Waits> {
    const round = `round-${(this.#round += 1)}`;
    const waitOf = (id: string): number => (this.#seen.get(`${round} ${id}`) ?? NaN) - start;
    const missing = (): Client[] => this.#clients.filter(({ id }) => Number.isNaN(waitOf(id)));
    this.#probe.writeLine(round);
    while (missing().length > 0 || Number.isNaN(waitOf('connected'))) {
      if (performance.now() - start > WAIT_MS_MAX) throw this.#failure(missing());
      await pause(20);
    }
    this.#probe.writeLine('');
    return {
      newConnection: waitOf('connected'),
      clients: this.#clients.map(({ name, role, id }) => ({ name, role, ms: waitOf(id) })),
    };
  }

  #failure(missing: readonly Client[]): Error {
    const names = missing.map(({ name, role }) => `${name} (${role})`).join('; ');
    const output = missing.map(
      ({ name, program }) =>
        `--- ${name}\n${program.lines.slice(-10).join('\n')}\n${program.stderr.slice(-1_000)}`,
    );
    const all = [...output, this.#probe.stderr, this.#site.pair.transcript()];
    return new Error(`no message within ${WAIT_MS_MAX} ms: ${names}\n${all.join('\n')}`);
  }

  #see(line: string): void {
    if (!this.#seen.has(line)) this.#seen.set(line, performance.now());
  }

  /** The client has its own hosts file, and its own PID namespace, so that all its processes end together. */
  #start({ name, files }: Device, role: Role): void {
    const id = `device${this.#clients.length}`;
    const directory = join(this.#site.pair.home, id);
    const hosts = `127.0.0.1 localhost\n${HOSTS.primary} lockstep.example.org\n${HOSTS.secondary} lockstep.example.org\n`;
    mkdirSync(directory);
    for (const [file, text] of Object.entries({ hosts, ...files(role, id) }))
      writeFileSync(join(directory, file), `${text}\n`, { mode: 0o600 });
    const alone = ['unshare', '--pid', '--mount-proc', '--kill-child', `--wd=${directory}`];
    const script = ['sh', '-c', 'mount --bind hosts /etc/hosts && . ./run.sh'];
    const program = this.#site.run(this.#site.machines.clients, [...alone, ...script], ENVIRONMENT);
    if (role === 'subscriber')
      program.onLine((line) => this.#see(`${/round-\d+/.exec(line)?.[0] ?? ''} ${id}`));
    this.#clients.push({ name, role, id, program });
  }
}

/** Scripts find the project's packages, and start Node as `$NODE`. */
const ENVIRONMENT = {
  NODE: process.execPath,
  NODE_PATH: createRequire(import.meta.url)
    .resolve('mqtt/package.json')
    .replace(/\/mqtt\/package.json$/, ''),
};
