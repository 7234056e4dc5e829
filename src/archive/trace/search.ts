/** Finds messages in the timelines, by the index or by reading entries, and says what the archive can't know about them. */
import { shownAddress } from '../../base/index.ts';
import {
  decodeOps,
  GeneratedHeaders,
  isInternalAddress,
  Message,
  opIdCount,
  timeOfEntry,
} from '../../core/broker/index.ts';
import type { EpochStart } from '../../core/pair/index.ts';
import type { Entry } from '../../core/replication/index.ts';
import {
  contentsOf,
  hashOf,
  idsOf,
  keyOfContent,
  plainId,
  storyOf,
  type Doubt,
  type Key,
  type TraceEvent,
} from '../../core/trace/index.ts';
import { toMqtt } from '../../core/translation/index.ts';
import { readBackupHead } from '../../rescue/index.ts';
import { MessageMatcher, type MessageConditions } from '../../runtime/queues/index.ts';
import type { Timeline } from '../directory.ts';
import { readEntriesBetween, readEntryAt } from '../read-entries.ts';
import type { Progress } from '../restored-state.ts';
import { lastIndexed, missingIn } from './coverage.ts';
import { TimelineIndex } from './timeline-index.ts';

/** `value`: an ID or the value of an indexed property. `since`, `until`: when the message was sent. */
export type TraceQuery = Readonly<{
  value?: string | undefined;
  conditions: Pick<MessageConditions, 'id' | 'selector' | 'text' | 'anywhere'>;
  since?: number | undefined;
  until?: number | undefined;
  count: number;
  withBody: boolean;
}>;

/** The fields are null if the archive does not have the entry with which the message was sent. */
export type TracedMessage = Readonly<{
  timeline: number;
  messageId: string | null;
  correlationId: string | null;
  properties: Readonly<Record<string, string>>;
  address: string | null;
  bytes: number | null;
  body?: Uint8Array | undefined;
  /** `isAbandoned`: the pair has continued with a history that does not have this entry. */
  events: readonly (TraceEvent & Readonly<{ isAbandoned?: true }>)[];
}>;

/** `excluded`: as in `EntryTrail`. `until`: the time of the last indexed entry. */
export type Found = Readonly<{
  messages: TracedMessage[];
  hasMore: boolean;
  excluded: readonly string[];
  until: number | null;
}>;

type Sent = Readonly<{ key: Key; message: Message }>;

/** A lookup returns the newest messages, and a scan the oldest. Both list them oldest first. */
export async function search(
  timelines: readonly Timeline[],
  query: TraceQuery,
  progress?: Progress,
): Promise<Found> {
  const isLookup = (query.value ?? query.conditions.id) !== undefined;
  const [messages, excluded] = [[] as TracedMessage[], new Set<string>()];
  let until: number | null = null;
  for (const timeline of isLookup ? timelines.toReversed() : timelines) {
    const present = timeline === timelines.at(-1) ? null : await historyOf(timelines.at(-1));
    const index = new TimelineIndex(timeline);
    try {
      for (const { reader } of index.files)
        for (const pattern of reader.facts.excluded) excluded.add(pattern);
      if (timeline === timelines.at(-1)) until = index.files.at(-1)?.reader.facts.until || null;
      const one = new TimelineSearch(index, query, present);
      const found = isLookup ? one.lookUp() : one.scan(progress);
      if (messages.length <= query.count)
        for await (const message of found) if (messages.push(message) > query.count) break;
    } finally {
      index.close();
    }
  }
  const shown = messages.slice(0, query.count);
  const firstEntry = ({ events }: TracedMessage): number => events[0]?.entry ?? 0;
  (isLookup ? shown.reverse() : shown).sort(
    (a, b) => a.timeline - b.timeline || firstEntry(a) - firstEntry(b),
  );
  return { messages: shown, hasMore: messages.length > query.count, excluded: [...excluded], until };
}

type History = Readonly<{ epochs: readonly EpochStart[]; last: number }>;

/** Returns what led to the start of this timeline; null if no base backup can be read. */
async function historyOf(timeline: Timeline | undefined): Promise<History | null> {
  for (const { path } of timeline?.bases ?? []) {
    const head = await readBackupHead(path).catch(() => null);
    if (head !== null) return { epochs: head.origin.epochs, last: head.origin.last.seq };
  }
  return null;
}

const claimAt = (epochs: readonly EpochStart[], entry: number): string | undefined =>
  epochs.findLast(({ firstSeq }) => firstSeq <= entry)?.claimId;

class TimelineSearch {
  readonly #index: TimelineIndex;
  readonly #query: TraceQuery;
  /** Null if this timeline is the present one. */
  readonly #present: History | null;
  readonly #headers = new GeneratedHeaders();
  readonly #matcher: MessageMatcher;
  readonly #doubts: readonly Doubt[];
  readonly #properties: readonly string[];
  /** The keys of the messages that were read already. */
  readonly #seen = new Set<string>();

