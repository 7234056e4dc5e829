/**
 * Publishes messages that a server had set aside, each once. The pair's metadata records the progress. It shares a
 * journal entry with the messages, so it is correct after any interruption and on either server.
 */
import * as z from 'zod';
import { listOf, place, report, type Refusal } from '../../admin/index.ts';
import type { Op, Outcome, Place } from '../../core/broker/index.ts';
import { serves } from '../../core/pair/index.ts';
import type { SharedNotes } from '../../runtime/notes/index.ts';
import { inTime } from '../commits.ts';
import { salvageFaults } from '../faults.ts';
import type { ServerParts } from '../parts.ts';
import { order, record, refused } from './order.ts';

/** Maximum number of refused messages in the stored progress, which must stay short. */
const MISSED_MAX = 2_000;
const TOPIC_BYTES_MAX = 65_535;

type Kept = Readonly<{ through: Place | null; missed: readonly Place[]; published: number }>;
const NOTHING: Kept = { through: null, missed: [], published: 0 };

export const salvagePage = order({
  role: 'look',
  meaning: 'Shows which messages that were set aside have been published again.',
  query: { claimId: 'claim whose journal contained the messages' },
  answers: z.object({ isServing: z.boolean(), through: place.nullable(), missed: listOf(place) }),
  act: ({ pair, notes }, _, { query }) => {
    const { through, missed } = keptIn(notes, query.get('claimId') ?? '');
    return { isServing: serves(pair.state), through, missed };
  },
});

const bytes = z.base64().transform((text): Uint8Array => Buffer.from(text, 'base64'));
const whole = z.int().nonnegative();
const message = z.strictObject({
  // Identifies the message, together with the claim: the ID of its operation in that journal.
  place: z.strictObject({ seq: whole, index: whole }),
  topic: z.string(),
  payload: bytes,
  qos: z.union([z.literal(0), z.literal(1), z.literal(2)]),
  isRetained: z.boolean(),
  // As in a PUBLISH of MQTT 5, without their length.
  properties: bytes,
  // Pair time in milliseconds since 1970; null: never.
  expiresAt: whole.nullable(),
});

/**
 * Messages must be in the order of their places. None may be skipped, because the progress counts everything up to the
 * last place as published.
 */
const takes = z.strictObject({
  claimId: z.string().min(1).max(100),
  // Only the last messages of a claim have this.
  endedBy: z.string().nullable(),
  messages: z.array(message),
});
const answers = report({ published: z.number(), refused: z.number() });

/** Allows for payloads in base64 and for the text around them. */
const bodyOfMessage = (packetBytes: number): number => 2 * packetBytes + 1024 * 1024;

export const salvageOrder = order({
  role: 'decide',
  meaning: 'Publishes messages that were set aside.',
  takes,
  wanted: 'messages to publish',
  bodyBytesMax: ({ profile }) => bodyOfMessage(profile.mqtt.packetSizeMax),
  answers,
  needsActive: () => true,
  act: (server, asked, { who }) =>
    server.changes.inTurn('salvage', async () => {
      const done = await published(server, asked);
      if (done.kind === 'done' && asked.endedBy !== null) tellEnd(server, asked.claimId, who.name);
      return done;
    }),
});

async function published(
  server: ServerParts,
  { claimId, messages }: z.infer<typeof takes>,
): Promise<z.infer<typeof answers>> {
  const { replication, notes } = server;
  const odd = messages.find(({ topic }) => !isTopic(topic));
  if (odd !== undefined)
    return refused('LS_SALVAGE_TOPIC', salvageFaults.LS_SALVAGE_TOPIC(JSON.stringify(odd.topic)));
  if (replication.pipeline.lacksRoom()) return refused('LS_SALVAGE_ROOM', salvageFaults.LS_SALVAGE_ROOM());
  const kept = keptIn(notes, claimId);
  const wanted = messages.filter((one) => isWanted(one.place, kept));
  const now: Kept = {
    through: wanted.reduce((last, one) => laterOf(last, one.place), kept.through),
    missed: kept.missed.filter((missed) => !wanted.some((one) => isSame(one.place, missed))),
    published: kept.published + wanted.length,
  };
  const note = (what: Kept): Op => notes.operation(noteOf(claimId), JSON.stringify(what), null);
  const outcomes = wanted.length === 0 ? [] : await committed(server, [note(now), ...wanted.map(opOf)]);
  if (outcomes === 'unconfirmed') return unconfirmed();
  // The first outcome belongs to the progress.
  const lost = wanted.filter((_, n) => outcomes[n + 1]?.type === 'refused').map((one) => one.place);
  if (lost.length > 0) {
    const missed = [...now.missed, ...lost].slice(-MISSED_MAX);
    const corrected = note({ ...now, missed, published: now.published - lost.length });
    if ((await committed(server, [corrected])) === 'unconfirmed') return unconfirmed();
  }
  return { kind: 'done', published: wanted.length - lost.length, refused: lost.length };
}

function tellEnd(server: ServerParts, claimId: string, by: string): void {
  const count = keptIn(server.notes, claimId).published;
  const why = `${count} messages that were set aside have been published`;
  record(server, { order: 'salvage', why: `claim ${claimId}` }, by, { kind: 'done', why });
  server.log.say({ level: 'info', text: `Salvage by ${by} is complete: ${why}` });
}

const committed = (
  { replication, clock }: ServerParts,
  ops: readonly Op[],
): Promise<readonly Outcome[] | 'unconfirmed'> =>
  inTime(clock, new Promise((done) => replication.pipeline.proposeTogether(ops, done)));

const noteOf = (claimId: string): string => `salvage/${claimId}`;

function keptIn(notes: Pick<SharedNotes, 'read'>, claimId: string): Kept {
  const text = notes.read(noteOf(claimId));
  // `published` has written this.
  return text === null ? NOTHING : (JSON.parse(text) as Kept);
}

const isSame = (a: Place, b: Place): boolean => a.seq === b.seq && a.index === b.index;
const isLater = (a: Place, b: Place): boolean => a.seq > b.seq || (a.seq === b.seq && a.index > b.index);
const laterOf = (a: Place | null, b: Place): Place => (a === null || isLater(b, a) ? b : a);

const isWanted = (one: Place, { through, missed }: Kept): boolean =>
  through === null || isLater(one, through) || missed.some((each) => isSame(each, one));

/** Returns true if a client could publish to the topic. Topics below `$SYS` belong to the broker. */
const isTopic = (topic: string): boolean =>
  topic !== '' &&
  !/^\$SYS(\/|$)/.test(topic) &&
  !/[+#\u0000]/.test(topic) &&
  Buffer.byteLength(topic) <= TOPIC_BYTES_MAX;

const opOf = ({ topic, payload, qos, isRetained, properties, expiresAt }: z.infer<typeof message>): Op => ({
  type: 'publish',
  address: topic,
  payload,
  qos,
  isRetained,
  properties,
  expiresAt,
  from: null,
});

const unconfirmed = (): Refusal => ({
  kind: 'failed',
  code: 'LS_SALVAGE_UNCONFIRMED',
  why: salvageFaults.LS_SALVAGE_UNCONFIRMED(),
});
