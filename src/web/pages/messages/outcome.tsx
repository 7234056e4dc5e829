/** Shows the outcome of a page's last command, after its dialog has closed. */
import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import type { ApiRefusal } from '../../../admin/index.ts';
import { countWithNoun } from '../../../base/index.ts';
import { nameText } from '../../item-link.tsx';

type Done = Readonly<{ kind: 'done' }>;

export type Outcome = Readonly<{
  line: JSX.Element;
  show: (text: string) => void;
  /** Returns the same report, and shows the text if the command was done. */
  of: <T extends Done | ApiRefusal>(command: Promise<T>, textOf: (done: T & Done) => string) => Promise<T>;
}>;

const isDone = <T extends Done | ApiRefusal>(report: T): report is T & Done => report.kind === 'done';

export function useOutcome(): Outcome {
  const text = useSignal('');
  return {
    line: (
      <p class="outcome" role="status">
        {text.value}
      </p>
    ),
    show: (shown) => void (text.value = shown),
    of: async (command, textOf) => {
      text.value = '';
      const report = await command;
      if (isDone(report)) text.value = textOf(report);
      return report;
    },
  };
}

const HELD_SHOWN_MAX = 10;

/** For example `2 messages were returned.` */
export function movedText(
  {
    messages,
    isFull,
    fullQueues,
    held = 0,
    heldNumbers = [],
    unreturned = 0,
    undo,
  }: Readonly<{
    undo?: string | undefined;
    messages: number;
    isFull?: boolean | undefined;
    fullQueues?: readonly string[] | undefined;
    held?: number | undefined;
    unreturned?: number | undefined;
    heldNumbers?: readonly number[] | undefined;
  }>,
  how: string,
): string {
  const rest =
    fullQueues !== undefined
      ? ` Those of these queues stay, because they are full: ${fullQueues.map((name) => nameText(name)).join(', ')}.`
      : isFull === true
        ? ' There is no space for more, so the others stay where they are.'
        : '';
  const numbers = `${heldNumbers.slice(0, HELD_SHOWN_MAX).join(', ')}${held > HELD_SHOWN_MAX ? ' …' : ''}`;
  const kept =
    held === 0
      ? ''
      : ` Consumers hold ${countWithNoun(held, 'message, which stays', 'messages, which stay')} here (${numbers}). To get at those, pause the queue, disconnect these consumers, repeat this, and resume the queue.`;
  const lost =
    unreturned === 0
      ? ''
      : ` ${countWithNoun(unreturned, 'message has', 'messages have')} no queue to return to.`;
  return `${countWithNoun(messages, 'message was', 'messages were')} ${how}.${rest}${kept}${lost}${undo === undefined ? '' : ` To undo this, run on the archive's machine: ${undo}`}`;
}
