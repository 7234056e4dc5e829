/**
 * Publishes messages that a server had set aside, each once. The pair's metadata records the progress. It shares a
 * journal entry with the messages, so it is correct after any interruption and on either server.
 */
import * as z from 'zod';
import { isRoutedAddress, sourceQueueOf, pluralText } from '../../base/index.ts';
import { listOf, opIdSchema, resultSchema, type ApiRefusal } from '../../admin/index.ts';
import {
  DEAD_LETTER_SETTINGS,
  DELAYED_QUEUE_NAME,
  queueAddress,
  type Op,
  type OpOutcome,
  type OpId,
} from '../../core/broker/index.ts';
import { serves } from '../../core/pair/index.ts';
import type { ReplicatedMetadata } from '../../runtime/metadata/index.ts';
import { dropAccountOf, withCurrentId } from '../../runtime/queues/index.ts';
import { withCommitTimeout } from '../commit-timeout.ts';
import { salvageErrors } from '../errors.ts';
import type { ServerContext } from '../context.ts';
import { doneResult, endpoint, recordCommand, refusedResult } from './admin-endpoint.ts';
import { requireCurrent } from './require-current.ts';

/** Maximum number of refused messages in the stored progress, which must stay short. */
const MISSED_MAX = 2_000;
const TOPIC_BYTES_MAX = 65_535;
const QUEUE_PREFIX = queueAddress('');
/** Where delayed messages for topics wait. */
const DELAYED_ADDRESS = queueAddress(DELAYED_QUEUE_NAME);

type SalvageProgress = Readonly<{ through: OpId | null; missed: readonly OpId[]; published: number }>;
const NOTHING: SalvageProgress = { through: null, missed: [], published: 0 };

export const salvageProgressEndpoint = endpoint({
  role: 'look',
  meaning: 'Shows which messages that were set aside have been published again.',
  query: { claimId: 'claim whose journal contained the messages' },
  responseSchema: z.object({
    isServing: z.boolean(),
    through: opIdSchema.nullable(),
    missed: listOf(opIdSchema),
    pairTime: z.number().optional().describe('The time with which `expiresAt` is compared.'),
    pairId: z.string().optional().describe('The identity of this pair.'),
    takesDuplicateIds: z.boolean().optional().describe('Absent in releases that refuse `duplicateId`.'),
    takesQueues: z.boolean().optional().describe('Absent in releases that refuse `queue`.'),
  }),
  handle: ({ pair, metadata, connections, replication }, _, { query }) => {
    const { through, missed } = readProgress(metadata, query.get('claimId') ?? '');
    return {
      isServing: serves(pair.state),
      through,
      missed,
      pairTime: connections.knownPairTime() ?? undefined,
      pairId: replication.replica.store.identity.pairId ?? undefined,
      takesDuplicateIds: true,
      takesQueues: true,
    };
  },
});

const bytes = z.base64().transform((text): Uint8Array => Buffer.from(text, 'base64'));
const integer = z.int().nonnegative();
const message = z.strictObject({
  // Identifies the message, together with the claim: the ID of its operation in that journal.
  place: z.strictObject({ seq: integer, index: integer }),
  topic: z.string(),
  // Only this queue gets the message.
  queue: z.string().min(1).max(TOPIC_BYTES_MAX).optional(),
  payload: bytes,
  qos: z.union([z.literal(0), z.literal(1), z.literal(2)]),
  isRetained: z.boolean(),
  // As in a PUBLISH of MQTT 5, without their length.
  properties: bytes,
  // Pair time in milliseconds since 1970; null: never.
  expiresAt: integer.nullable(),
  // Only for an AMQP message, whose payload has AMQP's encoding.
  header: z
    .strictObject({
      format: z.literal('amqp'),
      isDurable: z.boolean(),
      priority: integer.max(0xff),
      deliverAt: integer.nullable(),
      groupId: z.string().nullable(),
    })
    .optional(),
  // Its client may have repeated the message at this server.
  duplicateId: z
    .strictObject({
      kind: z.enum(['resend', 'explicit']),
      text: z.string().max(1_000),
      container: z.string().refine((name) => Buffer.byteLength(name) <= 0xffff),
      connection: integer,
    })
    .optional(),
});

