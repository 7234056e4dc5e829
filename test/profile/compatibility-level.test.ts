/** The defaults that a level gives. Source: docs/operate/apply.md. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import {
  hasImpliedPatterns,
  LEVEL_DEFAULTS,
  loadProfile,
  NEWEST_LEVEL,
  projectDirectory,
  valueAt,
  type Profile,
  type ProfileRequest,
} from '../../src/profile/index.ts';

const BASE = `server: primary
pair: { name: plant, secret: a-secret-of-the-tests-0123456789 }
peer: { host: 127.0.0.1 }
lock: { kind: witness, at: 127.0.0.1 }
store: { path: store }
`;

const load = (lines: string, more: Partial<ProfileRequest> = {}): Promise<Profile> =>
  loadProfile({
    file: 'peer.yaml',
    server: 'primary',
    home: '/',
    sets: [],
    purpose: 'look',
    text: BASE + lines,
    ...more,
  });
const valuesOf = (profile: Profile): unknown[] =>
  LEVEL_DEFAULTS.map(({ key }) => valueAt(profile, key.split('.')));

const RELEASED = ['wait', 'mqtt', 'sender', 'show', undefined, undefined];
const FIRST = ['leave', 'refuse', 'login', 'hide', 1_000, true];

test.each([
  ['', RELEASED],
  ['compatibilityLevel: 0', RELEASED],
  ['compatibilityLevel: auto\nadmin: { previews: auto }', RELEASED],
  ['compatibilityLevel: 1', FIRST],
  ['compatibilityLevel: 1\nadmin: { previews: auto }', FIRST],
  [
    'compatibilityLevel: 1\nadmin: { previews: show }\nqueueSettings: { "*": { redeliveryDelay: 0 } }',
    ['leave', 'refuse', 'login', 'show', 0, true],
  ],
])('the values with %j', async (lines, values) => {
  expect(valuesOf(await load(lines))).toEqual(values);
});

test("an enterprise server's value comes before the level, and it may supply the level", async () => {
  const own = 'enterprise: { primaryUrl: "http://127.0.0.1:1", secret: only-a-test }\n';
  const below = (text: string) => ({ configuration: [{ name: 'common.yaml', text }] });
  expect((await load(`${own}compatibilityLevel: 1`, below('admin: { previews: show }'))).admin.previews).toBe(
    'show',
  );
  expect(valuesOf(await load(own, below('compatibilityLevel: 1')))).toEqual(FIRST);
});

test('a level of a later release is refused, and a level hides no error', async () => {
  await expect(load(`compatibilityLevel: ${NEWEST_LEVEL + 1}`)).rejects.toThrow(
    /compatibilityLevel.*LS_PROFILE_VALUE/s,
  );
  await expect(load('compatibilityLevel: 1\nadmin: yes')).rejects.toThrow('a section with keys');
});

test('only patterns that come from the level wait for their format', async () => {
  const areImplied = async (lines: string) => hasImpliedPatterns(await load(lines));
  expect(await areImplied('compatibilityLevel: 1')).toBe(true);
  expect(await areImplied('compatibilityLevel: 1\nqueueSettings: { "*": { failuresMax: 3 } }')).toBe(false);
  expect(await areImplied('queueSettings: { "*": { redeliveryDelay: 1 s, directDelivery: true } }')).toBe(
    false,
  );
});

test.each([
  'docs/containers/compose.yaml',
  'docs/setup/containers.md',
  'docs/setup/share.md',
  'docs/setup/install.md',
  'docs/operate/apply.md',
])('%s gives new pairs the newest level', async (file) => {
  const text = await readFile(join(projectDirectory, file), 'utf8');
  expect(/compatibilityLevel\b[^]*?(\d+)/.exec(text)?.[1]).toBe(String(NEWEST_LEVEL));
});
