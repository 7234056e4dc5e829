/** The positions that a pair keeps for the forwards of other pairs. */
import rhea from 'rhea';
import { expect, test } from 'vitest';
import { FORWARD_LINK, withForwardAnnotation } from '../../../../src/core/amqp/index.ts';
import {
  positionOps,
  readPosition,
  type PositionNotes,
} from '../../../../src/runtime/queues/sender-positions.ts';
import { plainQueue } from '../../../../src/runtime/queues/stored-settings.ts';
import { textMessage, type AmqpPair } from '../../../support/memory/amqp-pair.ts';
import { guarded, loggedIn } from './guarded-pair.ts';

async function forward(pair: AmqpPair, user: string, container: string) {
  const client = await loggedIn(pair, user, container);
  const properties = new Map([[FORWARD_LINK.sender, 'branch']]);
  const handle = await client.sender('Q', { desired: [FORWARD_LINK.capability], properties });
  const send = (position: string, isFirst: boolean, fields = {}): void => {
    const pieces = [rhea.message.encode(textMessage(position, fields)), Buffer.alloc(0)] as const;
    client.send(
      handle,
      Buffer.concat(withForwardAnnotation(pieces, { position, isFirst, delayMs: 0, hops: '' })),
    );
  };
  return { client, send, position: client.answerTo(handle).properties.get(FORWARD_LINK.position) };
}

test('a position never passes a refused message, and only the newest link of its user moves it', async () => {
  const pair = await guarded();
  const old = await forward(pair, 'ann', 'a');
  old.send('1', true);
  old.send('2', false, { group_id: 'g'.repeat(300) });
  old.send('3', false);
  const other = await forward(pair, 'bob', 'b');
  other.send('9', true);
  expect((await old.client.answers()).toSorted()).toEqual([
    'disposition #0 accepted',
    'disposition #1 rejected amqp:invalid-field',
    'disposition #2 released',
  ]);
  const next = await forward(pair, 'ann', 'c');
  old.send('3', true);
  expect(await old.client.answers()).toEqual(['detach h0 closed amqp:link:stolen']);
  expect([old.position, other.position, next.position, pair.lengthOf('Q')]).toEqual([null, null, '1', 2]);
});

test('a message waits briefly for a full queue, and then its sender learns the reason', async () => {
  const pair = await guarded();
  const { name, settings } = plainQueue('Q', []);
  const bounds = { ...settings.bounds, messages: 1 };
  await pair.commit({ type: 'defineQueue', origin: 'operator', name, settings: { ...settings, bounds } });
  const { client, send } = await forward(pair, 'ann', 'a');
  for (const position of ['1', '2', '3']) send(position, position === '1');
  expect(await client.answers()).toEqual(['disposition #0 accepted']);
  expect((await client.answers(200)).toSorted()).toEqual([
    'disposition #1 rejected amqp:resource-limit-exceeded',
    'disposition #2 released',
  ]);
});

test("a user's positions are bounded, and displace no other user's", () => {
  const texts = new Map<string, string>();
  const notes: PositionNotes = {
    read: (name) => texts.get(name) ?? null,
    operation: (name, text) => (texts.set(name, text), { type: 'barrier' }),
  };
  const keys = Array.from({ length: 6_000 }, (_, n) => ({ user: n === 0 ? 'bob' : 'ann', name: `${n}` }));
  positionOps(notes, new Map(keys.map((key) => [key, key.name])));
  const kept = keys.filter((key) => readPosition(notes, key) === key.name);
  expect(kept.length).toBeLessThanOrEqual(4_097);
  expect([kept[0], ...kept.slice(-500)]).toEqual([keys[0], ...keys.slice(-500)]);
});
