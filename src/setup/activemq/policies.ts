/** Converts destination policies and the limits of the store to the sections `queueSettings` and `autoQueues`. */
import { OWN_DEAD_LETTER_QUEUE, profileSizeText, QUEUE_SETTINGS } from '../../base/index.ts';
import { profileOptions } from '../../profile/index.ts';
import type { ImportContext } from './context.ts';
import { patternsOf, queuePatternsOf } from './destinations.ts';
import type { Element } from './element.ts';

const INACTIVE_MS_DEFAULT = 60_000;
const SUBSCRIPTIONS = 'subscription#*';

const SHARED_QUEUE = 'ActiveMQ.DLQ';
const PREFETCH_DEFAULT = 1_000;

type DeadLetters = Readonly<{ whenExpired: 'drop' | 'deadLetter'; deadLetterQueue: string }>;
/** `prefetchMax`: absent if no entry limits it. */
type Settings = DeadLetters & Readonly<{ prioritizedMessages: boolean; prefetchMax?: number }>;

const SHARED: DeadLetters = { whenExpired: 'deadLetter', deadLetterQueue: SHARED_QUEUE };
const DISCARDED: DeadLetters = { whenExpired: 'drop', deadLetterQueue: OWN_DEAD_LETTER_QUEUE };

/** `inactiveMs`: the time after which an empty queue is deleted; null for never. */
type Policy = Readonly<{ element: Element; settings: Settings; inactiveMs: number | null }>;

const strategyOf = (entry: Element): Element | undefined => entry.all('deadLetterStrategy', '*')[0];

export function importPolicies(context: ImportContext): void {
  const { broker } = context;
  const [discarding] = context.plugins('discardingDLQBrokerPlugin');
  const discards = discarding !== undefined && discarding.flag('dropAll') !== false;
  const entries = (...path: string[]): Element[] =>
    broker.all('destinationPolicy', 'policyMap', ...path, 'policyEntry');
  const hasPrefetch = broker.descendants().some((one) => one.peek('queuePrefetch') !== undefined);
  const usual = {
    ...(discards ? DISCARDED : SHARED),
    prioritizedMessages: false,
    ...(hasPrefetch && { prefetchMax: 0 }),
  };
  const [fallback] = entries('defaultEntry').map((element) => policyOf(element, usual));
  const byPattern = { queue: new Map<string, Policy>(), topic: new Map<string, Policy>() };
  for (const element of [...entries('policyEntries'), ...entries('entries')]) {
    const patterns = patternsOf(element);
    if (patterns === null)
      element.close(
        'differs',
        'it names no queue or topic, so it was left out. For temporary queues, use temp/* in queueSettings',
      );
    else for (const { kind, name } of patterns) byPattern[kind].set(name, policyOf(element, usual));
  }
  const standard: Policy = fallback ?? { element: broker, settings: usual, inactiveMs: null };
  const [ofQueues, ofTopics] = [byPattern.queue.get('>') ?? standard, byPattern.topic.get('>') ?? standard];
  const limits = storeLimits(context);
  const ofSubscriptions = { ...ofTopics.settings, ...(hasPrefetch && { prefetchMax: 0 }) };
  const ofPatterns = patternSettings(byPattern.queue, ofQueues);
  context.set('queueSettings', {
    '*': { ...limits, whenFull: 'refuse', ...ofQueues.settings },
    'DLQ.*': limits,
    ...(isSame(ofQueues, ofTopics) && !hasPrefetch ? {} : { [SUBSCRIPTIONS]: ofSubscriptions }),
    ...ofPatterns,
  });
  for (const [name, { element }] of byPattern.queue)
    reportEntry(element, ofPatterns[queuePatternsOf(name)?.at(-1) ?? ''] ?? ofQueues.settings);
  for (const { element } of byPattern.topic.values()) reportEntry(element, ofSubscriptions);
  if (fallback === ofQueues || fallback === ofTopics)
    reportEntry(fallback.element, fallback === ofQueues ? ofQueues.settings : ofSubscriptions);
  else fallback?.element.close('unneeded', 'other entries cover all queues and topics');
  if (discarding !== undefined)
    reportDiscarding(discarding, discards, [
      ofQueues.settings,
      ofSubscriptions,
      ...Object.values(ofPatterns),
    ]);
  ofQueues.element.note(
    'translated',
    'prioritizedMessages',
    `${ofQueues.settings.prioritizedMessages} in queueSettings`,
  );
  if (!discards && strategyOf(ofQueues.element) === undefined)
    ofQueues.element.note(
      'translated',
      'processExpired',
      `whenExpired: ${ofQueues.settings.whenExpired} in queueSettings`,
    );
  for (const [name, policy] of byPattern.topic)
    if (!isSame(policy, ofTopics))
      policy.element.remark(
        policy.settings.whenExpired === 'deadLetter' && ofTopics.settings.whenExpired === 'drop'
          ? 'loss'
          : 'differs',
        `priorities, dead letters and expired messages of ${name} are treated as those of other topics, because subscriptions have settings by their own names. Add subscription#<client ID>#<name> to queueSettings`,
      );
  for (const { element } of new Set([ofTopics, ...byPattern.topic.values()]))
    if (!element.children.some(({ name }) => name === 'pendingMessageLimitStrategy'))
      element.remark(
        'loss',
        `ActiveMQ kept everything for a slow subscriber of a topic. If it is not durable, the pair disconnects it above mqtt.localQueuesSizeMax (one limit for all of them), and its messages end with it. Make it durable, or raise that limit`,
      );
  importDeletion(context, [ofQueues, ...byPattern.queue.values()]);
  broker.note(
    'common',
    'deadLetterStrategy',
    'non-persistent messages become dead letters too. So does a message that returns again and again, after the failuresMax of queueSettings',
  );
}

