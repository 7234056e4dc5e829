/** The short form of `npm run fuzz:messages`. */
import { expect, test } from 'vitest';
import { forms } from '../../support/forms.ts';
import { fuzzMessages } from './fuzz.ts';

for (const { count, tags } of forms(1_500, 30_000))
  test(`${count} corrupt selectors and AMQP messages are refused or work`, { tags }, () => {
    const { selectors, messages, findings } = fuzzMessages(48, count);
    expect(findings).toEqual([]);
    for (const accepted of [selectors, messages]) {
      expect(accepted).toBeGreaterThan(count * 0.1);
      expect(accepted).toBeLessThan(count * 0.9);
    }
  });
