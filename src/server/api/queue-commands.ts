/**
 * Runs the commands for the queues that clients share: creates, changes, pauses, purges and deletes them, and returns or
 * deletes their dead letters.
 */
import { requireMemory } from './require-memory.ts';
import { isDeepStrictEqual } from 'node:util';
import type { ApiRefusal, QueueUse } from '../../admin/index.ts';
import {
  argumentOf,
  BACKOFF_KEYS,
  FORMAT_8_KEYS,
  LIMITS,
  required,
  shellQuote,
  topicStyleIn,
} from '../../base/index.ts';
import {
  deadLetterQueueOf,
  isSameQueue,
  type DeclaredQueue,
  type DeclaredQueueView,
} from '../../core/broker/index.ts';
import { parseQueue } from '../../profile/index.ts';
import {
  forgetDuplicateIds,
  queuesFrom,
  pauseWarning,
  type MessageTally,
} from '../../runtime/queues/index.ts';
import { namesDeadLetterQueue } from '../../runtime/queues/options.ts';
import { hasArchive } from '../adapters.ts';
import { commit, commitExclusive, unconfirmedResult } from '../commit-timeout.ts';
import type { ServerContext } from '../context.ts';
import { queueApiErrors } from '../errors.ts';
import { previewQueue } from '../preview/index.ts';
import {
  doneResult,
  endpoint,
  refusedResult,
  refuseUnlessActive,
  type AuditEntry,
} from './admin-endpoint.ts';
import { changeDeadLetters, repeatWarnings } from './dead-letter-commands.ts';
import { managedQueueNames, sharedQueue } from './declared-queues.ts';
import { runMessageCommand, TASK_QUERY, type CommandWork } from './message-command.ts';
import {
  numbersText,
  queueCommandSchema,
  queueResultSchema,
  type QueueCommand,
  type QueueResult,
} from './queue-command-schema.ts';
import { requireCurrent } from './require-current.ts';
import { refuseIfPrepared } from './transactions.ts';

type Definition = Extract<QueueCommand, { type: 'create' | 'set' }>;
type Pause = Extract<QueueCommand, { type: 'pause' | 'resume' }>;
type Removal = Exclude<QueueCommand, Definition | Pause>;
type Purge = Extract<QueueCommand, { type: 'purge' }>;

export const queueCommandEndpoint = endpoint({
  role: 'decide',
  uses,
  meaning:
    'Creates a queue (`create`), changes it (`set`), stops and continues its delivery (`pause`, `resume`), deletes its messages (`purge`), or deletes it with its dead letters (`delete`). Sends dead letters back to their queue (`return`). `set` and `delete` refuse a queue of the profile. A grant allows only `purge` and `return`.',
  query: TASK_QUERY,
  requestSchema: queueCommandSchema,
  expectedBody: 'a command for queues',
  responseSchema: queueResultSchema,
  needsActive: () => true,
  event: (body) => (isRemoval(body) || body.dryRun === true ? null : auditEntry(body)),
  handle: async (server, body, context) => {
    // New queues wait for each other, because their number is limited. The server may stop being active meanwhile.
    const inOrder = (command: () => Promise<QueueResult>): Promise<QueueResult> =>
      server.changes.serialised(
        `queue ${body.type === 'create' ? '' : body.name}`,
        async () => (await refuseUnlessActive(server)) ?? command(),
      );
    if (body.type === 'return' && body.dryRun === true)
      return doneResult({
        messages: 0,
        isFull: false,
        warnings: await repeatWarnings(server, { queue: body.name, numbers: body.numbers }),
      });
    return isRemoval(body)
      ? runMessageCommand(server, context, {
          entry: auditEntry(body),
          uses: uses(body),
          begin: (tally): CommandWork<QueueResult> | ApiRefusal => {
            if (
              body.type === 'purge' &&
              body.deadLetters === true &&
              hasSharedDeadLetters(server, body.name)
            ) {
              const work = changeDeadLetters(server, 'discard', { queue: body.name }, tally);
              return 'kind' in work ? work : withUndo(server, deadLetterQueueOf(body.name), tally, work);
            }
            if (body.type !== 'return' && body.type !== 'discard') {
              const work = { next: () => inOrder(() => removeAll(server, body, tally)) };
              const purged = body.type === 'purge' ? purgedQueueOf(server, body) : null;
              return purged === null ? work : withUndo(server, purged, tally, work);
            }
            if (sharedQueue(server, body.name) === null) return unknown(body.name);
            return changeDeadLetters(
              server,
              body.type,
              { queue: body.name, numbers: body.numbers },
              tally,
              context.principal,
            );
          },
        })
      : inOrder(() => configure(server, body));
  },
});

