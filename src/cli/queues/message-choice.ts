/** Defines the arguments and flags that choose messages of a queue. */
import { InvalidArgumentError, type Command } from 'commander';
import { deadLetterQueueOf, sourceQueueOf, countWithNoun } from '../../base/index.ts';
import { exitCode } from '../exit-codes.ts';
import { conditionsOf, withConditions, type ConditionFlags } from '../messages/condition-flags.ts';
import type { Progress } from '../messages/message-task.ts';
import {
  collectMessageNumbers,
  parseMessageNumber,
  reportMissingNumbers,
} from '../terminal/message-numbers.ts';
import { quoteClientId } from '../terminal/quote-client-id.ts';
import { type QueueFlags } from './queue-requests.ts';

export type ChoiceFlags = QueueFlags &
  ConditionFlags &
  Readonly<{
    from?: number;
    before?: number;
    count?: number;
    deadLetters: boolean;
  }>;

/** `roundsCount`: scripts may pass a fraction to this command, which rounds it down. `removes`: as for `withConditions`. */
type ChoiceOptions = Readonly<{ usualCount?: number | undefined; roundsCount?: boolean; removes?: boolean }>;

/** The flags that the commands of queues and of forwards share. */
export const withCommonChoice = (
  command: Command,
  { usualCount, roundsCount = false, removes = false }: ChoiceOptions = {},
): Command =>
  withConditions(command, removes)
    .argument('[numbers...]', 'only these messages, as browse shows them', collectMessageNumbers)
    .option('--from <number>', 'start at the message with this number', parseMessageNumber)
    .option(
      '--count <number>',
      'stop after this many matches',
      (typed) => parseCount(roundsCount ? String(Math.floor(Number(typed))) : typed),
      usualCount,
    );

export const withChoice = (command: Command, options: ChoiceOptions = {}): Command =>
  withCommonChoice(command, options)
    .option('--before <number>', 'only messages with lower numbers', parseMessageNumber)
    .option('--dead-letters', 'use its dead letters, as the name DLQ.<name> does', false);

export function parseCount(typed: string): number {
  if (/^\s*\d+(e\d+)?\s*$/i.test(typed) && Number.isSafeInteger(Number(typed)) && Number(typed) >= 1)
    return Number(typed);
  throw new InvalidArgumentError('Use a whole number from 1 on.');
}

export const choiceOf = (
  name: string,
  numbers: number[],
  { from, before, count, deadLetters, ...flags }: ChoiceFlags,
) => ({
  name: deadLetters ? deadLetterQueueOf(sourceQueueOf(name)) : name,
  numbers: numbers.length === 0 ? undefined : numbers,
  ...conditionsOf(flags),
  ...{ from, before, count },
});

export const chosenText = (count: number, { deadLetters }: ChoiceFlags): string =>
  countWithNoun(count, deadLetters ? 'dead letter' : 'message');

export function reportMissing({ search }: Progress, name: string, { deadLetters }: ChoiceFlags): void {
  reportMissingNumbers(
    search?.missing,
    `lockstep queue browse ${quoteClientId(name)}${deadLetters ? ' --dead-letters' : ''}`,
  );
  reportDamage(search?.damagedFrom);
}

export function reportDamage(from: number | undefined): void {
  if (from === undefined) return;
  console.error(
    `left out damaged messages, from number ${from} on. Run lockstep to see how to get them [LS_STORE_DAMAGED]`,
  );
  process.exitCode = exitCode('refused');
}
