/** What `lockstep doctor` tells a pair about an upgrade. Source: docs/operate/upgrade.md. */
import { expect, test } from 'vitest';
import { taskAdvice } from '../../../src/cli/doctor/upgrade-advice.ts';
import { profileIn, validateProfile } from '../../../src/profile/index.ts';

/** Returns the key that each task tells the operator to write, or else its first word. */
async function tasksWith(lines: string): Promise<(string | undefined)[]> {
  const found = await validateProfile({
    ...{ file: 'peer.yaml', server: 'primary', home: '/', sets: [], purpose: 'look' },
    text: `server: primary
pair: { name: plant, secret: a-secret-of-the-tests-0123456789 }
peer: { host: 127.0.0.1 }
lock: { kind: witness, at: 127.0.0.1 }
store: { path: store }
${lines}`,
  });
  return taskAdvice({ profile: profileIn(found, '/'), retired: found.source.retired ?? [] }).map(
    ({ remedy }) => /^(?:Write )?([\w.]+)/.exec(remedy)?.[1],
  );
}

const AMQP = 'listeners: { amqp: { enabled: true } }\n';
const OF_ALL = ['store.whenSlow', 'mqtt.queueWhenFull', 'access.jmsxUserId'];

test.each([
  ['', [...OF_ALL, 'Rename']],
  ['queues: { orders: {} }', [...OF_ALL, 'admin.previews', 'redeliveryDelay', 'redeliveryImmediate']],
  [AMQP, [...OF_ALL, 'admin.previews', 'redeliveryDelay', 'redeliveryImmediate', 'directDelivery']],
  [
    `${AMQP}admin: { previews: show }\nqueueSettings: { "*": { redeliveryDelay: 0, redeliveryImmediate: 3, directDelivery: false } }`,
    OF_ALL,
  ],
  [`${AMQP}compatibilityLevel: 1`, ['mqtt.queueWhenFull', 'redeliveryImmediate']],
  [
    'compatibilityLevel: 1\nlisteners: { stomp: { enabled: auto } }',
    ['mqtt.queueWhenFull', 'true', 'Rename'],
  ],
])('a pair with %j is told about %j', async (lines, tasks) => {
  expect(await tasksWith(lines)).toEqual(tasks);
});