/** True if its next dead letters are among those of other queues, so that a purge must choose them. */
const hasSharedDeadLetters = (server: ServerContext, name: string): boolean =>
  sharedQueue(server, name) !== null &&
  server.broker.queues.deadLetterQueues.locate(deadLetterQueueOf(name)).isOwn !== undefined;

/** With an archive, it adds the command that puts the messages back to the result. */
const withUndo = (
  { profile }: ServerContext,
  queue: string,
  tally: MessageTally,
  work: CommandWork<QueueResult>,
): CommandWork<QueueResult> => ({
  ...work,
  next: async () => {
    const result = await work.next();
    const { entries } = tally;
    if (result?.kind !== 'done' || entries === null || !hasArchive(profile)) return result;
    const name = `${queue.startsWith('-') ? '-- ' : ''}${shellQuote(queue)}`;
    return { ...result, undo: `lockstep archive replay --purged-at ${entries} ${name}` };
  },
});

const purgedQueueOf = ({ broker }: ServerContext, { name, deadLetters }: Purge): string | null =>
  deadLetters === true ? broker.queues.deadLetterQueues.ownOf(name) : name;

const isRemoval = (body: QueueCommand): body is Removal =>
  !['create', 'set', 'pause', 'resume'].includes(body.type);

function uses(body: QueueCommand): QueueUse[] | null {
  const queue: QueueUse = ['manage', body.name];
  const letters: QueueUse = ['manage', deadLetterQueueOf(body.name)];
  if (body.type === 'return') return [letters, queue];
  if (body.type === 'discard') return [letters];
  if (body.type !== 'purge') return null;
  return [body.deadLetters === true ? letters : queue];
}

const auditEntry = (body: QueueCommand): AuditEntry => ({
  order: 'queue',
  why: `${body.type} ${body.name}${detailText(body)}`,
});

function detailText(body: QueueCommand): string {
  if ('numbers' in body) return numbersText(body.numbers);
  if (body.type === 'purge') return body.deadLetters === true ? ', its dead letters' : '';
  if (body.type !== 'create' && body.type !== 'set') return '';
  const { settings = {}, reset = [] } = body;
  const given = Object.keys(settings).length > 0 ? ` ${JSON.stringify(settings)}` : '';
  return reset.length > 0 ? `${given}, reset ${[...new Set(reset)].join(' ')}` : given;
}

async function configure(server: ServerContext, body: Definition | Pause): Promise<QueueResult> {
  const found = sharedQueue(server, body.name);
  switch (body.type) {
    case 'create':
    case 'set':
      return define(server, body);
    case 'pause':
    case 'resume':
      return found === null ? unknown(body.name) : pause(server, found, body);
  }
}

async function removeAll(
  server: ServerContext,
  body: Exclude<Removal, { type: 'return' | 'discard' }>,
  tally: MessageTally,
): Promise<QueueResult> {
  if (body.type !== 'purge' && isInProfile(server, body.name)) return inProfile(body.name, 'delete');
  const found = sharedQueue(server, body.name);
  if (found === null) return unknown(body.name);
  const isOfLetters = body.type === 'purge' && body.deadLetters === true;
  const own = server.broker.queues.deadLetterQueues.ownOf(body.name);
  const letters = own === null ? null : server.broker.queues.get(own);
  const prepared = refuseIfPrepared(
    server.broker,
    body.type !== 'purge' ? [found, letters] : [isOfLetters ? letters : found],
  );
  if (prepared !== null) return prepared;
  return body.type === 'purge' ? purge(server, body, tally) : deleteQueue(server, found, tally);
}

