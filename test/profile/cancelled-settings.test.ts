/** A written setting of queues that another one cancels gets a warning. */
import { expect, test } from 'vitest';
import { cancelledSettings } from '../../src/profile/cancelled-settings.ts';
import { valueAt } from '../../src/profile/index.ts';

function warnings(queueSettings: object, written: Record<string, object>): string[] {
  const limits = Object.fromEntries(
    Object.entries(written).map(([name, keys]) => [name, { whenExpired: 'drop', ...keys }]),
  );
  const sections = { queues: {}, queueSettings, autoQueues: { limits } };
  const found = cancelledSettings(sections as never, (path) => valueAt(written, path.slice(2)) !== undefined);
  return Array.from(found, ({ path }) => path.slice(1).join(' '));
}

const KEPT = { whenExpired: 'deadLetter' };

test.each([
  [{ '*': KEPT }, { '*': { sizeMax: 5 } }, ['* whenExpired']],
  [{ 'orders.*': KEPT }, { '*.eu': { sizeMax: 5 } }, ['orders.* whenExpired']],
  [{ orders: KEPT }, { '*': { whenExpired: 'drop' } }, ['orders whenExpired']],
  [{ '*': KEPT }, { 'logs.*': { whenExpired: 'drop' } }, []],
  [{ 'orders.*': KEPT }, { 'logs.*': { sizeMax: 5 } }, []],
  [{ 'subscription#*': KEPT }, { '*': { sizeMax: 5 } }, []],
  [{ '*': { redeliveryDelay: 0 }, a: { keepOrder: true } }, {}, ['a keepOrder']],
  [{ a: { redeliveryDelay: 9, redeliveryDelayMax: 5 } }, {}, ['a redeliveryDelayMax']],
])('queueSettings %j with autoQueues.limits %j', (patterns, limits, expected) => {
  expect(warnings(patterns, limits)).toEqual(expected);
});
