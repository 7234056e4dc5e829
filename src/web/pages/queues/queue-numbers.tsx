/** The top of a queue's page: why it is not moving, and its numbers. */
import type { JSX, ComponentChildren } from 'preact';
import { countWithNoun } from '../../../base/index.ts';
import { isQueueReportFull, queueRemarks, rateText } from '../../../core/verdict/index.ts';
import { Card, NumberTiles } from '../../components/index.ts';
import { asSentence, countText, localDateText, sizeText } from '../../format.ts';
import { withInstanceHint } from '../../instance-hint.ts';
import { ageText, isStallWanted, knownText, type QueueRow } from '../../named-queues.tsx';
import { activeServer, isStale, latestPair } from '../../state.ts';
import type { QueueCounts } from '../../../reports/index.ts';
import { creationWarnings } from './queue-form.tsx';

/** `children`: buttons that lead to the next step. */
export function QueueNote({
  queue,
  children,
}: Readonly<{ queue: QueueRow; children?: ComponentChildren }>): JSX.Element | null {
  const { name, stall, deadLetters } = queue;
  const warnings = creationWarnings.value?.name === name ? creationWarnings.value.texts : [];
  // The origin is shown with the settings, and that it is full with the numbers.
  const notes = [
    ...warnings,
    ...queueRemarks({ ...queue, origin: 'profile', fill: isQueueReportFull(queue) ? 0 : queue.fill }, 'none'),
    ...(deadLetters === 0 ? [] : [`it has ${countWithNoun(deadLetters, 'dead letter')}`]),
  ];
  if (!stall && notes.length === 0) return null;
  return (
    <section
      class={`note ${stall && !isStallWanted(queue) && !isStale.value ? 'care' : 'dim'}`}
      aria-label="State of the queue"
    >
      <div class="stack">
        {stall && (
          <p class="cause">
            <b>{asSentence(stall.why)} </b>
            {stall.cause === 'paused' ? 'To continue, resume the queue.' : asSentence(stall.todo)}
          </p>
        )}
        {notes.map((note) => (
          <p key={note}>{withInstanceHint(asSentence(note))}</p>
        ))}
      </div>
      <div class="bar">{children}</div>
    </section>
  );
}

export function QueueNumbers({ queue }: Readonly<{ queue: QueueRow }>): JSX.Element {
  const { messages, bytes, ready, unacknowledged, delayed, retrying, deadLetters, rates, totals } = queue;
  const activeSince = latestPair.value?.[activeServer.value ?? 'primary']?.activeSince;
  const since = activeSince === undefined ? 'in total' : `since ${localDateText(activeSince)}`;
  const rate = (label: string, key: keyof QueueCounts) => ({
    name: `${label}/s`,
    value: knownText(rates?.[key], rateText),
    note: totals && `${countText(totals[key])} ${since}`,
  });
  return (
    <Card
      title={`${countText(messages)} queued, ${sizeText(bytes)}${isQueueReportFull(queue) ? ': the queue is full' : ''}`}
      aside={<a href="#queues">all queues</a>}
      isStale={isStale.value}
    >
      <NumberTiles
        rows={[
          { name: 'ready', value: knownText(ready) },
          {
            name: 'unacknowledged',
            value: knownText(unacknowledged),
            note: queue.inDoubt ? `${countText(queue.inDoubt)} in doubt` : undefined,
          },
          {
            name: 'delayed',
            value: knownText(delayed),
            note: retrying ? `${countText(retrying)} for redelivery` : undefined,
          },
          { name: 'dead letters', value: countText(deadLetters) },
          { name: 'oldest', value: ageText(queue) },
          rate('in', 'received'),
          rate('acknowledged', 'acknowledged'),
          rate('redelivered', 'redelivered'),
        ]}
      />
    </Card>
  );
}