/** A queue that a client has created, or that is no longer in the profile, becomes the operator's, with its messages. */
async function define(server: ServerContext, body: Definition): Promise<QueueResult> {
  const plan = planOf(server, body);
  if ('kind' in plan) return plan;
  const found = sharedQueue(server, body.name);
  const effects = found === null ? [] : await previewQueue(server, plan.queue);
  if (body.dryRun === true) return resultWith(found, effects.length === 0 ? null : effects.join('. '));
  const op = { type: 'defineQueue', origin: 'operator', ...plan.queue, isAdopting: plan.isAdopting } as const;
  const noMemory = requireMemory(server, op);
  if (noMemory !== null) return noMemory;
  const outcome = await commit(server, op);
  if (outcome === 'unconfirmed') return unconfirmedResult();
  if (outcome.type === 'refused') return inProfile(body.name, 'set');
  const messages = server.broker.queues.get(plan.queue.name)?.queue.length ?? 0;
  return doneResult({ messages, isFull: false, warnings: [...plan.warnings, ...effects] });
}

const SUBSCRIPTION_ADVICE =
  'a durable subscription takes its settings from the profile. Add its name or a pattern to queueSettings, and run `lockstep apply`';

const SHORT_LIVED_ADVICE =
  'a queue that ends by itself takes its settings from its arguments and the profile. Add its name or a pattern to queueSettings, and run `lockstep apply`';

type Plan = Readonly<{ queue: DeclaredQueue; isAdopting: boolean; warnings: readonly string[] }>;

function planOf(
  server: ServerContext,
  { type, name, settings = {}, reset = [] }: Definition,
): Plan | ApiRefusal {
  if (isInProfile(server, name)) return inProfile(name, 'set');
  const found = sharedQueue(server, name);
  if (type === 'set' && found === null) return unknown(name);
  if (found?.origin === 'subscription')
    return refusedResult('LS_QUEUE_SETTINGS', queueApiErrors.LS_QUEUE_SETTINGS([SUBSCRIPTION_ADVICE]));
  const declaration = found?.terms?.declaration;
  if (
    declaration &&
    (declaration.isAutoDelete || argumentOf(declaration.arguments, 'x-expires') !== undefined)
  )
    return refusedResult('LS_QUEUE_SETTINGS', queueApiErrors.LS_QUEUE_SETTINGS([SHORT_LIVED_ADVICE]));
  const newKey = FORMAT_8_KEYS.find((key) => settings[key] !== undefined);
  const tooNew = newKey && requireCurrent(server, `queues with ${newKey}`);
  if (tooNew) return tooNew;
  // The programs that have declared it rely on its arguments, and must be able to declare it again.
  const previous = type === 'set' || declaration !== undefined ? found : null;
  const own = Object.entries(previous === null ? {} : server.resolver.ownOf(previous));
  const kept = Object.fromEntries(own.filter(([key]) => !reset.some((one) => one === key)));
  const parsed = parseQueue(
    name,
    settings,
    { ...kept, from: previous?.settings.filters ?? [] },
    {
      topicNames: server.amqp.isEnabled ? topicStyleIn(server.profile) : 'mqtt',
      exists: found !== null,
      getsDeadLetters:
        namesDeadLetterQueue(server.profile, name) || server.broker.queues.deadLetterQueues.has(name),
    },
  );
  if ('errors' in parsed)
    return refusedResult('LS_QUEUE_SETTINGS', queueApiErrors.LS_QUEUE_SETTINGS(parsed.errors));
  const typed = required(queuesFrom({ [name]: parsed.options })[0], 'the queue of these options');
  const terms = { ...typed.terms, ...(declaration && { declaration }) };
  const queue = server.resolver.resolve({ ...typed, terms, origin: 'operator' });
  const warnings = [...parsed.warnings];
  if (queue.terms?.redelivery === undefined && BACKOFF_KEYS.some((key) => settings[key] !== undefined))
    warnings.push('the settings for redelivery have no effect while redeliveryDelay is 0');
  if (
    found?.terms?.keepsExpired === true &&
    queue.terms?.keepsExpired !== true &&
    settings.whenExpired === undefined
  )
    warnings.push('expired messages are dropped from now on. To keep them, set whenExpired to deadLetter');
  if (found === null)
    return managedQueueNames(server).length >= LIMITS.managedQueues
      ? refusedResult('LS_QUEUE_LIMIT', queueApiErrors.LS_QUEUE_LIMIT(LIMITS.managedQueues))
      : { queue, isAdopting: false, warnings };
  const isAdopting = found.origin !== 'operator';
  const isRepeated = type === 'create' && !isAdopting;
  const [current, wanted] = [found, queue].map((one) => server.resolver.explain(one).values);
  if (isRepeated && !(isSameQueue(found, queue) && isDeepStrictEqual(current, wanted)))
    return refusedResult('LS_QUEUE_EXISTS', queueApiErrors.LS_QUEUE_EXISTS(JSON.stringify(name)));
  const more = isRepeated
    ? ['the queue already existed, with the same settings']
    : excessWarnings(found, queue);
  return { queue, isAdopting, warnings: [...warnings, ...more] };
}