/**
 * Messages must be in the order of their places. None may be skipped, because the progress counts everything up to the
 * last place as published.
 */
const requestSchema = z.strictObject({
  claimId: z.string().min(1).max(100),
  // Only the last messages of a claim have this.
  endedBy: z.string().nullable(),
  messages: z.array(message),
});
const responseSchema = resultSchema({
  published: z.number(),
  refused: z.number(),
  duplicates: z
    .number()
    .optional()
    .describe('Messages that the pair already had; absent if there were none.'),
  unrouted: z
    .number()
    .optional()
    .describe(
      'Messages for an exchange that have reached no queue. Like refused ones, they can be sent again.',
    ),
});

/** Allows for payloads in base64 and for the text around them. */
const bodyOfMessage = (packetBytes: number): number => 2 * packetBytes + 1024 * 1024;

export const salvageEndpoint = endpoint({
  role: 'decide',
  meaning: 'Publishes messages that were set aside.',
  requestSchema,
  expectedBody: 'messages to publish',
  bodyBytesMax: ({ profile }) =>
    bodyOfMessage(Math.max(profile.mqtt.packetSizeMax, profile.amqp.messageSizeMax)),
  responseSchema,
  needsActive: () => true,
  handle: (server, body, { principal }) =>
    server.changes.serialised('salvage', async () => {
      const done = await published(server, body);
      if (done.kind === 'done' && body.endedBy !== null)
        reportCompletion(server, body.claimId, principal.name);
      return done;
    }),
});

export const salvageDecisionEndpoint = endpoint({
  role: 'decide',
  meaning: 'Ends the report of missing messages in the status. The messages stay where they were set aside.',
  requestSchema: z.strictObject({
    id: z.string().min(1).max(100).describe('From `salvage` in the status.'),
    decision: z.enum(['sent', 'dismissed']),
  }),
  responseSchema: resultSchema({}),
  needsActive: () => true,
  event: ({ id, decision }) => ({ order: 'salvage', why: `${id} was ${decision}` }),
  handle: async ({ salvage }, { id }) => {
    const refusal = await salvage.decide(id);
    return refusal === 'unknown'
      ? refusedResult('LS_SALVAGE_UNKNOWN', salvageErrors.LS_SALVAGE_UNKNOWN(JSON.stringify(id)))
      : (refusal ?? doneResult({}));
  },
});

