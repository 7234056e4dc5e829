/** The stored data of a trigger can still be used after an upgrade. Source: docs/operate/upgrade.md. */
import { expect, test } from 'vitest';
import { parseTriggerRecord } from '../../../../src/features/alerts/core/index.ts';

const order = {
  at: 1_766_200_000_000,
  server: 'primary',
  type: 'order',
  fields: { order: 'stop', why: 'new memory', outcome: 'begun' },
};
const owed = { phase: 'happened', count: 1, event: order, way: 'email', id: 'a-1', owedAt: order.at };
const memory = { last: order };

test('what a release before has owed and remembered is still owed, with the fields that are new', () => {
  const whole = { ...order, fields: { ...order.fields, by: '' } };
  const record = parseTriggerRecord(JSON.stringify({ memory, owed: [owed] }));
  expect(record?.owed).toEqual([{ ...owed, event: whole }]);
  expect(record?.memory.last).toEqual(whole);
});

test('what is none is not half read', () => {
  for (const wrong of [
    { memory, owed: [{ ...owed, event: { ...order, type: 'of a later release' } }] },
    { memory, owed: [{ ...owed, way: 'pigeon' }] },
    { memory: { last: 5 }, owed: [] },
    {},
  ])
    expect(parseTriggerRecord(JSON.stringify(wrong))).toBeNull();
});
