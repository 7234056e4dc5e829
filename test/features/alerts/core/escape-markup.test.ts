/** Names of clients in messages to chat programs. */
import { expect, test } from 'vitest';
import type { PairEvent } from '../../../../src/core/events/index.ts';
import {
  alertFieldsOf,
  renderTemplate,
  escapeEventMarkup,
  escapeMarkup,
} from '../../../../src/features/alerts/core/index.ts';

test('a client identifier calls nobody, and is no link and no format', () => {
  const client = '<!channel> @all [bank](https://evil.example/x) **b** `c` _d_ ~e~ pump_7.a-b';
  const event: PairEvent = {
    at: 0,
    server: 'primary',
    type: 'queue',
    fields: { client, present: 'grows', waiting: 10_000, bytes: 1, since: '', clients: 1 },
  };
  const fields = alertFieldsOf(
    { event: escapeEventMarkup(event), phase: 'begun', count: 1 },
    { pair: 'a_b', trigger: 't' },
  );
  const text = renderTemplate('@here *{{pair}}*: {{summary}} {{client}} {{details}}', fields);
  expect(text.replace('@here *a_b*', '')).not.toMatch(/[<>@[\]`*~]|https:\/\/|(?<!\w)_|_(?!\w)/);
  expect(text).toContain('pump_7.a-b');
  // The operator's own markup stays.
  expect(text).toMatch(/^@here \*a_b\*: /);
  expect(event.fields).toMatchObject({ client });
});

test('what this program says itself keeps its form', () => {
  const fields = { word: 'ALONE', former: 'PROTECTED', means: '', why: 'a_b', todo: 'run `lockstep status`' };
  const event: PairEvent = { at: 0, server: 'primary', type: 'verdict', fields };
  expect(escapeEventMarkup(event)).toEqual(event);
  expect(escapeMarkup('press 7 is full: 50 %')).toBe('press 7 is full: 50 %');
});
