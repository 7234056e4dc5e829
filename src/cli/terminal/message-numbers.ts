/** Parses the numbers of queued messages, as `browse` shows them, and reports those that a server did not find. */
import { InvalidArgumentError } from 'commander';
import { countWithNoun } from '../../base/index.ts';
import { exitCode } from '../exit-codes.ts';

/** As in the admin API. */
const NUMBERS_MAX = 500;
const HELD_SHOWN_MAX = 20;
const HELD_ADVICE =
  'Pause the queue or forward, and disconnect that consumer (lockstep clients disconnect). If it is an MQTT client that is away, end its session. Then run the command again, and resume';

export function parseMessageNumber(typed: string): number {
  if (!/^\s*\d{1,15}\s*$/.test(typed))
    throw new InvalidArgumentError('Use the number of a message, as browse shows it.');
  return Number(typed);
}

/** Adds one argument, such as `7`, `7,9` or `7-12`, to the numbers of the arguments before it. */
export function collectMessageNumbers(typed: string, before: readonly number[] = []): number[] {
  if (/\d,0\d\d\b/.test(typed))
    throw new InvalidArgumentError('A comma separates two numbers. Write 2003 for 2,003.');
  const numbers = [...before];
  for (const part of typed
    .trim()
    .replace(/,$/, '')
    .split(/\s*,\s*|\s+/)) {
    const [, first = '', last = first] = /^(\d{1,15})(?:-(\d{1,15}))?$/.exec(part) ?? [];
    const count = Number(last) - Number(first) + 1;
    if (first === '' || count < 1)
      throw new InvalidArgumentError(
        'Use the numbers that browse shows, for example 7 9 or 7-12. To choose by a text, use --anywhere.',
      );
    if (numbers.length + count > NUMBERS_MAX)
      throw new InvalidArgumentError(`Name at most ${NUMBERS_MAX} messages in one command.`);
    numbers.push(...Array.from({ length: count }, (_, n) => Number(first) + n));
  }
  return numbers;
}

/** `browse`: the command that shows the current numbers. */
export function reportMissingNumbers(missing: readonly number[] | undefined, browse: string): void {
  if (missing === undefined || missing.length === 0) return;
  console.error(`not found: ${missing.join(', ')}; \`${browse}\` shows the current numbers`);
  process.exitCode = exitCode('refused');
}

/** Reports the messages that a command has left where they were. */
export function reportHeldMessages(
  {
    held = 0,
    heldNumbers = [],
  }: Readonly<{ held?: number | undefined; heldNumbers?: readonly number[] | undefined }>,
  advice = HELD_ADVICE,
): void {
  if (held === 0) return;
  const numbers = `${heldNumbers.slice(0, HELD_SHOWN_MAX).join(', ')}${held > HELD_SHOWN_MAX ? ', …' : ''}`;
  console.error(`left ${countWithNoun(held, 'message')} that a consumer holds: ${numbers}. ${advice}`);
  process.exitCode = exitCode('refused');
}
