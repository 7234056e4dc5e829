/** A Mosquitto that receives what a pair forwards, and a client that records what arrives there. */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import mqtt from 'mqtt';
import { onTestFinished } from 'vitest';
import { freePort } from '../free-ports.ts';
import { needMosquitto } from '../machines/tools.ts';

export class RemoteMosquitto {
  readonly port: number;
  readonly #directory: string;
  #process: ChildProcess | null = null;

  private constructor(port: number, directory: string) {
    this.port = port;
    this.#directory = directory;
  }

  /** `lines`: more lines for its configuration. */
  static async create(lines: readonly string[] = []): Promise<RemoteMosquitto> {
    needMosquitto();
    const directory = await mkdtemp(join(tmpdir(), 'lockstep-far-'));
    const broker = new RemoteMosquitto(await freePort(), directory);
    const all = [
      `listener ${broker.port} 127.0.0.1`,
      'allow_anonymous true',
      'max_queued_messages 0',
      ...lines,
    ];
    await writeFile(join(directory, 'mosquitto.conf'), `${all.join('\n')}\n`);
    onTestFinished(async () => {
      await broker.stop();
      await rm(directory, { recursive: true });
    });
    return broker;
  }

  get address(): string {
    return `mqtt://127.0.0.1:${this.port}`;
  }

  start(): void {
    this.#process = spawn('mosquitto', ['-c', join(this.#directory, 'mosquitto.conf')], { stdio: 'ignore' });
  }

  /** Makes it read its certificates again. */
  reload(): void {
    this.#process?.kill('SIGHUP');
  }

  async stop(signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    const running = this.#process;
    this.#process = null;
    if (running === null || !running.kill(signal)) return;
    await once(running, 'close');
  }
}

/** Records what arrives at a broker, in order. */
export class RemoteSubscriber {
  readonly received: string[] = [];
  readonly client: mqtt.MqttClient;
  readonly ready: Promise<void>;

  constructor(port: number, filter = '#', more: mqtt.IClientOptions = {}) {
    this.client = mqtt.connect({
      host: '127.0.0.1',
      port,
      clientId: `listener-${port}`,
      clean: false,
      reconnectPeriod: 50,
      ...more,
    });
    this.client.on('error', () => undefined);
    this.client.on('message', (topic, payload) => this.received.push(`${topic}=${payload.toString()}`));
    this.ready = new Promise((resolve) =>
      this.client.once('connect', () => this.client.subscribe(filter, { qos: 2 }, () => resolve())),
    );
    onTestFinished(() => this.client.endAsync(true));
  }
}
