/** Finds settings of queues that a profile has written, and that have no effect because of another one. */
import {
  BACKOFF_KEYS,
  isDeadLetterQueue,
  matchesPattern,
  QUEUE_DEFAULTS,
  QUEUE_SETTING_KEYS,
  type QueueSettingValues,
} from '../base/index.ts';
import type { AutoQueueOptions, QueueIssue, QueueOptions, QueuePatterns } from '../runtime/queues/options.ts';

type Sections = Readonly<{
  queues: QueueOptions;
  queueSettings: QueuePatterns;
  autoQueues: AutoQueueOptions;
}>;
type Values = Partial<QueueSettingValues>;
type IsWritten = (path: readonly string[]) => boolean;

export function* cancelledSettings(sections: Sections, isWritten: IsWritten): Generator<QueueIssue> {
  const patterns = Object.entries(sections.queueSettings).filter(([pattern]) => !isDeadLetterQueue(pattern));
  for (const [pattern, values] of patterns) {
    if (!/^(subscription#|temp\/)/.test(pattern))
      yield* byLimits(pattern, values, sections.autoQueues, isWritten);
    yield* byDelay(['queueSettings', pattern], values, patterns);
  }
  for (const [name, values] of Object.entries(sections.queues))
    yield* byDelay(['queues', name], values, patterns);
}

/** An entry of `autoQueues.limits` comes first with all of its keys. A written exception for fewer queues is intended. */
function* byLimits(
  pattern: string,
  values: Values,
  { limits }: AutoQueueOptions,
  isWritten: IsWritten,
): Generator<QueueIssue> {
  const entries = Object.entries<Values>(limits).filter(
    ([other]) => !isDeadLetterQueue(other) && overlap(pattern, other),
  );
  for (const key of QUEUE_SETTING_KEYS.filter((one) => values[one] !== undefined)) {
    const [first] =
      entries.find(
        ([other, own]) =>
          (own[key] ?? values[key]) !== values[key] &&
          (matchesPattern(pattern, other) || !isWritten(['autoQueues', 'limits', other, key])),
      ) ?? [];
    if (first === undefined) continue;
    yield {
      path: ['queueSettings', pattern, key],
      wanted: `no autoQueues.limits.${JSON.stringify(first)} beside it, which cancels it for queues that are created on first use. Move that entry to queueSettings`,
    };
  }
}

function* byDelay(
  path: readonly [string, string],
  values: Values,
  patterns: readonly (readonly [string, Values])[],
): Generator<QueueIssue> {
  const inherited = patterns
    .filter(
      ([pattern, { redeliveryDelay }]) => redeliveryDelay !== undefined && matchesPattern(path[1], pattern),
    )
    .sort(([a], [b]) => b.length - a.length)[0]?.[1];
  const delay = values.redeliveryDelay ?? inherited?.redeliveryDelay ?? QUEUE_DEFAULTS.redeliveryDelay;
  if (delay === 0)
    for (const key of BACKOFF_KEYS.filter((one) => (values[one] ?? false) !== false))
      yield { path: [...path, key], wanted: 'a redeliveryDelay above 0, without which it has no effect' };
  else if (delay > (values.redeliveryDelayMax ?? Infinity))
    yield {
      path: [...path, 'redeliveryDelayMax'],
      wanted: 'at least redeliveryDelay, which applies in its place',
    };
}

/** Returns true if some name matches both patterns. */
function overlap(a: string, b: string): boolean {
  if (!a.includes('*') || !b.includes('*')) return matchesPattern(a, b) || matchesPattern(b, a);
  const start = (pattern: string): string => pattern.slice(0, pattern.indexOf('*'));
  const end = (pattern: string): string => pattern.slice(pattern.lastIndexOf('*') + 1);
  return (a.startsWith(start(b)) || b.startsWith(start(a))) && (a.endsWith(end(b)) || b.endsWith(end(a)));
}
