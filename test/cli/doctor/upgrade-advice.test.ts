/** What `lockstep doctor` tells a pair about an upgrade. Source: docs/operate/upgrade.md. */
import { expect, test } from 'vitest';
import type { ServerName } from '../../../src/base/index.ts';
import { levelAdvice, taskAdvice } from '../../../src/cli/doctor/upgrade-advice.ts';
import { UPGRADE_TASKS, type PairFacts } from '../../../src/cli/doctor/upgrade-tasks.ts';
import { LEVEL_DEFAULTS, loadProfile, NEWEST_LEVEL } from '../../../src/profile/index.ts';

const profileWith = (lines: string, server: ServerName = 'primary') =>
  loadProfile({
    ...{ file: 'peer.yaml', server, home: '/', sets: [], purpose: 'look' },
    text: `server: ${server}
pair: { name: plant, secret: a-secret-of-the-tests-0123456789 }
peer: { host: 127.0.0.1 }
lock: { kind: witness, at: 127.0.0.1 }
store: { path: store }
${lines}`,
  });

const memoryOf = (gib: number) =>
  ({ limit: { bytes: gib * 1024 ** 3 }, state: { level: 'ample' } }) as PairFacts['memory'];

async function tasksWith(lines: string, more: Partial<PairFacts> = {}): Promise<string> {
  const [profile, other] = [await profileWith(lines), await profileWith('', 'secondary')];
  return taskAdvice({ profile, other, memory: memoryOf(4), lostRights: [], ...more })
    .map(({ text, remedy }) => `${text} ${remedy}`)
    .join('\n');
}

const WS = 'listeners: { ws: { enabled: true, host: 0.0.0.0 } }';
const trigger = (words: string): string =>
  `triggers: { t: { when: { word: [${words}] }, script: /bin/true } }`;

test('no task concerns a plain MQTT pair, or a listener that both servers have', async () => {
  expect(await tasksWith('')).toBe('');
  expect(await tasksWith(WS, { other: await profileWith(WS, 'secondary') })).toBe('');
  expect(await tasksWith(trigger('AT RISK, CATCHING UP'))).not.toContain('CATCHING UP');
});

test.each<[string, Partial<PairFacts>, string]>([
  [WS, {}, 'Found: only the primary has listeners.ws.'],
  ['queues: { Consumer.A.VirtualTopic.pay: {} }', {}, 'Found: Consumer.A.VirtualTopic.pay.'],
  [trigger('AT RISK, DOWN'), {}, 'Found: triggers.t. Add CATCHING UP.'],
  [trigger('DOWN'), {}, 'Run lockstep profiles check first.'],
  ['listeners: { stomp: { enabled: true } }', {}, 'Check them against the list of headers.'],
  ['queueSettings: { "*": { directDelivery: false } }', {}, 'Turn it on again'],
  ['', { memory: memoryOf(1) }, 'It lowers two budgets'],
  ['', { memory: null }, 'Check that they fit'],
])('a pair with %j and %j is told: %s', async (lines, more, text) => {
  expect(await tasksWith(lines, more)).toContain(text);
});

test('the advice on the level names only the keys that it would change', async () => {
  const { text } = levelAdvice(await profileWith('admin: { previews: show }'));
  expect(text.match(/(?<=With )\S+ [^,]+/g)).toEqual([
    'store.whenSlow: leave',
    'durableSubscriptions.whenFull: refuse',
    'access.jmsxUserId: login',
    'queueSettings.*.redeliveryDelay: 1 s',
    'queueSettings.*.directDelivery: true',
  ]);
});

test.each([
  ['', ['0.8.0', '0.9.0']],
  ['compatibilityLevel: 0', ['0.9.0']],
  ['compatibilityLevel: 1', ['0.9.0']],
])('a profile with %j gets the tasks of %j', async (line, releases) => {
  const tasks = ['0.8.0', '0.9.0'].map(
    (release, n) =>
      ({ release, level: n + 1, when: 'after', condition: '', todo: '', concerns: () => true }) as const,
  );
  const facts = { profile: await profileWith(line), other: null, memory: null, lostRights: [] };
  expect(taskAdvice(facts, tasks).map(({ text }) => text.split(' ')[1])).toEqual(releases);
});

test('each release with tasks has a level of its own, and no default has a later one', () => {
  const levels = new Map(UPGRADE_TASKS.map(({ release, level }) => [release, level]));
  // This release had no levels yet.
  levels.delete('0.7.0');
  expect([...levels.values()]).toEqual(Array.from({ length: NEWEST_LEVEL }, (_, n) => NEWEST_LEVEL - n));
  expect(LEVEL_DEFAULTS.filter(({ level }) => level > NEWEST_LEVEL)).toEqual([]);
});
