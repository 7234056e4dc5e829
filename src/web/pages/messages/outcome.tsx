/** Shows the outcome of a page's last command, after its dialog has closed. */
import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import type { ApiRefusal } from '../../../admin/index.ts';
import { countWithNoun } from '../../../base/index.ts';

type Done = Readonly<{ kind: 'done' }>;

export type Outcome = Readonly<{
  line: JSX.Element;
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
    of: async (command, textOf) => {
      text.value = '';
      const report = await command;
      if (isDone(report)) text.value = textOf(report);
      return report;
    },
  };
}

/** For example `2 messages were returned.` */
export function movedText(
  { messages, isFull }: Readonly<{ messages: number; isFull?: boolean | undefined }>,
  how: string,
): string {
  const rest = isFull === true ? ' There is no space for more, so the others stay where they are.' : '';
  return `${countWithNoun(messages, 'message')} ${messages === 1 ? 'was' : 'were'} ${how}.${rest}`;
}
