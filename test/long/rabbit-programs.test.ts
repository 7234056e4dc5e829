/**
 * Generated programs see the same in the pair as in RabbitMQ 4. `SEED=7,8` runs only those.
 *
 * @module-tag long
 */
import { once } from 'node:events';
import { connect } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { AMQP_091_HEADER, Amqp091Decoder, methodFrame, type Command } from '../../src/core/amqp091/index.ts';
import { isDeadLetterQueue } from '../../src/core/broker/index.ts';
import { deathsOf } from '../../src/core/broker/operations/publication.ts';
import { Program, wireTo, type Wire } from '../support/clients/rabbit-programs.ts';
import { AmqpPair } from '../support/memory/amqp-pair.ts';
import { loginMethods } from '../support/memory/rabbit-client.ts';
import { hasRabbitMq, IS_VERSION_4, RabbitMq } from '../support/servers/rabbitmq.ts';

const SEEDS = process.env.SEED?.split(',').map(Number) ?? Array.from({ length: 1000 }, (_, n) => n + 1);

/** RabbitMQ does not say when it has routed its dead letters, so this waits for `silenceMs` after each step. */
async function inRabbitMq(
  { port }: RabbitMq,
  seed: number,
  prefix: string,
  silenceMs: number,
): Promise<string[]> {
  const socket = connect({ host: '127.0.0.1', port, noDelay: true });
  const [decoder, arrived] = [new Amqp091Decoder(), [] as Command[]];
  onTestFinished(() => void socket.destroy());
  decoder.messageSizeMax = Infinity;
  socket.on('data', (bytes: Buffer) => {
    decoder.push(bytes);
    for (let next = decoder.next(); next !== null; next = decoder.next())
      if (next !== 'heartbeat') arrived.push(next);
  });
  const exchange: Wire['exchange'] = async (frames, isDone) => {
    socket.write(Buffer.concat(frames));
    while (!isDone(arrived)) await once(socket, 'data');
    for (let count = -1; count < arrived.length; await pause(silenceMs)) count = arrived.length;
    return arrived.splice(0);
  };
  const login = loginMethods({ user: 'guest', frameMax: 131_072 }).map((method) => methodFrame(0, method));
  await exchange([AMQP_091_HEADER, ...login], ({ length }) => length === 3);
  return new Program(seed, { exchange }, prefix).run().finally(() => socket.destroy());
}

/** A dead letter has ended in a `DLQ.` after it had left several queues, as one in a circle does. */
const hasEndedCircle = ({ server }: AmqpPair): boolean =>
  server.broker.queues
    .all()
    .filter(({ name }) => isDeadLetterQueue(name))
    .some(({ queue }) => [...queue.since(0)].some(({ message }) => deathsOf(message.content).length > 0));

/** A difference counts only if it remains when RabbitMQ gets more time. `listed`: docs/clients/rabbitmq.md has it. */
async function compare(rabbit: RabbitMq, seed: number): Promise<'same' | 'listed' | 'different'> {
  let difference: string[] = [];
  for (const silenceMs of [20, 200]) {
    const [prefix, pair] = [`${seed}-${silenceMs}-`, await AmqpPair.start()];
    const ours = await new Program(seed, await wireTo(pair), prefix).run();
    const theirs = await inRabbitMq(rabbit, seed, prefix, silenceMs);
    const at = ours.findIndex((line, n) => line !== theirs[n]);
    if (at < 0) return 'same';
    const isDeliveryAtClose = theirs[at].startsWith('channel.close : basic.deliver');
    const committedTo = /^tx.commit : basic.deliver consumerTag=(\S+)/.exec(ours[at])?.[1];
    const hasPriorities = ours.some(
      (line) =>
        line.startsWith(`queue.declare queue=${committedTo} `) && /x-max-priority.*declare-ok/.test(line),
    );
    if (isDeliveryAtClose || hasPriorities || (hasEndedCircle(pair) && theirs.join().includes('},{count')))
      return 'listed';
    difference = [...ours.slice(0, at), `pair:     ${ours[at]}`, `RabbitMQ: ${theirs[at]}`].map((line) =>
      line.replaceAll(prefix, ''),
    );
  }
  console.log([`SEED=${seed}`, ...difference].join('\n'));
  return 'different';
}

test.skipIf(!hasRabbitMq || !IS_VERSION_4)(
  `${SEEDS.length} programs see the same as in RabbitMQ`,
  async () => {
    const rabbit = await RabbitMq.create({}, []);
    onTestFinished(() => rabbit.remove());
    await rabbit.run('start');
    const seeds = SEEDS.values();
    const results = { same: [] as number[], listed: [] as number[], different: [] as number[] };
    const compareNext = async (): Promise<void> => {
      for (const seed of seeds) results[await compare(rabbit, seed)].push(seed);
    };
    await Promise.all(Array.from({ length: 8 }, compareNext));
    console.log(`With a listed difference: ${results.listed.join()}`);
    expect(results.different).toEqual([]);
  },
);
