/** The short form of events, for the summary screen and the web console. */
import { expect, test } from 'vitest';
import { withoutMessageIds } from '../../../src/core/events/index.ts';

test.each([
  ['done: 1,000 messages, of which the first 4: "ID:1" "a \\" b" #3 "ID:4"', 'done: 1,000 messages'],
  ['stopped: 4 messages: #1 #2 #3 #4 (LS_QUEUE_TARGET)', 'stopped: 4 messages (LS_QUEUE_TARGET)'],
  ['done: 2 messages: "ID:1" "ID:2"', 'done: 2 messages: "ID:1" "ID:2"'],
])('only a few message IDs are shown: %s', (outcome, shown) => {
  expect(withoutMessageIds(outcome)).toBe(shown);
});
