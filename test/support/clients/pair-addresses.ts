/**
 * The addresses of a pair for its clients: the same port on two hosts, as with two machines, and one name for
 * both.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { IClientOptions } from 'mqtt';
import { onTestFinished } from 'vitest';
import type { ServerName } from '../../../src/base/index.ts';
import type { LISTENERS, PairUnderTest } from '../processes/pair.ts';
import { ClientProcess } from '../processes/client-process.ts';
import { nssWrapper, pythonWithPaho } from '../machines/tools.ts';

export type Version = '3.1.1' | '5';
export type Listener = (typeof LISTENERS)[number];

const BOTH = ['primary', 'secondary'] as const satisfies readonly ServerName[];
const PAHO = new URL('paho-client.py', import.meta.url).pathname;
/** The name of both hosts. */
const NAME = 'lockstep.test';

export class PairAddresses {
  readonly pair: PairUnderTest;
  readonly #hostsFile: string;

  /** The pair must not be running yet. */
  constructor(pair: PairUnderTest) {
    this.pair = pair;
    pair.hosts.secondary = { ...pair.hosts.secondary, host: '127.0.0.2' };
    pair.serverSettings.secondary.push(`listeners.mqtt.port=${this.#port}`);
    pair.serverSettings.primary.push(`peer.clientPort=${this.#port}`);
    const directory = mkdtempSync(join(tmpdir(), 'lockstep-hosts-'));
    onTestFinished(() => rmSync(directory, { recursive: true }));
    this.#hostsFile = join(directory, 'hosts');
    writeFileSync(this.#hostsFile, BOTH.map((name) => `${pair.hosts[name].host} ${NAME}\n`).join(''));
  }

  get #port(): number {
    return this.pair.ports.primary.mqtt;
  }

  /** As `host:port`. */
  address(name: ServerName, listener: Listener): string {
    const port = listener === 'mqtt' ? this.#port : this.pair.ports[name][listener];
    return `${this.pair.hosts[name].host}:${port}`;
  }

  /** For MQTT.js, with a durable session. */
  options(listener: Listener, version: Version, certificate: Buffer): IClientOptions {
    const servers = BOTH.map((name) => {
      const [host = '', port] = this.address(name, listener).split(':');
      return { host, port: Number(port), protocol: listener };
    });
    return {
      servers,
      // MQTT.js needs it here too, if there are certificates.
      protocol: listener,
      ca: certificate,
      path: '/mqtt',
      clean: false,
      resubscribe: false,
      ...(version === '5'
        ? { protocolVersion: 5, properties: { sessionExpiryInterval: 3_600 } }
        : { protocolVersion: 4 }),
    };
  }

  paho(role: 'publish' | 'subscribe', version: Version, id: string): ClientProcess {
    return new ClientProcess([
      pythonWithPaho(),
      PAHO,
      role,
      version,
      id,
      ...BOTH.map((name) => this.address(name, 'mqtt')),
    ]);
  }

  /** A shell command in which `$AT` stands for one of the two addresses, and `$BOTH` for the name of both. */
  shell(line: string, version: Version): ClientProcess {
    const at = (host: string): string => `-h ${host} -p ${this.#port} -V mqttv${version.replaceAll('.', '')}`;
    return new ClientProcess(['sh', '-c', line], {
      PRIMARY: at(this.pair.hosts.primary.host),
      SECONDARY: at(this.pair.hosts.secondary.host),
      BOTH: at(NAME),
      LD_PRELOAD: nssWrapper(),
      NSS_WRAPPER_HOSTS: this.#hostsFile,
    });
  }
}
