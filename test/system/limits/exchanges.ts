/** The limits of what programs for RabbitMQ declare, at their defaults. The client is amqplib. */
import amqplib, { type ConfirmChannel } from 'amqplib';
import { expect } from 'vitest';
import { LIMITS } from '../../../src/base/index.ts';
import { bodyOf, OK } from './clients.ts';
import type { Row } from './life.ts';
import type { Site } from './site.ts';

export const LONGEST_HOST = 'h'.repeat(LIMITS.virtualHostBytes);
/** Each of its bytes is escaped in the stored name. */
const LONGEST_NAME = '#'.repeat(255);
const [QUEUES, EXCHANGES, BINDINGS] = [10_000, 10_000, 100_000];

type Use = (channel: ConfirmChannel) => Promise<unknown>;

/** Returns `OK`, or the text of the refusal. */
async function attempt(site: Site, use: Use, channels = 1): Promise<string> {
  const connection = await amqplib.connect(`amqp://127.0.0.1:${site.port('amqp')}/${LONGEST_HOST}`);
  connection.on('error', () => undefined);
  const open = async () => (await connection.createConfirmChannel()).on('error', () => undefined);
  return Promise.all(Array.from({ length: channels }, async () => use(await open())))
    .then(() => OK, String)
    .finally(() => connection.close().catch(() => undefined));
}

async function fill(
  site: Site,
  count: number,
  add: (channel: ConfirmChannel, n: number) => Promise<unknown>,
): Promise<void> {
  let next = 0;
  const use: Use = async (channel) => {
    while (next < count) await add(channel, next++);
  };
  expect(await attempt(site, use, 32)).toBe(OK);
}

const argumentsOf = (bytes: number) => ({ arguments: { note: 'a'.repeat(bytes - 10) } });
const send = (channel: ConfirmChannel, exchange: string, key: string, options = {}): Promise<void> => {
  channel.publish(exchange, key, bodyOf(100), options);
  return channel.waitForConfirms();
};

export const LARGEST_DECLARATIONS: Row = {
  name: 'the largest declarations',
  limits: [
    'virtualHostBytes',
    'argumentsBytes',
    'deathsPerMessage',
    'queues.*.readyMax',
    'queues.*.readySizeMax',
  ],
  async store(site) {
    const largest = argumentsOf(LIMITS.argumentsBytes);
    const declare: Use = async (channel) => {
      await channel.assertExchange(LONGEST_NAME, 'fanout', largest);
      await channel.assertQueue(LONGEST_NAME, largest);
      await channel.bindQueue(LONGEST_NAME, LONGEST_NAME, LONGEST_NAME, largest.arguments);
    };
    const hops = LIMITS.deathsPerMessage + 2;
    await fill(site, hops + 1, (channel, n) => {
      const bound = n % 2 === 0 ? 'x-max-length' : 'x-max-length-bytes';
      const toNext = { [bound]: 0, 'x-dead-letter-exchange': '', 'x-dead-letter-routing-key': `hop${n + 1}` };
      return channel.assertQueue(`hop${n}`, { arguments: n < hops ? toNext : {} });
    });
    const publish: Use = async (channel) => {
      await declare(channel);
      await send(channel, LONGEST_NAME, LONGEST_NAME);
      await send(channel, '', 'hop0');
    };
    expect(await attempt(site, publish)).toBe(OK);
    await site.waitForLength(`${LONGEST_HOST}/hop${hops}`, 1);
    return {
      async check() {
        expect(await attempt(site, declare)).toBe(OK);
        const tooLarge = argumentsOf(LIMITS.argumentsBytes + 1);
        expect(await attempt(site, (channel) => channel.assertQueue(LONGEST_NAME, tooLarge))).toMatch(
          'arguments',
        );
      },
      async remove() {
        const take: Use = async (channel) => {
          expect((await channel.get(LONGEST_NAME, { noAck: true })).fields.routingKey).toBe(LONGEST_NAME);
          const { properties } = await channel.get(`hop${hops}`, { noAck: true });
          expect(properties.headers['x-death']).toHaveLength(LIMITS.deathsPerMessage);
        };
        expect(await attempt(site, take)).toBe(OK);
      },
    };
  },
};

export const MOST_DECLARATIONS: Row = {
  name: 'the most queues, exchanges and bindings',
  limits: [
    'autoQueues.declaredMax',
    'autoQueues.exchangesMax',
    'autoQueues.bindingsMax',
    'queues, exchanges and bindings',
  ],
  async store(site) {
    await fill(site, QUEUES, (channel, n) => channel.assertQueue(`q${n}`));
    await fill(site, EXCHANGES, (channel, n) => channel.assertExchange(`x${n}`, 'topic'));
    await fill(site, BINDINGS, (channel, n) =>
      channel.bindQueue(`q${n % QUEUES}`, 'x0', `${Math.floor(n / QUEUES)}.#`),
    );
    expect(await attempt(site, (channel) => send(channel, 'x0', '0.all'))).toBe(OK);
    const oneMore = async () => [
      await attempt(site, (channel) => channel.assertQueue('one more')),
      await attempt(site, (channel) => channel.assertExchange('one more', 'topic')),
      await attempt(site, (channel) => channel.bindQueue('q1', 'x1', 'one more')),
    ];
    return {
      async check() {
        expect(await oneMore()).toEqual(
          ['declaredMax', 'exchangesMax', 'bindingsMax'].map((key) => expect.stringContaining(key)),
        );
        expect(await site.lengthOf(`${LONGEST_HOST}/q${QUEUES - 1}`)).toBe(1);
      },
      async remove() {
        expect(
          await attempt(site, (channel) =>
            channel.deleteExchange('x0').then(() => channel.deleteQueue('q0')),
          ),
        ).toBe(OK);
        expect(await oneMore()).toEqual([OK, OK, OK]);
      },
    };
  },
};
