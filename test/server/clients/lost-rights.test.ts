/** The rights that `doctor` lists as lost in an upgrade. Source: docs/operate/upgrade.md. */
import { expect, test } from 'vitest';
import { LISTENER_KINDS } from '../../../src/base/index.ts';
import { taskAdvice } from '../../../src/cli/doctor/upgrade-advice.ts';
import type { Rule } from '../../../src/core/access/index.ts';
import { loadProfile } from '../../../src/profile/index.ts';
import { plainQueue } from '../../../src/runtime/queues/stored-settings.ts';
import { ACCESS_DEFAULTS, type AccessOptions } from '../../../src/runtime/access/index.ts';
import { lostRights } from '../../../src/server/clients/lost-rights.ts';
import { access, user } from '../../runtime/connections/amqp/guarded-pair.ts';
import { shippedProfile } from '../../support/shipped-profiles.ts';
import { accessTo, ConnectionHarness } from '../../support/memory/connection-harness.ts';

const QUEUE = 'Consumer.A.VirtualTopic.pay';

async function lostWith(rules: readonly string[], options: Partial<AccessOptions> = {}): Promise<string[]> {
  const { broker, connections, proposals } = new ConnectionHarness();
  await connections.open();
  const added = rules.map((text) => {
    const [effect, who, filter] = text.split(' ');
    return access({ type: 'addRule', rule: { effect, who, action: 'both', filter, clientId: null } as Rule });
  });
  for (const op of [user('ann'), user('bob'), ...added]) proposals.propose(op, null);
  proposals.propose({ type: 'declareQueue', ...plainQueue(QUEUE, ['VirtualTopic/pay']) }, null);
  proposals.commit();
  const profile = {
    access: { ...ACCESS_DEFAULTS, ...options },
    virtualTopics: {},
    amqp: { topicNames: 'mqtt' },
    listeners: {
      ...Object.fromEntries(
        Object.keys(LISTENER_KINDS).map((kind) => [kind, { enabled: kind === 'stomp', topicPrefix: '' }]),
      ),
      more: {},
    },
  };
  const work = lostRights({ broker, profile, access: accessTo(broker, options) } as never);
  for (;;) {
    const step = work.next();
    if (step.done === true) return step.value;
  }
}

test('a user who may read the queue of a virtual topic, but not the topic, is listed', async () => {
  const rules = [`allow ann $queue/${QUEUE}`, `allow bob $queue/${QUEUE}`, 'allow bob VirtualTopic/#'];
  expect(await lostWith(rules)).toEqual([
    `ann can't read ${QUEUE} in any protocol without the right to subscribe to VirtualTopic/pay`,
  ]);
  expect(await lostWith(rules, { virtualTopicRights: 'queue' })).toEqual([]);
});

test('a rule that denies more spellings of a topic is listed', async () => {
  expect(await lostWith(['deny bob secret/#', 'deny bob other'])).toEqual([
    'the rule that denies secret/# to bob also covers topics such as secret.x',
  ]);
});

test('doctor shows each lost right with the task for its kind', async () => {
  const lost = await lostWith([`allow ann $queue/${QUEUE}`, 'deny bob secret/#']);
  const text = await shippedProfile('primary');
  const profile = await loadProfile({
    file: '',
    server: 'primary',
    home: '/',
    sets: [],
    purpose: 'look',
    text,
  });
  const found = taskAdvice({ profile, other: profile, memory: null, lostRights: lost });
  expect(found.map((one) => one.text).filter((one) => one.includes('Found:'))).toEqual([
    expect.stringMatching(/virtual topic.* Found: ann can't read [^;]+$/),
    expect.stringMatching(/a rule denies.* Found: the rule that denies secret[^;]+$/),
  ]);
});