async function published(
  server: ServerContext,
  { claimId, messages }: z.infer<typeof requestSchema>,
): Promise<z.infer<typeof responseSchema>> {
  const { replication, metadata } = server;
  const invalid = messages.find(
    ({ topic }) => !isTopic(topic) && !isRouted(topic) && topic !== DELAYED_ADDRESS,
  );
  if (invalid !== undefined)
    return refusedResult('LS_SALVAGE_TOPIC', salvageErrors.LS_SALVAGE_TOPIC(JSON.stringify(invalid.topic)));
  const tooNew =
    messages.some(({ topic }) => isRouted(topic)) && requireCurrent(server, 'messages for exchanges');
  if (tooNew) return tooNew;
  if (replication.pipeline.isDiskFull())
    return refusedResult('LS_SALVAGE_ROOM', salvageErrors.LS_SALVAGE_ROOM());
  const progress = readProgress(metadata, claimId);
  const wanted = messages.filter((one) => isWanted(one.place, progress));
  // The request may have waited for another one, and only the active server may create queues.
  if (!server.pair.takesClients) return unconfirmed();
  for (const one of wanted) {
    const refusal = ensureQueue(server, one);
    if (refusal !== null) return refusal;
  }
  const now: SalvageProgress = {
    through: wanted.reduce((last, one) => laterOf(last, one.place), progress.through),
    missed: progress.missed.filter((missed) => !wanted.some((one) => isSame(one.place, missed))),
    published: progress.published + wanted.length,
  };
  const progressOp = (what: SalvageProgress): Op =>
    metadata.operation(metadataKey(claimId), JSON.stringify(what), null);
  const ops = wanted.map((one) => opOf(one, server));
  const outcomes = ops.length === 0 ? [] : await commit(server, [...ops, progressOp(now)]);
  if (outcomes === 'unconfirmed') return unconfirmed();
  const refused = wanted.filter((_, n) => isRefusal(outcomes[n]));
  const unrouted = wanted.filter(({ topic }, n) => isRoutedAddress(topic) && isUnmatched(outcomes[n]));
  const lost = [...refused, ...unrouted].map((one) => one.place);
  const duplicates = outcomes.filter((one) => one.type === 'accepted' && one.duplicates > 0).length;
  const skipped = lost.length + duplicates;
  for (const [n, { topic }] of wanted.entries()) {
    const outcome = outcomes[n];
    const account = outcome?.type === 'published' && !outcome.isMatched ? dropAccountAt(server, topic) : null;
    if (account !== null) server.broker.drops.count(account, 'deleted', 1);
  }
  if (skipped > 0) {
    const missed = [...now.missed, ...lost].slice(-MISSED_MAX);
    const corrected = progressOp({ ...now, missed, published: now.published - skipped });
    if ((await commit(server, [corrected])) === 'unconfirmed') return unconfirmed();
  }
  return {
    kind: 'done',
    published: wanted.length - skipped,
    refused: refused.length,
    ...(unrouted.length > 0 && { unrouted: unrouted.length }),
    ...(duplicates > 0 && { duplicates }),
  };
}

const isUnmatched = (outcome?: OpOutcome): boolean =>
  outcome?.type === 'published'
    ? !outcome.isMatched
    : outcome?.type === 'accepted' && outcome.unrouted !== undefined;

const isRefusal = (outcome?: OpOutcome): boolean =>
  outcome?.type === 'refused' || outcome?.type === 'rejected' || outcome?.type === 'absent';

/**
 * Creates the message's queue, because the entry that created it may have been set aside too. A temporary queue can't
 * return.
 */
function ensureQueue(
  server: ServerContext,
  { topic, header, queue }: z.infer<typeof message>,
): ApiRefusal | null {
  if (topic === DELAYED_ADDRESS) {
    server.destinations.sends.ensureDelayedQueue();
    return null;
  }
  if (queue !== undefined) return ensureTarget(server, queue);
  if (!topic.startsWith(QUEUE_PREFIX) || dropAccountAt(server, topic) !== null) return null;
  const name = topic.slice(QUEUE_PREFIX.length);
  const { broker, destinations } = server;
  const hasPlace =
    (header === undefined && broker.hasRecipients(topic)) || destinations.ensureQueue(name) === null;
  return hasPlace ? null : noQueue(name);
}

/** The same for a message that only one queue gets, which may be a subscription or dead letters. */
function ensureTarget({ broker, destinations, replication }: ServerContext, name: string): ApiRefusal | null {
  if (broker.queues.get(name) !== null) return null;
  const owner = sourceQueueOf(name);
  const hasOwner = broker.queues.get(owner) !== null || destinations.ensureQueue(owner) === null;
  if (!hasOwner) return noQueue(owner);
  if (owner !== name)
    replication.pipeline.propose({ type: 'declareQueue', name, settings: DEAD_LETTER_SETTINGS }, null);
  return null;
}

const noQueue = (name: string): ApiRefusal =>
  refusedResult('LS_SALVAGE_QUEUE', salvageErrors.LS_SALVAGE_QUEUE(JSON.stringify(name)));