function excessWarnings(found: DeclaredQueueView, next: DeclaredQueue): string[] {
  const [{ queue }, { bounds }] = [found, next.settings];
  return bounds.whenFull === 'dropOldest' || (queue.length <= bounds.messages && queue.bytes <= bounds.bytes)
    ? []
    : ['the queue holds more than its new limits allow. It refuses new messages until enough were read'];
}

const resultWith = (found: DeclaredQueueView | null, warning: string | null): QueueResult =>
  doneResult({
    messages: found?.queue.length ?? 0,
    isFull: false,
    ...(warning !== null && { warnings: [warning] }),
  });

async function pause(server: ServerContext, found: DeclaredQueueView, body: Pause): Promise<QueueResult> {
  const { name } = found;
  const isPaused = body.type === 'pause';
  if (body.dryRun !== true) {
    const outcome = await commit(server, { type: 'pauseQueue', name, isPaused });
    if (outcome === 'unconfirmed') return unconfirmedResult();
    if (outcome.type === 'absent') return unknown(name);
  }
  return resultWith(found, isPaused ? pauseWarning(found) : null);
}

async function purge(server: ServerContext, body: Purge, tally: MessageTally): Promise<QueueResult> {
  const name = purgedQueueOf(server, body);
  if (name === null) return doneResult({ messages: 0, isFull: false });
  forgetDuplicateIds(server, name);
  const outcome = await commitExclusive(server, () => {
    const found = server.broker.queues.get(name);
    return found === null
      ? []
      : [...tally.addQueues([name]), ...tally.attributed([{ type: 'purgeQueue', queue: found.opId }])];
  });
  if (outcome === 'unconfirmed') return unconfirmedResult();
  const { messages } = tally;
  if (messages > 0) {
    server.drops.countPurged(name, messages);
    // Both servers have the new total before the operator has the result.
    await commit(server, { type: 'barrier' });
  }
  return doneResult({ messages, isFull: false });
}

async function deleteQueue(
  server: ServerContext,
  { name }: DeclaredQueueView,
  tally: MessageTally,
): Promise<QueueResult> {
  const { drops, dropMonitor } = server;
  // The profile, or the setting of another queue, may name the dead-letter queue too.
  const letters = [deadLetterQueueOf(name)].filter(
    (one) => !isInProfile(server, one) && !server.broker.queues.deadLetterQueues.isShared(one),
  );
  dropMonitor.flush(name);
  forgetDuplicateIds(server, name);
  const outcome = await commitExclusive(server, () => [
    ...tally.addQueues([name, ...letters]),
    ...tally.attributed([...letters, name].map((one) => ({ type: 'endQueue', name: one }))),
  ]);
  if (outcome === 'unconfirmed') return unconfirmedResult();
  for (const one of [name, ...letters]) drops.forget(one);
  return doneResult({ messages: tally.messages, isFull: false });
}

const isInProfile = ({ profile }: ServerContext, name: string): boolean =>
  Object.hasOwn(profile.queues, name);

const inProfile = (name: string, command: 'set' | 'delete'): ApiRefusal =>
  refusedResult('LS_QUEUE_IN_PROFILE', queueApiErrors.LS_QUEUE_IN_PROFILE(JSON.stringify(name), command));

const unknown = (name: string): ApiRefusal =>
  refusedResult('LS_QUEUE_UNKNOWN', queueApiErrors.LS_QUEUE_UNKNOWN(name));
