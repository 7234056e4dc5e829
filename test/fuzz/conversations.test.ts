/** @module-tag slow */
import { expect, test } from 'vitest';
import { fuzzConversations } from './conversations.ts';

test('whatever clients say and however they go, others get what is theirs, nothing is left of them, and every answer is one that a server may give', async () => {
  const seed = Math.floor(Math.random() * 2 ** 31);
  const repeat = `npm run fuzz:session -- --packets 1500 --seed ${seed}`;
  const { findings, answers, connections, bystanding } = await fuzzConversations(seed, 1500);
  console.log(
    `${connections} connections, ${answers.size} kinds of answers, ${bystanding} messages to bystanders; again: ${repeat}`,
  );
  expect(findings, repeat).toEqual([]);
  // Otherwise the conversations would be useless, because all packets are refused or none are.
  expect(answers.size).toBeGreaterThan(25);
});
