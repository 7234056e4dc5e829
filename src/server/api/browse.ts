/** Browses the messages of a queue, a forward or a client's session, without consuming them. */
import * as z from 'zod';
import {
  CLIENT_BYTES_MAX,
  listOf,
  resultSchema,
  timestamp,
  type ApiRefusal,
  type QueueUse,
} from '../../admin/index.ts';
import { sourceQueueOf, turnsOf, type SlicedWork } from '../../base/index.ts';
import {
  deadLetterQueueOf,
  fromDeadLetter,
  trustedOriginOf,
  isInternalAddress,
  readMessage,
  type MessageContent,
  type MessageQueue,
  type QueuedMessage,
} from '../../core/broker/index.ts';
import { toMqtt } from '../../core/translation/index.ts';
import { backlogOf, deadLetterOwnerOf, forwardQueueName } from '../../features/forwards/runtime/index.ts';
import { MessageMatcher, type MessageConditions } from '../../runtime/queues/index.ts';
import type { ServerContext } from '../context.ts';
import { forwardApiErrors, queueApiErrors } from '../errors.ts';
import { messageSchema } from '../../reports/index.ts';
import { doneResult, endpoint, refusedResult, type AuditEntry } from './admin-endpoint.ts';
import { conditionsIn, conditionsShape, withTerms, hasConditions } from './message-conditions.ts';
import { LISTED_BYTES_MAX, messageViewOf } from './message-view.ts';

const [COUNT_USUAL, COUNT_MAX] = [20, 500] as const;
/** A page ends with the message with which it has read this many bytes. */
const PAGE_BYTES = 1024 * 1024;
/** A page also ends after this time. */
const SEARCH_MS = 5_000;
/** Maximum number of bytes in one answer with a part of a payload. */
const PART_BYTES = 2 * 1024 * 1024;

const whereShape = {
  source: z
    .enum(['queue', 'deadLetters', 'forward', 'forwardDeadLetters', 'session'])
    .describe('forwardDeadLetters: the messages of a forward that were set aside.'),
  name: z.string().describe('The name of the queue or forward, or the client ID.'),
};
type Where = z.infer<z.ZodObject<typeof whereShape>>;

export const browsedMessageSchema = messageSchema.extend({
  number: z.number().describe('Identifies the message in its queue. Later messages have higher numbers.'),
  deadLetter: z
    .object({ at: timestamp, why: z.string(), queue: z.string().optional() })
    .optional()
    .describe('When and why it became a dead letter. In a shared dead-letter queue, also where.'),
});
type BrowsedMessage = z.infer<typeof browsedMessageSchema>;

function uses({ source, name }: Where): QueueUse[] | null {
  if (source === 'deadLetters') return [['read', deadLetterQueueOf(name)]];
  // The messages that a forward has set aside are in no family.
  return source === 'queue' && !name.startsWith(deadLetterQueueOf(forwardQueueName('')))
    ? [['read', name]]
    : null;
}

export const browseEndpoint = endpoint({
  role: 'decide',
  uses,
  meaning: `Returns a page of queued messages, oldest first, with the first ${LISTED_BYTES_MAX} bytes of each payload. The messages stay queued.`,
  requestSchema: z.strictObject({
    ...whereShape,
    ...conditionsShape,
    from: z.int().min(0).optional().describe('The lowest message number; default: the oldest message.'),
    count: z
      .int()
      .min(1)
      .max(COUNT_MAX)
      .optional()
      .describe(
        `Up to ${COUNT_MAX}; default: ${COUNT_USUAL}. A page of large messages has fewer. With conditions, a page may be empty although more follow.`,
      ),
  }),
  expectedBody: `source and name, and optionally conditions, from and count (up to ${COUNT_MAX})`,
  bodyBytesMax: () => CLIENT_BYTES_MAX,
  responseSchema: resultSchema({
    messages: listOf(browsedMessageSchema),
    next: z.number().nullable().describe('`from` for the next page; null if there are no more messages.'),
    total: z.number().describe('Number of messages in the queue, regardless of the conditions.'),
  }),
  needsActive: () => true,
  event: ({ source, name, from, count: _, ...conditions }) =>
    withTerms(auditEntry({ source, name }, from === undefined ? '' : ` from ${from}`), conditions),
  handle: (server, body) => {
    const conditions = conditionsIn(body);
    if ('kind' in conditions) return conditions;
    return turnsOf(server.clock).run(readPage(server, body, conditions));
  },
});

function* readPage(
  server: ServerContext,
  {
    from = 0,
    count = COUNT_USUAL,
    ...where
  }: Where & Readonly<{ from?: number | undefined; count?: number | undefined }>,
  conditions: MessageConditions,
): SlicedWork<
  ApiRefusal | Readonly<{ kind: 'done'; messages: BrowsedMessage[]; next: number | null; total: number }>
> {
  const {
    broker: { headers },
    clock,
  } = server;
  const messages: BrowsedMessage[] = [];
  let matcher: MessageMatcher | undefined;
  const isSearch = hasConditions(conditions);
  const end = clock.now() + SEARCH_MS;
  for (let [next, bytes] = [from, 0]; ;) {
    // The queue may have ended since the last turn.
    const found = find(server, where);
    if ('kind' in found) return found;
    const queued = found.queue?.from(next) ?? null;
    if (queued === null || messages.length === count || bytes >= PAGE_BYTES || clock.now() >= end)
      return doneResult({ messages, next: queued?.number ?? null, total: found.queue?.length ?? 0 });
    if (readMessage(queued) === null) {
      next = queued.number + 1;
      continue;
    }
    matcher ??= new MessageMatcher(headers, { ...conditions, isOwn: found.isOwn }, found.hasDeadLetters);
    const steps = matcher.stepsFor(queued);
    if (isVisible(queued) && matcher.matches(queued)) {
      messages.push(browsedViewOf(queued, found.hasDeadLetters, headers.toWall));
      bytes += queued.message.bytes + queued.message.address.length;
    }
    next = queued.number + 1;
    // Without conditions, the size of a page limits the work.
    if (isSearch || found.isOwn !== undefined || !isVisible(queued)) yield steps;
  }
}

