/**
 * Generated programs see the same in the pair as in RabbitMQ 4. `SEED` and `COUNT` choose others than the first 1,000.
 *
 * @module-tag long
 */
import { once } from 'node:events';
import { connect } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { AMQP_091_HEADER, Amqp091Decoder, methodFrame, type Command } from '../../src/core/amqp091/index.ts';
import { Program, wireTo, type Wire } from '../support/clients/rabbit-programs.ts';
import { AmqpPair } from '../support/memory/amqp-pair.ts';
import { loginMethods } from '../support/memory/rabbit-client.ts';
import { hasRabbitMq, IS_VERSION_4, RabbitMq } from '../support/servers/rabbitmq.ts';

const FIRST_SEED = Number(process.env.SEED ?? 1);
const COUNT = Number(process.env.COUNT ?? 1000);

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

/** A difference counts only if it remains when RabbitMQ gets more time. */
async function differenceOf(rabbit: RabbitMq, seed: number): Promise<string | null> {
  let difference = null;
  for (const silenceMs of [20, 200]) {
    const prefix = `${seed}-${silenceMs}-`;
    const ours = await new Program(seed, await wireTo(await AmqpPair.start()), prefix).run();
    const theirs = await inRabbitMq(rabbit, seed, prefix, silenceMs);
    const at = ours.findIndex((line, n) => line !== theirs[n]);
    if (at < 0) return null;
    difference = [`SEED=${seed}`, ...ours.slice(0, at), `pair:     ${ours[at]}`, `RabbitMQ: ${theirs[at]}`]
      .join('\n')
      .replaceAll(prefix, '');
  }
  return difference;
}

test.skipIf(!hasRabbitMq || !IS_VERSION_4)(`${COUNT} programs see the same as in RabbitMQ`, async () => {
  const rabbit = await RabbitMq.create({}, []);
  onTestFinished(() => rabbit.remove());
  await rabbit.run('start');
  const seeds = Array.from({ length: COUNT }, (_, n) => FIRST_SEED + n);
  const differing: number[] = [];
  const compareNext = async (): Promise<void> => {
    for (let seed = seeds.shift(); seed !== undefined; seed = seeds.shift()) {
      const difference = await differenceOf(rabbit, seed);
      if (difference === null) continue;
      console.log(difference);
      differing.push(seed);
    }
  };
  await Promise.all(Array.from({ length: 8 }, compareNext));
  expect(differing).toEqual([]);
});