const isSame = (one: Policy, other: Policy): boolean =>
  JSON.stringify(one.settings) === JSON.stringify(other.settings);

/** `results`: the settings of each pattern in the new profiles. */
function reportDiscarding(plugin: Element, dropsAll: boolean, results: readonly Settings[]): void {
  const dropping = results.filter(({ whenExpired }) => whenExpired === 'drop').length;
  const expired =
    dropping === 0
      ? 'Expired messages become dead letters too'
      : `Expired messages are dropped${dropping < results.length ? ' where queueSettings has' : ', with'} whenExpired: drop`;
  const advice = dropsAll
    ? 'set messagesMax and whenFull: dropOldest for DLQ.* in queueSettings'
    : 'give those queues a deadLetterQueue of their own in queueSettings, and set messagesMax and whenFull: dropOldest only for that';
  plugin.close(
    dropsAll ? 'loss' : 'differs',
    `failed messages stay as dead letters. To limit them, ${advice}. ${expired}`,
  );
}

/** Says what has become of an entry's prefetch and dead letters. `result`: the settings that its destinations have now. */
function reportEntry(entry: Element, result: Settings): void {
  const { prefetchMax = 0, whenExpired, deadLetterQueue } = result;
  if (entry.peek('queuePrefetch') !== undefined)
    entry.note(
      prefetchMax === 0 ? 'unneeded' : 'differs',
      'queuePrefetch',
      prefetchMax === 0
        ? "each client's own prefetch applies"
        : `prefetchMax: ${prefetchMax} in queueSettings. It also limits clients that have set their own prefetch, and those of AMQP and STOMP. A program that acknowledges more messages at a time may have to use a transaction`,
    );
  const strategy = strategyOf(entry);
  if (strategy === undefined) return;
  const place = deadLetterQueue === OWN_DEAD_LETTER_QUEUE ? 'DLQ.<queue>' : deadLetterQueue;
  const expired = `expired messages ${whenExpired === 'drop' ? 'are dropped' : 'become dead letters'} (whenExpired: ${whenExpired})`;
  if (strategy.name === 'discarding')
    return strategy.close(
      whenExpired === 'drop' ? 'loss' : 'differs',
      `${expired}, and failed ones are kept in ${place}. To limit them, set messagesMax and whenFull: dropOldest in queueSettings, for a dead-letter queue that no other queue shares`,
    );
  if (!strategy.name.endsWith('DeadLetterStrategy')) return;
  const isAsWritten = deadLettersOf(strategy).whenExpired === whenExpired;
  strategy.note(
    whenExpired === 'drop' ? 'loss' : isAsWritten ? 'translated' : 'differs',
    'processExpired',
    expired,
  );
  const name = deadLetterQueueIn(strategy);
  if (name === deadLetterQueue) strategy.remark('translated', `deadLetterQueue: ${name} in queueSettings`);
  else
    strategy.remark(
      'differs',
      `dead letters are now in ${place}${name === null ? ', because no queue can have that name' : ''}. Change the programs that read them, or set deadLetterQueue in queueSettings`,
    );
}