const dropAccountAt = ({ broker }: ServerContext, topic: string): string | null =>
  topic.startsWith(QUEUE_PREFIX) ? dropAccountOf(topic.slice(QUEUE_PREFIX.length), broker.queues) : null;

function reportCompletion(server: ServerContext, claimId: string, by: string): void {
  const count = readProgress(server.metadata, claimId).published;
  const why = `${pluralText(count, 'message that was set aside has', 'messages that were set aside have')} been published`;
  recordCommand(server, { order: 'salvage', why: `claim ${claimId}` }, by, { kind: 'done', why });
  server.log.write({ level: 'info', text: `Salvage by ${by} is complete: ${why}` });
}

const commit = (server: ServerContext, ops: readonly Op[]): Promise<readonly OpOutcome[] | 'unconfirmed'> =>
  withCommitTimeout(server, new Promise((done) => server.replication.pipeline.proposeTogether(ops, done)));

const metadataKey = (claimId: string): string => `salvage/${claimId}`;

function readProgress(metadata: Pick<ReplicatedMetadata, 'read'>, claimId: string): SalvageProgress {
  const text = metadata.read(metadataKey(claimId));
  // `published` has written this.
  return text === null ? NOTHING : (JSON.parse(text) as SalvageProgress);
}

const isSame = (a: OpId, b: OpId): boolean => a.seq === b.seq && a.index === b.index;
const isLater = (a: OpId, b: OpId): boolean => a.seq > b.seq || (a.seq === b.seq && a.index > b.index);
const laterOf = (a: OpId | null, b: OpId): OpId => (a === null || isLater(b, a) ? b : a);

const isWanted = (one: OpId, { through, missed }: SalvageProgress): boolean =>
  through === null || isLater(one, through) || missed.some((each) => isSame(each, one));

/** Returns true if a client could publish to the topic. Topics below `$SYS` belong to the broker. */
const isTopic = (topic: string): boolean =>
  topic !== '' &&
  !/^\$SYS(\/|$)/.test(topic) &&
  !/[+#\u0000]/.test(topic) &&
  Buffer.byteLength(topic) <= TOPIC_BYTES_MAX;

const isRouted = (topic: string): boolean =>
  isRoutedAddress(topic) &&
  /^[^#]+#[^#]+#\P{Cc}*$/u.test(topic) &&
  Buffer.byteLength(topic) <= TOPIC_BYTES_MAX;

function opOf(one: z.infer<typeof message>, server: ServerContext): Op {
  const { broker, connections } = server;
  const { topic: address, payload, qos, properties, expiresAt, header } = one;
  const isForExchange = isRoutedAddress(address);
  const isRetained = one.isRetained && header === undefined && !isForExchange;
  // The `messageTtl` of a queue counts from the arrival.
  const isTimed = isForExchange || one.queue !== undefined || broker.isRoutedToQueue(address);
  const arrivedAt = isTimed ? connections.now() : undefined;
  const content = { address, payload, qos, isRetained, properties, expiresAt, arrivedAt, header };
  // A temporary queue that has ended would refuse a submission each time.
  const hasEnded = dropAccountAt(server, address) !== null && !broker.hasRecipients(address);
  if (one.duplicateId !== undefined && !hasEnded) {
    const { kind, text, container, connection } = one.duplicateId;
    // With a smaller window, these IDs would push out those of the client's repeats.
    const sender = { container, connection, window: 0xffff_ffff };
    return {
      type: 'submit',
      sender,
      at: connections.now(),
      ...withCurrentId(broker, { content, duplicateId: { kind, text } }),
    };
  }
  return one.queue === undefined
    ? { type: 'publish', from: null, ...content }
    : { type: 'send', name: one.queue, ...content };
}

const unconfirmed = (): ApiRefusal => ({
  kind: 'failed',
  code: 'LS_SALVAGE_UNCONFIRMED',
  why: salvageErrors.LS_SALVAGE_UNCONFIRMED(),
});
