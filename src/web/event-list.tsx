/** The list of events on the pages Now and History. */
import type { JSX } from 'preact';
import { EventRows, StateLabel, VerdictBadge } from './components/index.ts';
import { eventTimeText, asSentence } from './format.ts';
import type { ResponseTo } from './responses.ts';

type Event = ResponseTo<'GET /history'>['events'][number];

export const EventList = ({ events }: Readonly<{ events: readonly Event[] }>): JSX.Element => (
  <EventRows
    rows={events.map((event) => ({
      key: `${event.at} ${event.type} ${event.text}`,
      time: eventTimeText(event.at),
      kind: <Kind event={event} />,
      what: event.word === null ? event.text : asSentence(event.text),
    }))}
  />
);

function Kind({ event: { type, label = type, word, server } }: Readonly<{ event: Event }>): JSX.Element {
  if (word !== null) return <VerdictBadge word={word} active={server ?? 'primary'} />;
  return type === 'interruption' ? <StateLabel shape="wrong">{label}</StateLabel> : <>{label}</>;
}