/** `usual`: the settings of a queue without an entry. */
function policyOf(element: Element, usual: Settings): Policy {
  const strategy = strategyOf(element);
  const isDiscarded = usual.whenExpired === 'drop';
  // The first spelling is that of older releases.
  const inactiveMs = ['inactiveTimoutBeforeGC', 'inactiveTimeoutBeforeGC']
    .map((name) => element.number(name))
    .findLast((ms) => ms !== undefined);
  return {
    element,
    settings: {
      ...usual,
      ...(!isDiscarded && strategy !== undefined && deadLettersOf(strategy)),
      prioritizedMessages: element.flag('prioritizedMessages') === true,
      ...(element.peek('queuePrefetch') !== undefined && { prefetchMax: prefetchMaxOf(element) }),
    },
    inactiveMs: element.flag('gcInactiveDestinations') === true ? (inactiveMs ?? INACTIVE_MS_DEFAULT) : null,
  };
}

function prefetchMaxOf(entry: Element): number {
  const prefetch = entry.number('queuePrefetch') ?? PREFETCH_DEFAULT;
  return prefetch < PREFETCH_DEFAULT ? Math.max(prefetch, 1) : 0;
}

function deadLettersOf(strategy: Element): DeadLetters {
  if (strategy.name === 'discarding') return DISCARDED;
  if (!strategy.name.endsWith('DeadLetterStrategy')) return SHARED;
  return {
    whenExpired: strategy.flag('processExpired') === false ? 'drop' : 'deadLetter',
    deadLetterQueue: deadLetterQueueIn(strategy) ?? OWN_DEAD_LETTER_QUEUE,
  };
}

