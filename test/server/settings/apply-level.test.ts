/**
 * `lockstep apply` with `compatibilityLevel`. Source: docs/operate/apply.md.
 *
 * @module-tag slow
 */
import { expect, test } from 'vitest';
import { SERVERS } from '../../../src/base/index.ts';
import { planApply, type Inspection, type KeyState } from '../../../src/server/settings/apply-plan.ts';
import { ApplyHarness } from './apply-harness.ts';

test('the other server gets the level and the values that differ from it, and loses its defaults with it', async () => {
  const pair = await ApplyHarness.start();
  const before = await pair.text('secondary');
  await pair.edit('primary', 'compatibilityLevel: 1\naccess: { jmsxUserId: sender }\n');
  expect(await pair.apply('primary')).toMatchObject({
    warnings: [],
    changes: [
      { key: 'compatibilityLevel', after: '1', on: SERVERS, needsRestart: false },
      { key: 'store.whenSlow', after: 'leave', on: SERVERS, needsRestart: true },
      { key: 'admin.previews', after: 'hide', on: SERVERS, needsRestart: false },
      { key: 'queueSettings.*', on: SERVERS },
      { key: 'durableSubscriptions.whenFull', after: 'refuse', on: SERVERS },
    ],
  });
  const text = await pair.text('secondary');
  expect(text).toBe(`${before}compatibilityLevel: 1\naccess:\n  jmsxUserId: sender\n`);
  expect(await pair.text('secondary', 'primary')).toBe(text);
  await pair.restart(...SERVERS);
  expect(SERVERS.map(pair.report)).toEqual([null, null]);

  await pair.edit('primary', '', 'compatibilityLevel: 1\n');
  await pair.apply('primary');
  expect(await pair.text('secondary')).toBe(text.replace('Level: 1', 'Level: 0'));
  expect(pair.profile('secondary')).toMatchObject({ admin: { previews: 'show' } });
  expect(pair.profile('secondary').queueSettings).toEqual({});
});

test('an earlier release gets neither the level nor its defaults, but other changes', () => {
  const state = (key: string, file: string, applied = file): Record<string, KeyState> => ({
    [key]: { file, applied, isEdited: file !== applied, leaves: [{ path: key.split('.'), value: file }] },
  });
  const server = (...keys: Record<string, KeyState>[]): Inspection => ({
    file: '',
    hash: '',
    keys: Object.assign({}, ...keys),
  });
  const earlier = server(state('admin.previews', 'show'), state('mqtt.qosMax', '2'));
  const plan = (...keys: Record<string, KeyState>[]) => planApply('primary', server(...keys), earlier, true);
  const level = state('compatibilityLevel', '1');
  expect(() => plan(state('compatibilityLevel', '1', '0'))).toThrow('does not know compatibilityLevel');
  expect(() => plan(level, state('admin.previews', 'hide'))).toThrow('does not know compatibilityLevel');
  expect(plan(level, state('mqtt.qosMax', '1', '2')).other?.keys).toEqual(['mqtt.qosMax']);
  expect(plan(state('compatibilityLevel', '0', '1')).own.keys).toEqual(['compatibilityLevel']);
});