export const payloadEndpoint = endpoint({
  role: 'decide',
  uses,
  meaning:
    'Returns the whole payload of a queued message, in parts of up to 2 MiB. The message stays queued.',
  requestSchema: z.strictObject({
    ...whereShape,
    number: z.int().min(0).describe('As in `POST /browse`.'),
    offset: z.int().min(0).optional().describe('The first byte; default: 0.'),
  }),
  expectedBody: 'source, name and number, and optionally offset',
  bodyBytesMax: () => CLIENT_BYTES_MAX,
  responseSchema: resultSchema({
    payload: z.string().describe('This part, in base64.'),
    next: z.number().nullable().describe('`offset` for the next part; null if this is the last one.'),
  }),
  needsActive: () => true,
  event: (body) => auditEntry(body, `, the payload of ${body.number}`),
  handle: (server, { number, offset = 0, ...where }) => {
    const found = find(server, where);
    if ('kind' in found) return found;
    const queued = found.queue?.get(number) ?? null;
    const isOfOther = queued !== null && found.isOwn?.(queued.message) === false;
    if (queued === null || !isVisible(queued) || isOfOther)
      return refusedResult('LS_QUEUE_NO_MESSAGE', queueApiErrors.LS_QUEUE_NO_MESSAGE(number));
    const { payload } = toMqtt(queued.message);
    const end = offset + PART_BYTES;
    return doneResult({
      payload: Buffer.from(payload.subarray(offset, end)).toString('base64'),
      next: end < payload.length ? end : null,
    });
  },
});

/** A session that has subscribed to `$SYS` can have internal messages. */
const isVisible = ({ message }: QueuedMessage): boolean => !isInternalAddress(message.address);

/** A client ID can have 64 KiB. */
const quoted = (name: string): string => JSON.stringify(name.slice(0, 400));

const SOURCE_TEXTS = {
  queue: 'queue',
  deadLetters: 'dead letters of queue',
  forward: 'forward',
  forwardDeadLetters: 'set-aside messages of forward',
  session: 'session',
} as const;

const auditEntry = ({ source, name }: Where, part: string): AuditEntry => ({
  order: 'browse',
  why: `${SOURCE_TEXTS[source]} ${quoted(name)}${part}`,
});

/** `queue`: null for the dead letters of a queue that never had any. `isOwn`: see `MessagePlace`. */
type Found = Readonly<{
  queue: MessageQueue | null;
  hasDeadLetters: boolean;
  isOwn?: ((content: MessageContent) => boolean) | undefined;
}>;

function locate({ queues }: ServerContext['broker'], typed: string): Found {
  const { name, isOwn } = queues.deadLetterQueues.locate(typed);
  return {
    queue: queues.get(name)?.queue ?? null,
    hasDeadLetters: queues.deadLetterQueues.has(name),
    isOwn,
  };
}

function find({ broker, connections, profile }: ServerContext, { source, name }: Where): Found | ApiRefusal {
  if (source === 'session') {
    const session = broker.sessionOf(name) ?? connections.connectionOf(name)?.session ?? null;
    return session === null
      ? refusedResult('LS_CLIENT_NO_SESSION', queueApiErrors.LS_CLIENT_NO_SESSION(quoted(name)))
      : { queue: session.queue, hasDeadLetters: false };
  }
  const isForward = source === 'forward' || source === 'forwardDeadLetters';
  const owner = broker.queues.get(isForward ? forwardQueueName(name) : name);
  if (
    source === 'queue' &&
    owner === null &&
    broker.queues.get(sourceQueueOf(name))?.settings.readers === 'clients'
  )
    return locate(broker, name);
  if (owner?.settings.readers !== (isForward ? 'server' : 'clients'))
    return isForward
      ? refusedResult(
          'LS_FORWARD_ORDER',
          forwardApiErrors.LS_FORWARD_ORDER(
            `there is no forward ${quoted(name)} with a queue; \`lockstep forward list\` shows all forwards`,
          ),
        )
      : refusedResult('LS_QUEUE_UNKNOWN', queueApiErrors.LS_QUEUE_UNKNOWN(name));
  if (source === 'forward')
    return { queue: backlogOf(broker, profile.forwards, name)?.queue ?? null, hasDeadLetters: false };
  if (source === 'queue') return locate(broker, name);
  return locate(
    broker,
    deadLetterQueueOf(isForward ? deadLetterOwnerOf(broker, profile.forwards, name) : name),
  );
}

export function browsedViewOf(
  { number, message }: QueuedMessage,
  isDeadLetter: boolean,
  toWall: (at: number) => number,
): BrowsedMessage {
  const { content, letter } = isDeadLetter
    ? fromDeadLetter(message.content)
    : { content: message.content, letter: null };
  if (letter === null) return { number, ...messageViewOf(content, LISTED_BYTES_MAX, toWall) };
  // Dead letters don't expire.
  const view = messageViewOf({ ...content, expiresAt: null }, LISTED_BYTES_MAX, toWall);
  const queue = trustedOriginOf(message);
  return {
    number,
    ...view,
    deadLetter: { at: toWall(letter.at), why: letter.why, ...(queue !== null && { queue }) },
  };
}
