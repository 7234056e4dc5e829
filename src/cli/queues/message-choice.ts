/** Defines the arguments and flags that choose messages of a queue. */
import { InvalidArgumentError, type Command } from 'commander';
import { countWithNoun } from '../../base/index.ts';
import { exitCode } from '../exit-codes.ts';
import {
  collectMessageNumbers,
  parseMessageNumber,
  reportMissingNumbers,
} from '../terminal/message-numbers.ts';
import { quoteClientId } from '../terminal/quote-client-id.ts';
import type { Progress } from './message-task.ts';
import type { QueueFlags } from './queue-requests.ts';

export type ChoiceFlags = QueueFlags &
  Readonly<{
    id?: string;
    selector?: string;
    text?: string;
    from?: number;
    before?: number;
    count?: number;
    deadLetters: boolean;
  }>;

export const withChoice = (command: Command, usualCount?: number): Command =>
  command
    .argument('[numbers...]', 'only these messages, as browse and find show them', collectMessageNumbers)
    .option('--id <id>', 'only messages with this JMSMessageID', parseCondition)
    .option(
      '--selector <selector>',
      `only messages that match this JMS selector, such as "region = 'north'"`,
      parseCondition,
    )
    .option(
      '--text <text>',
      'only messages with this text in the body; upper and lower case differ',
      parseCondition,
    )
    .option('--from <number>', 'start at the message with this number', parseMessageNumber)
    .option('--before <number>', 'only messages with lower numbers', parseMessageNumber)
    .option('--count <number>', 'stop after this many matches', parseCount, usualCount)
    .option('--dead-letters', 'use the dead letters of the queue instead', false);

/** An empty variable of a script must not choose all messages, and a second flag must not replace the first. */
function parseCondition(typed: string, before: string | undefined): string {
  if (typed.trim() === '') throw new InvalidArgumentError('It must not be empty.');
  if (before !== undefined) throw new InvalidArgumentError('Use this flag only once.');
  return typed;
}

function parseCount(typed: string): number {
  if (/^\s*\d{1,15}\s*$/.test(typed) && Number(typed) >= 1) return Number(typed);
  throw new InvalidArgumentError('Use a whole number from 1 on.');
}

export const choiceOf = (
  name: string,
  numbers: number[],
  { id, selector, text, from, before, count, deadLetters }: ChoiceFlags,
) => ({
  name: deadLetters ? `DLQ.${name}` : name,
  numbers: numbers.length === 0 ? undefined : numbers,
  ...{ id, selector, text, from, before, count },
});

export const chosenText = (count: number, { deadLetters }: ChoiceFlags): string =>
  countWithNoun(count, deadLetters ? 'dead letter' : 'message');

export function reportMissing({ search }: Progress, name: string, { deadLetters }: ChoiceFlags): void {
  reportMissingNumbers(
    search?.missing,
    `lockstep queue browse ${quoteClientId(name)}${deadLetters ? ' --dead-letters' : ''}`,
  );
  if (search?.damagedFrom === undefined) return;
  console.error(
    `left out damaged messages, from number ${search.damagedFrom} on. Run lockstep to see how to get them [LS_STORE_DAMAGED]`,
  );
  process.exitCode = exitCode('refused');
}
