/** Converts the plugins for redelivery and for time stamps to `queueSettings`. */
import { profileTimeText, QUEUE_SETTINGS } from '../../base/index.ts';
import { profileOptions } from '../../profile/index.ts';
import type { ImportContext } from './context.ts';
import { patternsOf, queuePatternsOf } from './destinations.ts';
import type { Element } from './element.ts';

export const SETTING_PLUGINS = ['redeliveryPlugin', 'timeStampingBrokerPlugin'] as const;

const { failuresMax, redeliveryDelay, redeliveryMultiplier, rejectedRetries, timeToLive } = QUEUE_SETTINGS;

/** Call this after `importPolicies`, because the number of patterns is limited. */
export function importSettingPlugins(context: ImportContext): void {
  for (const plugin of context.plugins('redeliveryPlugin')) importRedelivery(context, plugin);
  for (const plugin of context.plugins('timeStampingBrokerPlugin')) importTimeToLive(context, plugin);
}

function importRedelivery(context: ImportContext, plugin: Element): void {
  const policies = (...path: string[]): Element[] =>
    plugin.all('redeliveryPolicyMap', 'redeliveryPolicyMap', ...path, 'redeliveryPolicy');
  const add = (policy: Element, patterns: readonly string[]): void => {
    const settings = backoffOf(policy);
    context.set('queueSettings', Object.fromEntries(patterns.map((pattern) => [pattern, settings])));
    policy.remark(
      'translated',
      `rejectedRetries and the redelivery delays of ${patterns.join(' and ')} in queueSettings`,
    );
  };
  plugin.remark('translated', 'when a client gives up on a message, its queue retries it');
  plugin.remark(
    'differs',
    'the delays also apply to a message that returns because its worker was killed or its consumer has closed, from the second time on. ActiveMQ redelivers that at once. Raise redeliveryImmediate to allow more such retries',
  );
  plugin.remark(
    'differs',
    'a STOMP NACK is an ordinary failure, so its first retry is immediate, and failuresMax limits the attempts. For the attempts and delays of ActiveMQ, send requeue:false with the NACK',
  );
  for (const policy of policies('defaultEntry')) add(policy, ['*']);
  const entries = [...policies('redeliveryPolicyEntries'), ...policies('entries')];
  const named = entries.flatMap((policy) => (patternsOf(policy) ?? [null]).map((one) => ({ policy, one })));
  // `a.>` also covers `a`, unless that has an entry of its own.
  named.sort((a, b) => Number(b.one?.name.endsWith('>') ?? 0) - Number(a.one?.name.endsWith('>') ?? 0));
  for (const { policy, one } of named) {
    const patterns = one?.kind === 'queue' ? queuePatternsOf(one.name) : null;
    const count = new Set([...Object.keys(context.sections['queueSettings'] ?? {}), ...(patterns ?? [])])
      .size;
    if (patterns !== null && count <= profileOptions.queueSettings.countMax) {
      add(policy, patterns);
      if (one?.name.includes('*'))
        policy.remark(
          'differs',
          `${one.name} also gives these retries to longer names, because a * in queueSettings matches dots too. Add a pattern for those queues`,
        );
    } else
      policy.close(
        'differs',
        `${one?.name ?? 'its destination'} has the retries of all queues, because queueSettings can't hold this pattern. For a topic, add subscription#<client ID>#<name>`,
      );
  }
  for (const name of ['fallbackToDeadLetter', 'sendToDlqIfMaxRetriesExceeded'])
    if (plugin.flag(name) === false)
      plugin.note('differs', name, 'such messages become dead letters instead of being dropped');
}

/** The defaults are those of ActiveMQ's `RedeliveryPolicy`. The plugin refuses delays below a second. */
function backoffOf(policy: Element) {
  const within = (ms: number): number => Math.min(Math.max(ms, 1_000), redeliveryDelay.max);
  const written = policy.number('maximumRedeliveries') ?? 6;
  const retries = written < 0 ? rejectedRetries.max : Math.min(written, rejectedRetries.max - 1);
  const delay = within(policy.number('initialRedeliveryDelay') ?? 1_000);
  const later = within(policy.number('redeliveryDelay') ?? 1_000);
  const factor = Number(policy.text('backOffMultiplier') ?? 5);
  const longest = policy.number('maximumRedeliveryDelay') ?? -1;
  const grows = policy.flag('useExponentialBackOff') === true && factor > 1;
  const delayMax = grows ? (longest < 0 ? redeliveryDelay.max : within(Math.max(longest, later))) : later;
  const multiplier = grows ? factor : later / delay;
  if (delay > delayMax || multiplier > redeliveryMultiplier.max)
    policy.remark(
      'differs',
      'some delays are different, because they grow by a factor from 1 to 100. Check them in queueSettings',
    );
  for (const name of ['useCollisionAvoidance', 'collisionAvoidancePercent'])
    if (policy.peek(name) !== undefined) policy.note('differs', name, 'the delays do not vary');
  return {
    rejectedRetries: retries,
    failuresMax: written < 0 ? 0 : Math.max(failuresMax.default, retries + 1),
    redeliveryDelay: profileTimeText(delay),
    redeliveryMultiplier: Math.min(
      Math.max(Math.ceil(multiplier * 1000) / 1000, 1),
      redeliveryMultiplier.max,
    ),
    redeliveryDelayMax: profileTimeText(Math.max(delay, delayMax)),
  };
}

function importTimeToLive(context: ImportContext, plugin: Element): void {
  const [usual = 0, ceiling = 0] = ['zeroExpirationOverride', 'ttlCeiling'].map((name) =>
    plugin.number(name),
  );
  const ms = Math.min(usual, ceiling > 0 ? ceiling : Infinity, timeToLive.max);
  if (ms > 0) {
    context.set('queueSettings', { '*': { timeToLive: profileTimeText(ms) } });
    plugin.note(
      'loss',
      'zeroExpirationOverride',
      `a message without an expiry now gets one, timeToLive: ${profileTimeText(ms)} in queueSettings`,
    );
  }
  if (ceiling > 0)
    plugin.note(
      'differs',
      'ttlCeiling',
      'a message keeps a longer time to live that its producer has set. To limit the life of all messages, set mqtt.messageExpiryMax after the move',
    );
  plugin.close(
    'loss',
    "messages keep the expiry that their producer has set, so one with a slow clock can lose them. Synchronise the producers' clocks",
  );
}
