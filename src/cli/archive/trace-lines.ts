/** The text of a trace. Clients choose most of its words, so each line is made safe for a terminal. */
import type { TracedMessage, TraceReport } from '../../archive/index.ts';
import {
  EXCHANGES,
  bytesText,
  dateText,
  payloadText,
  PROTOCOLS,
  QUEUES,
  unreachable,
  visibleText,
  zonedText,
  type PayloadFormat,
} from '../../base/index.ts';
import type { QueuePlace, TraceEvent } from '../../core/trace/index.ts';

export const NOT_RECORDED =
  'A trace has no messages that were never stored: MQTT with QoS 0 or non-persistent JMS on a topic, and non-persistent ones that went directly to a consumer. It has no subscribers that are not durable.';

const TIME_LENGTH = '2027-01-05 10:02:11.204'.length;
const MISSING_MAX = 5;

export function* traceLines(
  report: TraceReport,
  { format, isLookup }: Readonly<{ format: PayloadFormat; isLookup: boolean }>,
): Generator<string> {
  const { messages, gaps } = report;
  for (const message of messages) {
    yield visibleText(heading(message, gaps.length > 0));
    const places = new Set(
      message.events.flatMap(({ queue }) => (queue === undefined ? [] : placeText(queue))),
    );
    for (const [n, given] of message.events.entries()) {
      const isRepeated = given.type === 'deadLetter' && given.why === message.events[n - 1]?.why;
      const event = isRepeated ? { ...given, why: undefined } : given;
      const time = event.at === null ? '' : zonedText(event.at).slice(0, TIME_LENGTH);
      const abandoned = event.isAbandoned ? ' [in a history that the pair has abandoned]' : '';
      yield `${time.padEnd(TIME_LENGTH)}  ${visibleText(eventText(event, places.size > 1))}${abandoned}`;
    }
    if (message.body !== undefined) yield* ['body:', payloadText(message.body, format)];
    yield '';
  }
  if (messages.length === 0) yield isLookup ? notFoundText(report) : 'No message matches.';
  if (report.hasMore)
    yield `More messages match. These are the ${isLookup ? 'newest' : 'oldest'} ${messages.length}: raise --count, or narrow the period.`;
  yield* Array.from(limits(report), visibleText);
}

const notFoundText = ({ properties }: TraceReport): string =>
  visibleText(
    `No message has this as its ${['message ID', 'correlation ID', ...properties].join(' or ')}. To search bodies and other properties, use --anywhere.`,
  );

function* limits({ from, until, isRunning, gaps, notIndexed, excluded }: TraceReport): Generator<string> {
  if (from === null) yield 'The archive has no base backup yet.';
  else
    yield `Searched from ${zonedText(from)} to ${zonedText(Math.max(from, until ?? from))}.${isRunning ? '' : ' The archive is not running.'}`;
  for (const gap of gaps)
    yield `Nothing is known from ${dateText(gap.from)} to ${dateText(gap.to)}, because ${gap.why}.`;
  for (const { kind, after, through, timeline, why } of notIndexed.slice(0, MISSING_MAX)) {
    const what =
      kind === 'base' ? 'the messages that were queued at the start' : `entries ${after + 1} to ${through}`;
    yield `Not searched: ${what} of timeline ${timeline}. ${why === null ? 'The archive has not indexed them yet; its log shows any error.' : `They can't be indexed: ${why} [LS_ARCHIVE_INDEX]`}`;
  }
  if (notIndexed.length > MISSING_MAX)
    yield `${notIndexed.length - MISSING_MAX} more parts were not searched. --json lists them.`;
  if (excluded.length > 0)
    yield `MQTT sessions that match ${excluded.join(' or ')} are left out, by trailExcludes.`;
  yield NOT_RECORDED;
}

function destinationText(address: string): string {
  if (address.startsWith(EXCHANGES)) return `exchange ${address.slice(EXCHANGES.length)}`;
  return address.startsWith(QUEUES) ? `queue ${address.slice(QUEUES.length)}` : `topic ${address}`;
}

function heading(
  { timeline, messageId, correlationId, properties, address, bytes }: TracedMessage,
  hasTimelines: boolean,
): string {
  const suffix = hasTimelines ? ` (timeline ${timeline})` : '';
  if (address === null) return `A message whose sending the archive does not have${suffix}`;
  const facts = [
    `Message ${messageId ?? 'without an ID'}`,
    ...(correlationId === null ? [] : [`correlation ID ${correlationId}`]),
    ...Object.entries(properties).map(([name, value]) => `${name} ${value}`),
    `${bytesText(bytes ?? 0)} to ${destinationText(address)}`,
  ];
  return facts.join(', ') + suffix;
}

