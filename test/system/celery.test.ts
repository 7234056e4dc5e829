/**
 * The example for Celery against a real pair. Source: docs/clients/rabbitmq.md.
 *
 * @module-tag integration
 */
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { projectDirectory } from '../../src/profile/index.ts';
import { ClientProcess } from '../support/processes/client-process.ts';
import { listeningPair } from '../support/processes/listening-pair.ts';
import { scaledTimeout } from '../support/timeout-scale.ts';

async function shipThrough(orders: number, failovers: number): Promise<void> {
  const { pair, portsOf } = await listeningPair(['amqp']);
  const servers = portsOf('amqp').map((port) => `127.0.0.1:${port}`);
  const environment = { SERVERS: servers.join(' ') };
  const example = ['/usr/bin/python3', '-B', join(projectDirectory, 'examples/celery_tasks.py')];
  const [worker, sender] = [
    new ClientProcess([...example, 'worker'], environment),
    new ClientProcess(example, environment),
  ];
  const all = Array.from({ length: orders }, (_, n) => (n % 10 === 0 ? `${n} later` : `${n}`));
  const countOf = ({ lines }: ClientProcess, word: string): number =>
    new Set(lines.filter((line) => line.includes(`${word} `))).size;
  const part = orders / (failovers + 1);
  const patience = { timeout: scaledTimeout(120_000) };
  for (let n = 0; n <= failovers; n += 1) {
    const { active } = await pair.waitUntilProtected();
    sender.writeLine(all.slice(Math.round(n * part), Math.round((n + 1) * part)).join('\n'));
    if (n === failovers) break;
    await expect.poll(() => countOf(sender, 'stored'), patience).toBeGreaterThan((n + 0.3) * part);
    await expect.poll(() => countOf(worker, 'shipped'), patience).toBeGreaterThan(n * part * 0.9);
    if (n % 2 === 0) {
      pair.server(active).kill('SIGKILL');
      await pair.server(active).ended;
      pair.start(active);
    } else await pair.run('switchover', active);
  }
  await expect
    .poll(() => [countOf(sender, 'stored'), countOf(worker, 'shipped')], patience)
    .toEqual([orders, orders]);
}

test('Celery finishes all tasks through a kill -9 and a switchover', () => shipThrough(300, 2));

test('Celery finishes 10,000 tasks through ten kills and switchovers', { tags: ['long'] }, () =>
  shipThrough(10_000, 10),
);
