/** The History page: how long the pair was protected in the last day, and what happened. */
import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import type { AnswerTo } from '../answers.ts';
import { get } from '../api.ts';
import {
  Day,
  DayKey,
  Events,
  Is,
  Numbers,
  periodOf,
  Search,
  Select,
  Sheet,
  Top,
  Word,
} from '../parts/index.ts';
import { HISTORY_MS, news } from '../state.ts';
import { useAnswer } from '../use-answer.ts';
import { countText, dateText, eventTimeText, spanText } from '../words.ts';

type Answer = AnswerTo<'GET /history'>;
type Event = Answer['events'][number];

const KINDS = { no: 'important events', yes: 'everything' } as const;

export function History(): JSX.Element {
  const search = useSignal('');
  const details = useSignal<keyof typeof KINDS>('no');
  const query = { search: search.value, details: details.value };
  const { answer, isOld } = useAnswer(
    JSON.stringify([query, news.value]),
    () => get('/history', query),
    HISTORY_MS,
  );
  return (
    <>
      <Top title="History" aside={answer === null ? 'Waiting for the first answer …' : periodText(answer)} />
      {answer === null ? null : (
        <Sheet title={periodOf(answer).title} aside={answer.missing} isOld={isOld}>
          <Totals totals={answer.totals} />
          <Day to={answer.to} parts={answer.parts} />
          <DayKey />
        </Sheet>
      )}
      <Sheet
        title="Events"
        isOld={isOld}
        aside={
          <div class="bar">
            <Search name="Search events" value={search.value} set={(text) => (search.value = text)} />
            <Select
              name="Events"
              value={details.value}
              choices={KINDS}
              set={(kind) => (details.value = kind)}
            />
          </div>
        }
      >
        {answer?.events.length === 0 ? (
          <p>{search.value === '' ? 'Nothing happened.' : 'No event matches.'}</p>
        ) : null}
        <EventList events={answer?.events ?? []} />
      </Sheet>
    </>
  );
}

/** Older events may be missing, or the pair is new. */
const periodText = ({ from, to }: Answer): string => `${dateText(from)} to ${dateText(to)}`;

function Totals({ totals }: Pick<Answer, 'totals'>): JSX.Element {
  if (totals === null) return <p>No server was active.</p>;
  const { downMs, protectedMs, unknownMs, failovers, switchovers } = totals;
  const down = downMs === 0 ? 'never' : spanText(downMs);
  return (
    <Numbers
      rows={[
        {
          name: 'no server was active',
          value: unknownMs === 0 ? down : `${down}, ${spanText(unknownMs)} unknown`,
        },
        { name: 'protected for', value: spanText(protectedMs) },
        { name: 'failovers', value: countText(failovers) },
        { name: 'switchovers', value: countText(switchovers) },
      ]}
    />
  );
}

export const EventList = ({ events }: Readonly<{ events: readonly Event[] }>): JSX.Element => (
  <Events
    rows={events.map((event) => ({
      key: `${event.at} ${event.type} ${event.text}`,
      time: eventTimeText(event.at),
      kind: <Kind event={event} />,
      what: event.text,
    }))}
  />
);

function Kind({ event: { type, word, server } }: Readonly<{ event: Event }>): JSX.Element {
  if (word !== null) return <Word word={word} active={server ?? 'primary'} />;
  return type === 'interruption' ? <Is shape="wrong">{type}</Is> : <>{type}</>;
}
