/** The dead letters of a queue, or the messages that a forward has set aside, with commands for one or all of them. */
import type { ComponentChildren, JSX } from 'preact';
import type { ApiRefusal } from '../../../admin/index.ts';
import { countWithNoun } from '../../../base/index.ts';
import { CommandButton } from '../../components/index.ts';
import { nameText } from '../../item-link.tsx';
import { MessagesCard, type MessageTools } from './messages-card.tsx';
import { movedText, type Outcome } from './outcome.tsx';
import type { Browsing } from './use-browsing.ts';

type Moved = Readonly<{ kind: 'done'; messages: number; isFull?: boolean | undefined }>;
/** An empty object means all of them. */
type Which = Readonly<{ numbers?: number[] }>;

export function DeadLettersCard({
  title,
  browsing,
  tools,
  outcome,
  count,
  requeue,
  discard,
  changed,
  children,
}: Readonly<{
  title: string;
  browsing: Browsing;
  tools?: MessageTools;
  outcome: Outcome;
  count: number;
  requeue: (which: Which) => Promise<Moved | ApiRefusal>;
  discard: (numbers: number[]) => Promise<Moved | ApiRefusal>;
  /** Called after messages have been returned. With `tools`, it refreshes this card too, also after a deletion. */
  changed: () => void;
  /** The command that deletes all of them. */
  children?: ComponentChildren;
}>): JSX.Element {
  const name = nameText(browsing.where.name);
  const done = (how: 'returned' | 'deleted') => (moved: Moved) => {
    if (tools === undefined) browsing.refresh();
    if (tools !== undefined || how === 'returned') changed();
    return movedText(moved, how);
  };
  // `MessagesCard` shows these buttons only with the role or the grant.
  const returnButton = (label: string, what: string, which: Which): JSX.Element => (
    <CommandButton
      role="none"
      label={label}
      title={`Return ${what} to ${name}?`}
      act={`Return ${what}`}
      run={() => outcome.of(requeue(which), done('returned'))}
    >
      <p>Returned messages go to the end of the queue, and are sent again.</p>
    </CommandButton>
  );
  return (
    <MessagesCard
      title={title}
      browsing={browsing}
      tools={tools}
      count={count}
      commands={
        count === 0 ? null : (
          <>
            {returnButton('Return all …', countWithNoun(count, 'message'), {})}
            {children}
          </>
        )
      }
      commandsFor={({ number }) => (
        <>
          {returnButton('Return …', `message ${number}`, { numbers: [number] })}
          <CommandButton
            role="none"
            label="Delete …"
            title={`Delete message ${number} of ${name}?`}
            act={`Delete message ${number}`}
            run={() => outcome.of(discard([number]), done('deleted'))}
          >
            <p>This deletes 1 message permanently.</p>
          </CommandButton>
        </>
      )}
    >
      {outcome.line}
    </MessagesCard>
  );
}
