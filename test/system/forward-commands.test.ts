/**
 * The commands for the messages of a forward, as an operator types them. Source: docs/features/forwards.md.
 *
 * @module-tag integration
 */
import { expect, test } from 'vitest';
import { protectedPair } from '../support/processes/traffic.ts';

test('skip and aside choose messages as the commands for queues do', async () => {
  const { pair, passive } = await protectedPair([
    'queues={ q: {} }',
    'forwards={ far: { from: $queue/q, to: "mqtt://127.0.0.1:1" } }',
  ]);
  const lines = Array.from(
    { length: 10 },
    (_, n) => `{"protocol":"mqtt","body":"${n % 2 === 0 ? 'pump' : 'valve'}"}\n`,
  );
  expect(await pair.run('queue import q - --on', passive, [], lines.join(''))).toMatchObject({ code: 0 });
  for (const [words, code, text] of [
    ['skip far --from 2', 2, '--all'],
    ['skip far --before 2500', 2, 'takes a time'],
    ['skip far --older-than 1h', 0, '\n0 messages were set aside'],
    ['skip far --id none', 5, 'no message matches'],
    ['skip far --anywhere VALVE --newer-than 1h --count 3.5', 0, '3 messages were set aside'],
    ['skip far 0 1', 5, 'not found: 1;'],
    ['skip far --from 8 --all', 0, '2 messages were set aside'],
    ['aside far --text pump --again', 0, '2 messages were queued again'],
    ['aside far --remove', 0, '4 messages were removed'],
  ] as const)
    expect(await pair.run(`forward ${words} --yes --on`, passive), words).toEqual({
      code,
      output: expect.stringContaining(text),
    });
});