function placeText({ kind, name }: QueuePlace): string {
  return kind === 'session' ? `the session of ${JSON.stringify(name)}` : name;
}

const numbered = (place: QueuePlace | undefined): string =>
  place === undefined ? '' : placeText(place) + (place.number === null ? '' : `, number ${place.number}`);

function actorText({ kind, name, user, address, protocol }: NonNullable<TraceEvent['by']>): string {
  if (kind === 'server') return 'the server, after its delay';
  if (kind !== 'client') return name === '' ? `an ${kind}` : `${kind} ${name}`;
  const title = Object.entries(PROTOCOLS).find(([key]) => key === protocol)?.[1].title ?? protocol;
  const facts = [user === '' ? '' : `user ${user}`, address, title].filter((fact) => fact !== '');
  return JSON.stringify(name) + (facts.length === 0 ? '' : ` (${facts.join(', ')})`);
}

/** `namesQueue`: the message was in several. */
function eventText(event: TraceEvent, namesQueue: boolean): string {
  const { type, queue, to, by, why, xid, entry } = event;
  const who = (word: string): string => (by === undefined ? '' : ` ${word} ${actorText(by)}`);
  const reason =
    why === undefined ? '' : `: ${type === 'rejected' ? why.replace(/^a client rejected it: /, '') : why}`;
  const where = namesQueue && queue !== undefined ? `${placeText(queue)}: ` : '';
  const side = queue === undefined ? 'its sending' : 'its acknowledgement';
  switch (type) {
    case 'sent':
      return by === undefined ? 'sent; its sender is not recorded' : `sent${who('by')}`;
    case 'will':
      return `published as the will${who('of')}`;
    case 'stored':
      return 'stored after it had been only in memory; its sender is not recorded';
    case 'refused':
      return `refused${reason}`;
    case 'duplicate':
      return 'not stored again, because it was a repeat';
    case 'unrouted':
      return 'stored in no queue or durable session; subscribers that were connected may have received it';
    case 'queued':
      return `queued in ${numbered(queue)}`;
    case 'found':
      return `was already in ${numbered(queue)}; what happened before is not in this timeline`;
    case 'waiting':
      return `still in ${numbered(queue)}`;
    case 'delivered':
      return `${where}delivered${who('to')}${why === undefined ? '' : `, ${why}`}`;
    case 'taken':
      return `${where}removed for delivery${who('to')}, which does not acknowledge`;
    case 'acknowledged':
      return by?.kind === 'server'
        ? `${where}passed on to its topic`
        : `${where}acknowledged${who('by')}${why === undefined ? '' : `, ${why}`}`;
    case 'released':
      return `${where}back in the queue${who('from')}${reason}`;
    case 'rolledBack':
      return `${where}rolled back${who('by')}, which keeps it${reason}`;
    case 'rejected':
    case 'retried':
    case 'expired':
    case 'dropped':
    case 'forwarded':
      return `${type === 'dropped' && queue?.number === null ? `${placeText(queue)}: ` : where}${type}${who('by')}${reason}`;
    case 'deadLetter':
      return `${where}now a dead letter in ${numbered(to)}${who('by')}${reason}`;
    case 'moved':
    case 'copied':
    case 'handed':
      return `${where}${type} to ${numbered(to)}${by === undefined ? '' : `,${who('by')}`}`;
    case 'prepared':
    case 'committed':
    case 'aborted':
      return `${where}${side} was ${type === 'aborted' ? 'rolled back' : type} in XA branch ${xid}${who('by')}`;
    case 'removed':
    case 'purged':
      return `${where}${type}${who('by')}, entry ${entry}`;
    case 'deleted':
      return `${where}deleted with its ${queue?.kind === 'session' ? 'session' : 'queue'}${who('by')}, entry ${entry}`;
    case 'unexplained':
      return `${where}left the queue, entry ${entry}; the reason is not recorded, so it may not have been consumed`;
    case 'takeover':
      return 'takeover; deliveries and outcomes of the second before may be missing';
    case 'notesLost':
      return 'the server dropped notes around this time; deliveries and outcomes may be missing';
    case 'noNotes':
      return 'the trail is off here; senders, deliveries and outcomes are missing';
    case 'notIndexed':
      return `entries from ${entry} on are not all indexed; events may be missing`;
    default:
      return unreachable(type);
  }
}
