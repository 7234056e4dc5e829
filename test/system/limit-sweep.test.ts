/**
 * Each limit on something stored holds at its limit, with real servers and files. Source: docs/reference/limits.md.
 *
 * @module-tag slow
 */
import { test } from 'vitest';
import { forms } from '../support/forms.ts';
import { liveThrough } from './limits/life.ts';
import { LIVES, SHORT_LIFE } from './limits/lives.ts';
import { MESSAGE_MAX, MIB } from './limits/messages.ts';
import { copyLargestFile } from './limits/repository.ts';
import { salvageLargest } from './limits/salvage.ts';

const LONG = { tags: ['long'], timeout: 1_800_000 };

test('the largest AMQP message and those at the small thresholds go through their whole life', () =>
  liveThrough(SHORT_LIFE));

for (const [name, life] of Object.entries(LIVES))
  test(`${name} go through their whole life`, LONG, () => liveThrough(life));

for (const { count, tags } of forms(1, MESSAGE_MAX / MIB))
  test(`salvage publishes messages of up to ${count} MiB again`, { tags }, () => salvageLargest(count));

test('a repository copies a file of 2 GiB, and refuses a larger one', LONG, copyLargestFile);
