/** The buttons that pause, resume, purge and delete a queue. */
import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { countWithNoun } from '../../../base/index.ts';
import { post } from '../../api.ts';
import { CommandButton } from '../../components/index.ts';
import { nameText } from '../../item-link.tsx';
import type { QueueRow } from '../../named-queues.tsx';
import { movedText, runCommand, type Outcome } from '../messages/index.ts';

export function PauseButton({
  queue: { name, messages, isPaused = false },
  changed,
}: Readonly<{ queue: QueueRow; changed: () => void }>): JSX.Element {
  // Fixed when the dialog opens, because somebody else may give the same command while it is open.
  const resumes = useSignal(isPaused);
  const act = `${resumes.value ? 'Resume' : 'Pause'} ${nameText(name)}`;
  return (
    <CommandButton
      label={isPaused ? 'Resume …' : 'Pause …'}
      title={`${act}?`}
      act={act}
      opened={() => (resumes.value = isPaused)}
      run={() =>
        post('/declared-queues', { type: resumes.value ? 'resume' : 'pause', name }).finally(changed)
      }
    >
      <p>
        The queue has {countWithNoun(messages, 'message')}.{' '}
        {resumes.value
          ? 'Delivery to its consumers continues.'
          : 'Consumers stay connected and keep the messages that they have, but get no more until you resume, even after a failover. Producers can still send. If the queue is set to drop its oldest messages, it does so once it is full.'}
      </p>
    </CommandButton>
  );
}

/** `deadLetters`: deletes these, and keeps the queued messages. */
export function PurgeButton({
  queue,
  deadLetters = false,
  outcome,
  changed,
}: Readonly<{ queue: QueueRow; deadLetters?: boolean; outcome: Outcome; changed: () => void }>): JSX.Element {
  const { name } = queue;
  const what = deadLetters
    ? countWithNoun(queue.deadLetters, 'dead letter')
    : countWithNoun(queue.messages, 'queued message');
  return (
    <CommandButton
      label={deadLetters ? 'Delete all …' : 'Purge …'}
      // A grant suffices, and the page shows the button only to those who may use it.
      role="none"
      isDestructive
      title={`${deadLetters ? 'Delete the dead letters of' : 'Purge'} ${nameText(name)}?`}
      act={`Delete ${what}`}
      name={nameText(name)}
      run={() =>
        outcome.of(runCommand('/declared-queues', { type: 'purge', name, deadLetters }), (deleted) => {
          changed();
          return movedText(deleted, 'deleted');
        })
      }
    >
      <p>
        This deletes {what} permanently. The queue and its {deadLetters ? 'queued messages' : 'dead letters'}{' '}
        stay.
      </p>
    </CommandButton>
  );
}

export const DeleteButton = ({ queue }: Readonly<{ queue: QueueRow }>): JSX.Element => (
  <CommandButton
    label="Delete the queue …"
    isDestructive
    title={`Delete the queue ${nameText(queue.name)}?`}
    act="Delete the queue"
    name={nameText(queue.name)}
    run={async () => {
      const report = await post('/declared-queues', { type: 'delete', name: queue.name });
      if (report.kind === 'done') location.hash = '#queues';
      return report;
    }}
  >
    <p>
      This deletes the queue with {countWithNoun(queue.messages, 'message')} and{' '}
      {countWithNoun(queue.deadLetters, 'dead letter')} permanently. Messages that arrive meanwhile are
      deleted too.
      {queue.readers === 0 ? '' : ` It has ${countWithNoun(queue.readers, 'connected consumer')}.`}
    </p>
  </CommandButton>
);
