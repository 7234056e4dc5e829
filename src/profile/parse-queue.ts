/** Parses the name and settings of a queue that an operator types in a command, by the rules for a profile. */
import { isDeadLetterQueue, collectsTemporaryTopics } from '../base/index.ts';
import { checkQueues, queuesOption, queueWarnings, type QueueOptions } from '../runtime/queues/options.ts';
import { NAMES_WANTED } from './check.ts';
import { coerceValue, listItemIssue, type CoercionIssue } from './coerce.ts';
import { expectedText } from './describe-option.ts';
import { profileErrors } from './errors.ts';
import { foundText } from './issue.ts';
import { schemaOf } from './schema-of-options.ts';

type Key = keyof QueueOptions[string];
type TypedQueue = Readonly<Partial<Record<Key, string | number | boolean | readonly string[] | undefined>>>;

export type ParsedQueue = Readonly<
  { options: QueueOptions[string]; warnings: readonly string[] } | { errors: readonly string[] }
>;

const NO_LINE_END =
  'a name without a line end or another control character. If it comes from a file, save that with LF line ends';
const SECTION = { queues: queuesOption };

/** A key that `typed` leaves out has its value from `previous`, if that has one. */
export function parseQueue(
  name: string,
  typed: TypedQueue,
  previous?: QueueOptions[string],
  { topicNames = 'mqtt', exists = false, getsDeadLetters = false } = {},
): ParsedQueue {
  const [errors, warnings]: [string[], string[]] = [[], []];
  const values: Record<string, unknown> = { ...previous };
  if (!schemaOf(SECTION).safeParse({ queues: { [name]: {} } }).success)
    errors.push(
      textOf('name', {
        found: foundText(name),
        wanted: /\p{Cc}/u.test(name) ? NO_LINE_END : NAMES_WANTED.topic,
      }),
    );
  for (const [key, option] of Object.entries(queuesOption.of)) {
    const value = typed[key as Key]; // Its own keys.
    if (value === undefined) continue;
    const coerced = coerceValue(option, { value, typed: String(value) });
    if (!('value' in coerced)) errors.push(textOf(key, coerced));
    else if (option.kind === 'list' && Array.isArray(value) && value.length > option.countMax)
      errors.push(textOf(key, { found: `a list of ${value.length}`, wanted: `at most ${option.countMax}` }));
    else if (!schemaOf({ [key]: option }).safeParse({ [key]: coerced.value }).success)
      errors.push(textOf(key, { found: foundText(value), wanted: expectedText(option) }));
    else {
      values[key] = coerced.value;
      if (coerced.warning !== undefined) warnings.push(textOf(key, coerced.warning));
      if (coerced.remark !== undefined && typeof value === 'string')
        warnings.push(textOf(key, coerced.remark));
    }
  }
  if (errors.length > 0) return { errors };
  const options = schemaOf(queuesOption.of).parse(values) as QueueOptions[string]; // Made from the same options.
  const queues = { [name]: options };
  const issueText = ({ path, found, wanted }: ReturnType<typeof checkQueues>[number]): string =>
    textOf(path[2] ?? 'name', { found: foundText(found), wanted });
  errors.push(...checkQueues(queues).map(issueText));
  const doubts = queueWarnings(queues, topicNames, undefined, () => getsDeadLetters);
  // A profile may have these only because earlier releases accepted them.
  const isRefused = ({ path, found = '' }: (typeof doubts)[number]): boolean =>
    path[2] === 'from'
      ? typed.from !== undefined && collectsTemporaryTopics(found)
      : !exists && isDeadLetterQueue(name);
  errors.push(...doubts.filter(isRefused).map(issueText));
  if (errors.length > 0) return { errors };
  for (const filter of options.from) {
    const issue = listItemIssue({ value: filter, typed: filter });
    if (issue !== null) warnings.push(textOf('from', issue));
  }
  return { options, warnings: [...warnings, ...doubts.map(issueText)] };
}

const textOf = (key: string, { found, wanted }: Omit<CoercionIssue, 'at'>): string =>
  profileErrors.LS_PROFILE_VALUE(key, found, wanted);
