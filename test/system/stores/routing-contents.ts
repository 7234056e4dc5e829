/** What programs for RabbitMQ have left in the stores of format 8: a user with its hash, exchanges, bindings, queues and a dead letter. */
import { deepEqual, equal } from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { connect, type ConfirmChannel } from 'amqplib';
import type { ServerName } from '../../../src/base/index.ts';
import { rabbitMqPassword } from '../../../src/setup/access-file.ts';
import type { PairUnderTest } from '../../support/processes/pair.ts';
import { rabbitUser } from '../../support/samples/rabbitmq-definitions.ts';

const USER = { username: 'shop', password: 'a password of the shop' };
const SALES = { maxPriority: 5, deadLetterExchange: 'rejected' };

async function withChannel(port: number, use: (channel: ConfirmChannel) => Promise<void>): Promise<void> {
  const connection = await connect({ hostname: '127.0.0.1', port, ...USER });
  await use(await connection.createConfirmChannel());
  await connection.close();
}

async function publish(channel: ConfirmChannel, key: string, body: string, priority = 0): Promise<void> {
  channel.publish('shop', key, Buffer.from(body), { priority, headers: { region: 'north' } });
  await channel.waitForConfirms();
}

async function rejectNext(channel: ConfirmChannel): Promise<void> {
  const message = await channel.get('sales');
  if (message !== false) channel.reject(message, false);
}

export async function fillRouting(pair: PairUnderTest, active: ServerName, port: number): Promise<void> {
  const file = join(pair.home, 'rabbitmq-users.yaml');
  const hash = rabbitMqPassword('sha256', rabbitUser(USER.username, USER.password).password_hash);
  await writeFile(file, `users:\n  ${USER.username}: ${hash}\n`);
  equal((await pair.run('access add', active, [file])).code, 0);
  for (const family of ['exchanges#*', 'queues#sales*'])
    equal((await pair.run('rule add', active, ['allow', USER.username, 'both', family])).code, 0);
  await withChannel(port, async (channel) => {
    await channel.assertExchange('rejected', 'fanout');
    await channel.assertExchange('regions', 'headers');
    await channel.assertExchange('shop', 'topic', { alternateExchange: 'rejected' });
    await channel.assertQueue('sales', SALES);
    await channel.assertQueue('sales.rejected');
    await channel.bindExchange('regions', 'shop', 'sale.#');
    await channel.bindQueue('sales', 'regions', '', { region: 'north' });
    await channel.bindQueue('sales.rejected', 'rejected', '');
    await publish(channel, 'sale.new', 'old rejected');
    await rejectNext(channel);
    await publish(channel, 'sale.new', 'old');
  });
}

export const expectRouting = (port: number): Promise<void> =>
  withChannel(port, async (channel) => {
    const takeAll = async (queue: string): Promise<string[]> => {
      const message = await channel.get(queue, { noAck: true });
      if (message === false) return [];
      const reason = message.properties.headers?.['x-first-death-reason'] ?? 'sent';
      return [
        `${message.content.toString()}: ${message.fields.routingKey}, ${reason}`,
        ...(await takeAll(queue)),
      ];
    };
    await channel.assertQueue('sales', SALES);
    await publish(channel, 'other', 'unrouted');
    await publish(channel, 'sale.new', 'urgent', 5);
    await rejectNext(channel);
    deepEqual(await takeAll('sales'), ['old: sale.new, sent']);
    deepEqual(await takeAll('sales.rejected'), [
      'old rejected: sale.new, rejected',
      'unrouted: other, sent',
      'urgent: sale.new, rejected',
    ]);
  });