  constructor(index: TimelineIndex, query: TraceQuery, present: History | null) {
    const { timeline, files, marks, epochs } = index;
    this.#index = index;
    this.#query = query;
    this.#present = present;
    this.#headers.epochs = () => epochs;
    this.#matcher = new MessageMatcher(this.#headers, { ...query.conditions, id: undefined }, false);
    this.#properties = [...new Set(files.flatMap(({ reader }) => reader.facts.properties))];
    const holes = missingIn(timeline, lastIndexed(timeline)).filter(({ kind }) => kind === 'entries');
    this.#doubts = [
      ...marks,
      ...holes.map(
        ({ after, through }) => ({ kind: 'notIndexed', first: after + 1, last: through, at: 0 }) as const,
      ),
    ];
  }

  async *lookUp(): AsyncGenerator<TracedMessage> {
    const { value, conditions } = this.#query;
    for (const key of this.#index.keysOf(hashOf(value ?? conditions.id ?? ''))) {
      const traced = await this.#trace(key);
      if (traced !== null) yield traced;
    }
  }

  async *scan(progress?: Progress): AsyncGenerator<TracedMessage> {
    const { since = -Infinity, until = Infinity } = this.#query;
    const { timeline, files: all } = this.#index;
    const files = all.filter(
      ({ kind, reader: { facts } }) => kind === 'entries' && facts.until >= since && facts.from < until,
    );
    for (const [n, { from, last }] of files.entries()) {
      const keys: Key[] = [];
      await readEntriesBetween(timeline, [from, last], (entry) => {
        progress?.('Reading entries', n, files.length);
        if (entry.kind === 'batch' && this.#isInPeriod(() => timeOfEntry(entry.body)))
          for (const { key, message } of sentIn(entry)) if (this.#matches(message)) keys.push(key);
        return true;
      });
      for (const key of keys) {
        const traced = await this.#trace(key);
        if (traced !== null) yield traced;
      }
    }
  }

  /** Returns null if the message was returned before, or is not wanted. */
  async #trace(key: Key): Promise<TracedMessage | null> {
    const { value, conditions, withBody } = this.#query;
    const { timeline, epochs } = this.#index;
    if (this.#seen.has(String(key))) return null;
    const { events, keys, sent } = storyOf(this.#index.parts, key, this.#doubts);
    const isKnown = [...keys].some((one) => this.#seen.has(one));
    if (isKnown || !this.#isInPeriod(() => events[0]?.at ?? null)) return null;
    const entry = sent && (await readEntryAt(timeline, sent.row.entry, sent.row.other[0]));
    const message = entry && [...sentIn(entry)].find((one) => String(one.key) === String(sent.key))?.message;
    const ids = message ? idsOf(message, this.#headers, this.#properties) : [];
    const [messageId = null, correlationId = null, ...values] = ids;
    // The server gives an MQTT message another ID when it is moved.
    const later = this.#headers.messageId({ seq: key[0], index: key[1] });
    const isSame = (wanted: string | undefined, among: readonly (string | null)[]): boolean =>
      wanted === undefined || [...among, later].some((id) => id !== null && plainId(id) === plainId(wanted));
    // Without its entry, only the hash is known.
    if (message && !(isSame(value, ids) && isSame(conditions.id, [messageId]))) return null;
    const hasConditions = (conditions.selector ?? conditions.text ?? conditions.anywhere) !== undefined;
    if (hasConditions && !(message && this.#matches(message))) return null;
    for (const one of keys) this.#seen.add(one);
    const present = this.#present;
    const isAbandoned = ({ entry: seq }: TraceEvent): boolean =>
      present !== null && (seq > present.last || claimAt(epochs, seq) !== claimAt(present.epochs, seq));
    return {
      ...{ timeline: timeline.number, messageId, correlationId },
      properties: Object.fromEntries(
        this.#properties.flatMap((name, n) =>
          (values[n] ?? null) === null ? [] : [[name, values[n] ?? '']],
        ),
      ),
      address: message ? shownAddress(message.address) : null,
      bytes: message?.bytes ?? null,
      body: withBody && message ? toMqtt(message.content).payload : undefined,
      events: events.map((event) => (isAbandoned(event) ? { ...event, isAbandoned: true } : event)),
    };
  }

  #matches(message: Message): boolean {
    const queued = { number: 0, message, isRetained: false, ids: [], qos: 1 } as const;
    this.#matcher.stepsFor(queued);
    return this.#matcher.matches(queued);
  }

  /** A message without a time is in no period. */
  #isInPeriod(time: () => number | null): boolean {
    const { since, until } = this.#query;
    const at = (since ?? until) === undefined ? 0 : (time() ?? NaN);
    return at >= (since ?? -Infinity) && at < (until ?? Infinity);
  }
}

function* sentIn({ seq, body }: Entry): Generator<Sent> {
  let index = 0;
  for (const op of decodeOps(body)) {
    for (const [n, content] of contentsOf(op).entries()) {
      const key = keyOfContent(op, { seq, index }, n);
      if (!isInternalAddress(content.address))
        yield { key, message: new Message({ seq, index: key[1] }, content) };
    }
    index += opIdCount(op);
  }
}
