/** Defines the flags by which all commands choose queued messages. */
import { InvalidArgumentError, type Command } from 'commander';
import { parseCertainTimeSpan, parseTimeSpan } from '../terminal/duration.ts';

/** The ages are already points in time, so that a count and its change mean the same messages. */
export type ConditionFlags = Readonly<
  Partial<Record<'id' | 'selector' | 'text' | 'anywhere', string> & Record<'olderThan' | 'newerThan', number>>
>;

/** `removes`: the command takes the chosen messages out of their queue. */
export const withConditions = (command: Command, removes = false): Command =>
  command
    .option(
      '--anywhere <text>',
      'only messages with this text in the body, a header or a property, in upper or lower case',
      parseCondition,
    )
    .option('--text <text>', 'only messages with exactly this text in the body', parseCondition)
    .option('--id <id>', 'only messages with this JMSMessageID', parseCondition)
    .option(
      '--selector <selector>',
      `only messages that match this JMS selector, such as "region = 'north'"`,
      parseCondition,
    )
    .option('--older-than <time>', 'only messages that are older, for example 12h or 30d', ageParser(removes))
    .option('--newer-than <time>', 'only messages that are newer', ageParser(removes));

/** An empty variable of a script must not choose all messages, and a second flag must not replace the first. */
function parseCondition(typed: string, before: unknown): string {
  if (typed.trim() === '') throw new InvalidArgumentError('It must not be empty.');
  if (before !== undefined) throw new InvalidArgumentError('Use this flag only once.');
  return typed;
}

function ageParser(removes: boolean): (typed: string, before: unknown) => number {
  const parse = removes ? parseCertainTimeSpan : parseTimeSpan;
  return (typed, before) => Math.max(0, Math.round(Date.now() - parse(parseCondition(typed, before))));
}

export const conditionsOf = ({ id, selector, text, anywhere, olderThan, newerThan }: ConditionFlags) => ({
  id,
  selector,
  text,
  anywhere,
  arrivedBefore: olderThan,
  arrivedAfter: newerThan,
});

export const hasConditions = (flags: ConditionFlags): boolean =>
  Object.values(conditionsOf(flags)).some((value) => value !== undefined);