/** Returns the setting `deadLetterQueue`; null if it can't express this strategy. */
function deadLetterQueueIn(strategy: Element): string | null {
  const isPlain = (text: string): boolean =>
    !/[*>+#,?$]|\p{Cc}|^(?:DLQ\.)?(?:forward|temp)\/|^\s|\s$/u.test(text) && text.length < 100;
  if (strategy.name.startsWith('individual')) {
    const [prefix = `${SHARED_QUEUE}.Queue.`, suffix = ''] = ['queuePrefix', 'queueSuffix'].map((name) =>
      strategy.partialText(name),
    );
    return prefix + suffix !== '' && isPlain(prefix) && isPlain(suffix) ? `${prefix}*${suffix}` : null;
  }
  const [queue] = strategy.all('deadLetterQueue', 'queue');
  const written =
    queue?.partialText('physicalName') ??
    queue?.partialText('name') ??
    strategy.partialText('deadLetterQueue');
  const name = written?.replace(/^queue:\/\//, '') ?? SHARED_QUEUE;
  return name !== '' && isPlain(name) && !name.includes('://') ? name : null;
}

/** In ActiveMQ, one entry applies to a queue and inherits nothing. So if any entry differs, each gets all its settings. */
function patternSettings(policies: ReadonlyMap<string, Policy>, ofAll: Policy): Record<string, Settings> {
  const needsPatterns = [...policies.values()].some((policy) => !isSame(policy, ofAll));
  const settings = new Map<string, Settings>();
  for (const [name, policy] of policies) {
    const { element } = policy;
    const patterns = queuePatternsOf(name);
    if (name === '>' || !needsPatterns)
      element.remark('translated', `${name} has the settings of * in queueSettings`);
    // The three patterns for all queues, dead letters and subscriptions count too.
    else if (patterns === null || settings.size + patterns.length + 3 > profileOptions.queueSettings.countMax)
      element.remark(
        isSame(policy, ofAll) ? 'unneeded' : 'loss',
        `${name} has the settings of all queues for priorities, prefetch, dead letters and expired messages, because queueSettings can't hold this pattern`,
      );
    else if (name.startsWith('DLQ.'))
      element.remark('unneeded', 'dead letters neither expire nor have settings of their own');
    else {
      for (const pattern of patterns)
        if (pattern === name || !policies.has(pattern)) settings.set(pattern, policy.settings);
      element.remark('translated', `${patterns.join(' and ')} in queueSettings`);
      if (patterns[0]?.includes('*'))
        element.remark(
          policy.settings.whenExpired === 'drop' ? 'loss' : 'differs',
          `in queueSettings, the * of ${name} also matches several segments, and the longest pattern wins. Check the queues that it now covers with lockstep queue show`,
        );
    }
  }
  return Object.fromEntries(settings);
}

/** ActiveMQ limits only its whole store, so any one queue could fill that. Its default limit is not imported. */
function storeLimits({ broker }: ImportContext): Readonly<{ sizeMax: string; messagesMax: number }> {
  const [usage] = broker.all('systemUsage', 'systemUsage', 'storeUsage', 'storeUsage');
  const { sizeMax, messagesMax } = QUEUE_SETTINGS;
  const limit = usage?.number('limit') ?? 0;
  const size = profileSizeText(
    limit <= 0 ? sizeMax.max : Math.max(sizeMax.min, Math.min(sizeMax.max, limit)),
  );
  (usage ?? broker).note(
    usage === undefined ? 'common' : 'differs',
    usage === undefined ? 'storeUsage' : 'limit',
    limit <= 0
      ? 'the file sets no limit for the store, so queues are limited only by the disk'
      : `the limit of the store became that of each queue, sizeMax: ${size} in queueSettings. A full queue refuses messages. Together, queues are limited only by the disk`,
  );
  return { sizeMax: size, messagesMax: messagesMax.max };
}

/** A pair has one time for all queues that clients have created. */
function importDeletion(context: ImportContext, policies: readonly Policy[]): void {
  const { broker } = context;
  const { deleteAfter } = profileOptions.autoQueues;
  const isPurged = (broker.number('schedulePeriodForDestinationPurge') ?? 0) > 0;
  const longestMs = Math.max(...policies.map(({ inactiveMs }) => inactiveMs ?? Infinity));
  const seconds =
    isPurged && longestMs !== Infinity
      ? Math.min(deleteAfter.max, Math.max(1, Math.ceil(longestMs / 1_000)))
      : 0;
  context.set('autoQueues', { deleteAfter: seconds });
  broker.note(
    'translated',
    'schedulePeriodForDestinationPurge',
    `autoQueues.deleteAfter: ${seconds === 0 ? '0, so unused queues stay' : `${seconds} s`}`,
  );
  for (const { element, inactiveMs } of policies)
    if (inactiveMs !== null)
      element.note(
        seconds === 0 && isPurged ? 'differs' : 'translated',
        'gcInactiveDestinations',
        seconds === 0
          ? 'unused queues stay, because ActiveMQ did not delete all of them. To delete them, set autoQueues.deleteAfter'
          : `all unused queues are deleted after the longest of these times, ${seconds} s`,
      );
}
