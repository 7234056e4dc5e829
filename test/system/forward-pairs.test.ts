/** A forward from one real pair to another. Its long form is in test/long/forwards.test.ts. */
import { test } from 'vitest';
import { twoPairs } from './forwarding/two-pairs.ts';

test(
  'two pairs that forward everything to each other have each message once',
  { tags: ['integration'] },
  () => twoPairs(1),
);
