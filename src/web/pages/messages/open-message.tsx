/** The message that the user has opened from a list. It takes the focus, and gives it back when it is closed. */
import { useSignal } from '@preact/signals';
import type { ComponentChildren, JSX } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import { dateText, visibleText } from '../../../base/index.ts';
import { ApiError, NoResponseError, post } from '../../api.ts';
import { Button, MessageDetails } from '../../components/index.ts';
import { asSentence } from '../../format.ts';
import type { BrowsedMessage, MessageSource } from './use-browsing.ts';

/** `list`: the title of its list. `children`: its commands. */
export function OpenMessage({
  list,
  where,
  message,
  close,
  children,
}: Readonly<{
  list: string;
  where: MessageSource;
  message: BrowsedMessage;
  close: () => void;
  children?: ComponentChildren;
}>): JSX.Element {
  const { number, deadLetter } = message;
  const heading = useRef<HTMLHeadingElement>(null);
  const opener = useRef(document.activeElement).current;
  useEffect(() => heading.current?.focus(), []);
  const leave = (): void => {
    if (opener instanceof HTMLElement) opener.focus();
    close();
  };

  // A list has only the start of each payload. Of a very large one, the first part is enough for a page.
  const longer = useSignal<Pick<BrowsedMessage, 'payload' | 'isCut'> | null>(null);
  const problem = useSignal('');
  const readMore = async (): Promise<void> => {
    try {
      const report = await post('/payload', { ...where, number });
      problem.value = report.kind === 'done' ? '' : asSentence(report.why);
      if (report.kind === 'done') longer.value = { payload: report.payload, isCut: report.next !== null };
    } catch (error) {
      if (!(error instanceof ApiError || error instanceof NoResponseError)) throw error;
      problem.value = error instanceof ApiError ? error.message : 'The server did not respond. Try again.';
    }
  };
  return (
    <section aria-label={`${list}: message ${number}`}>
      <div class="title">
        <h3 ref={heading} tabIndex={-1}>
          Message {number}
        </h3>
        <Button press={leave}>Close</Button>
      </div>
      <MessageDetails
        message={{ ...message, ...longer.value }}
        more={
          deadLetter === undefined
            ? []
            : [
                ['why', visibleText(deadLetter.why)],
                ['since', dateText(deadLetter.at)],
                ...(deadLetter.queue === undefined
                  ? []
                  : [['failed in', visibleText(deadLetter.queue)] as const]),
              ]
        }
      >
        {message.isCut && longer.value === null ? (
          <Button press={() => void readMore()}>Show more of the {message.jms ? 'body' : 'payload'}</Button>
        ) : null}
        {children}
      </MessageDetails>
      <p class="outcome" role="status">
        {problem}
      </p>
    </section>
  );
}
