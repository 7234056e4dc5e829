/** The defaults, and the names that only the last release needs. */
import { expect, test } from 'vitest';
import { RETIRED_NAMES } from '../../src/base/index.ts';
import { fullProfileText, optionsManual, profileIn, validateProfile } from '../../src/profile/index.ts';

const BASE = `server: primary
pair: { name: plant, secret: a-secret-of-the-tests-0123456789 }
peer: { host: 127.0.0.1 }
lock: { kind: witness, at: 127.0.0.1 }
store: { path: store }
`;

async function load(lines: string, sets: string[] = []) {
  const request = { file: 'peer.yaml', server: 'primary', home: '/', sets, purpose: 'look' } as const;
  const found = await validateProfile({ ...request, text: BASE + lines });
  const warnings = found.source.retired?.map(({ text }) => text);
  return { issues: found.issues, warnings, profile: profileIn(found, '/') };
}

const DEFAULTS = {
  store: { whenSlow: 'leave' },
  durableSubscriptions: { whenFull: 'refuse' },
  access: { jmsxUserId: 'login' },
  admin: { previews: 'hide' },
};

test.each(['0', '1', 'auto'])('compatibilityLevel: %s changes nothing', async (level) => {
  const [plain, { profile, issues, warnings }] = [await load(''), await load(`compatibilityLevel: ${level}`)];
  expect([plain.profile, plain.warnings]).toMatchObject([DEFAULTS, []]);
  expect([profile, profile.queueSettings, issues]).toEqual([plain.profile, {}, []]);
  expect(warnings).toEqual([
    expect.stringMatching(/^peer.yaml:6:1: compatibilityLevel is obsolete.*Delete it/),
  ]);
  expect((await load('', [`compatibilityLevel=${level}`])).profile).toEqual(plain.profile);
});

test('a value that an operator has written stays', async () => {
  const { profile } = await load('compatibilityLevel: 1\nadmin: { previews: show }');
  expect(profile.admin.previews).toBe('show');
});

test('auto opens no port, and is the default elsewhere', async () => {
  const { profile, issues, warnings } = await load(
    `listeners: { amqp: { enabled: auto, host: 0.0.0.0 }, openwire: { enabled: auto }, stomp: { enabled: auto } }
durableSubscriptions: { whenFull: auto }
access: { jmsxUserId: auto }
admin: { previews: auto }
queueSettings: { "*": { redeliveryDelay: auto, directDelivery: auto } }`,
    ['store.whenSlow=auto'],
  );
  const off = { enabled: false };
  expect(profile).toMatchObject({ ...DEFAULTS, listeners: { amqp: off, openwire: off, stomp: off } });
  expect([profile.queueSettings, issues]).toEqual([{ '*': {} }, []]);
  expect(warnings).toHaveLength(RETIRED_NAMES.filter(({ value }) => value === 'auto').length);
  await expect(load('listeners: { amqps: { enabled: auto } }')).rejects.toThrow('true or false');
});

test.each([
  ['', 'refuse'],
  ['mqtt: { queueWhenFull: dropOldest }', 'dropOldest'],
])('whenFull: mqtt with %j is %s', async (line, whenFull) => {
  const { profile, warnings } = await load(`durableSubscriptions: { whenFull: mqtt }\n${line}`);
  expect([profile.durableSubscriptions.whenFull, warnings?.length]).toEqual([whenFull, 1]);
});

test('autoQueues.limits and the causes that no longer occur stay as they are written', async () => {
  const { profile, issues, warnings } = await load(`autoQueues: { limits: { "a.*": { messagesMax: 5 } } }
triggers: { t: { on: problem, when: { cause: [amqpWaits, notDeclared] }, script: /bin/true } }`);
  expect([profile.autoQueues.limits['a.*']?.messagesMax, issues, warnings?.length]).toEqual([5, [], 3]);
});

test('the manual and a full profile show no retired key', () => {
  expect(optionsManual()).not.toMatch(/compatibilityLevel|autoQueues\.limits/);
  expect(fullProfileText('', {})).not.toMatch(/^ *(compatibilityLevel|limits):/m);
  expect(fullProfileText('', { autoQueues: { limits: { a: {} } } })).toMatch(/^ *limits:/m);
});
