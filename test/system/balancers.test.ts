/**
 * HAProxy and nginx in front of a pair, with exactly the lines of the manual, while the active server is
 * killed. Source: docs/clients/listeners.md.
 *
 * @module-tag integration
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import mqtt, { type MqttClient } from 'mqtt';
import { expect, onTestFinished, test } from 'vitest';
import { freePort } from '../support/free-ports.ts';
import { scaledTimeout } from '../support/timeout-scale.ts';
import type { PairUnderTest } from '../support/processes/pair.ts';
import { needPrograms } from '../support/machines/tools.ts';
import { protectedPair } from '../support/processes/traffic.ts';

const PAGE = readFileSync(new URL('../../docs/clients/listeners.md', import.meta.url), 'utf8');

/** The lines that a reader copies from the section with this name, with the test's addresses. */
function linesOf(name: string, pair: PairUnderTest, port: number): string {
  const [, section = ''] = PAGE.split(`\n## ${name}\n`);
  const [text = ''] = section.split('\n## ');
  const lines = text.split('\n').filter((line) => line.startsWith('    '));
  const { primary, secondary } = pair.ports;
  return lines
    .join('\n')
    .replaceAll('10.0.0.1:1883', `127.0.0.1:${primary.mqtt}`)
    .replaceAll('10.0.0.2:1883', `127.0.0.1:${secondary.mqtt}`)
    .replace('bind :1883', `bind 127.0.0.1:${port}`)
    .replace('listen 1883', `listen 127.0.0.1:${port}`);
}

function run(
  pair: PairUnderTest,
  name: string,
  lines: string,
  words: (file: string) => readonly string[],
): void {
  const file = join(pair.home, `${name}.conf`);
  writeFileSync(file, `${lines}\n`);
  const program = spawn(name, words(file), { stdio: 'ignore' });
  onTestFinished(async () => {
    const isStopped = once(program, 'close');
    program.kill('SIGTERM');
    await isStopped;
  });
}

/** Sends itself a message every 50 ms, and records when each is acknowledged. */
class Device {
  readonly client: MqttClient;
  readonly heard = new Set<number>();
  readonly acked: { number: number; at: number }[] = [];
  #sent = 0;
  #timer: NodeJS.Timeout | null = null;

  constructor(id: string, port: number) {
    const options = { clientId: id, clean: false, reconnectPeriod: 500, connectTimeout: 2_000 };
    this.client = mqtt.connect({ host: '127.0.0.1', port, ...options });
    onTestFinished(() => {
      this.stop();
      return this.client.endAsync(true);
    });
    this.client.on('error', () => undefined);
    this.client.on('message', (_, payload) => this.heard.add(Number(payload)));
    // The load balancer may still be starting, so a SUBSCRIBE that can't be sent is repeated.
    this.client.once('connect', () => {
      this.client.subscribe(id, { qos: 1 }, () => {
        this.#timer = setInterval(() => this.#send(id), 50);
      });
    });
  }

  stop(): void {
    if (this.#timer !== null) clearInterval(this.#timer);
  }

  /** Returns the longest time between two acknowledgements. */
  get pauseMs(): number {
    return Math.max(...this.acked.slice(1).map(({ at }, n) => at - (this.acked[n]?.at ?? at)));
  }

  get missing(): number[] {
    return this.acked.map(({ number }) => number).filter((number) => !this.heard.has(number));
  }

  #send(topic: string): void {
    const number = ++this.#sent;
    this.client.publish(topic, String(number), { qos: 1 }, (error) => {
      if (!error) this.acked.push({ number, at: performance.now() });
    });
  }
}

test('behind HAProxy and nginx clients are served on when the active dies, and nothing acknowledged is lost', async () => {
  needPrograms('haproxy', 'nginx');
  const { pair, active, passive } = await protectedPair(['listeners.mqtt.proxyProtocol=required']);
  const [first, second] = [await freePort(), await freePort()];
  run(pair, 'haproxy', linesOf('HAProxy', pair, first), (file) => ['-db', '-f', file]);
  const before = [
    'load_module /usr/lib/nginx/modules/ngx_stream_module.so;',
    'daemon off;',
    `pid ${join(pair.home, 'nginx.pid')};`,
    'error_log /dev/null;',
    'events {}',
  ];
  run(pair, 'nginx', [...before, linesOf('nginx', pair, second)].join('\n'), (file) => ['-c', file]);
  const devices = { haproxy: new Device('by-haproxy', first), nginx: new Device('by-nginx', second) };
  const all = Object.values(devices);
  const flows = (more: number): Promise<unknown> => {
    const goals = all.map(({ acked }) => acked.length + more);
    const isReached = (): boolean => all.every(({ acked }, n) => acked.length >= (goals[n] ?? 0));
    return pair.until(`${more} more messages for each`, async () => (isReached() ? true : null));
  };
  await flows(20);
  pair.server(active).kill('SIGKILL');
  await pair.waitForState(passive, 'STANDALONE');
  await flows(20);
  for (const device of all) device.stop();
  await expect
    .poll(() => all.flatMap(({ missing }) => missing), { timeout: scaledTimeout(30_000) })
    .toEqual([]);
  const pauses = Object.entries(devices).map(([name, { pauseMs }]) => [name, Math.round(pauseMs)] as const);
  console.log(`longest pause, ms: ${pauses.map((each) => each.join(' ')).join(', ')}`);
});
