/** Lists the queues that clients share, with their settings, readers and dead letters. */
import * as z from 'zod';
import {
  AdminError,
  adminErrors,
  deprecated,
  listOf,
  timestamp,
  mayUse,
  type Permissions,
} from '../../admin/index.ts';
import { turnsOf, type SlicedWork } from '../../base/index.ts';
import {
  deadLetterQueueOf,
  isDeadLetterQueue,
  sourceQueueOf,
  type DeclaredQueueView,
} from '../../core/broker/index.ts';
import { serves } from '../../core/pair/index.ts';
import { isQueueFound, QUEUE_SORTS, sortQueues, lacksConsumer } from '../../core/verdict/index.ts';
import { forwardQueueName } from '../../features/forwards/runtime/index.ts';
import { dropAccountOf } from '../../runtime/queues/index.ts';
import type { ServerContext } from '../context.ts';
import type { QueueLevel } from '../monitoring/declared-queue-monitor.ts';
import { queueNamed, sharedSubscriptionReport } from '../queues/shared-subscriptions.ts';
import { declaredQueueSchema, queueDeclarationSchema } from '../../reports/index.ts';
import { deadLetterSchema, DEAD_LETTERS_SHOWN_MAX, listDeadLetters } from './dead-letters.ts';
import { endpoint } from './admin-endpoint.ts';
import { bindingPage, bindingPageSchema } from './exchanges.ts';
import { queueFactsIn, queueFillOf, type QueueReportDeps } from './queue-facts.ts';
import { queueSettingsOf, queueSettingsShape } from './queue-settings.ts';
import { queueClientsOf, queueClientsSchema } from './queue-clients.ts';
import { seesPreviews, seesQueue } from './visibility.ts';

/** Maximum number of readers in one answer. */
const READERS_MAX = 100;

const details = z.object({
  ...queueSettingsShape,
  readers: listOf(z.object({ clientId: z.string(), isConnected: z.boolean() })).describe(
    `The first ${READERS_MAX} clients that have subscribed to the queue.`,
  ),
  deadLetters: listOf(deadLetterSchema).describe(`The oldest ${DEAD_LETTERS_SHOWN_MAX}.`),
  declaration: z
    .object(queueDeclarationSchema.shape)
    .optional()
    .describe('How an AMQP 0-9-1 client has declared it. Its programs must declare the same.'),
  bound: bindingPageSchema.optional().describe('The first bindings to it; absent if there are none.'),
});

export const declaredQueuesEndpoint = endpoint({
  role: 'look',
  uses: () => [],
  meaning: 'Lists the queues that clients share. The role `none` gets only those of its grants.',
  query: {
    name: 'name of a queue: adds its `details` and `clients`',
    only: '`yes`: lists no other queues',
    search:
      'only queues with this text in their name, or whose name matches this pattern with `*`; ignores case',
    stalled: '`yes`: only queues that are not moving',
    shared:
      "`yes`: adds MQTT's durable shared subscriptions, named `$share/<group>/<filter>`. They have no `details`",
    sort: `one of ${QUEUE_SORTS.join(', ')}. The highest number comes first; the default is name`,
    limit: 'maximum number of queues',
  },
  responseSchema: z.object({
    isServing: z.boolean(),
    whyNot: deprecated(z.null()),
    isFormatRaised: deprecated(z.boolean()),
    format: deprecated(z.number()),
    queues: listOf(declaredQueueSchema),
    matches: z.number().describe('Number of queues without `limit`.'),
    pairTime: timestamp,
    searchesFamilies: z
      .literal(true)
      .optional()
      .describe('`POST /queue-messages` takes `family`. Absent in older releases.'),
    details: details.nullable().optional(),
    clients: queueClientsSchema.optional(),
  }),
  handle: async (server, _, { query, principal }) => {
    const name = query.get('name');
    const sort = QUEUE_SORTS.find((one) => one === (query.get('sort') ?? 'name'));
    const limit = Number(query.get('limit') ?? Infinity);
    if (sort === undefined || !(limit >= 1))
      throw new AdminError(
        'LS_ADMIN_BODY',
        adminErrors.LS_ADMIN_BODY(
          `a query with a limit above 0, and one of ${QUEUE_SORTS.join(', ')} as sort`,
        ),
      );
    const turns = turnsOf(server.clock);
    const queues = await turns.run(selectedReports(server, query, principal));
    const pairTime = server.queueMeter.now();
    const common = {
      isServing: serves(server.pair.state),
      whyNot: null,
      isFormatRaised: true,
      format: server.replication.replica.store.uses.store,
      queues: sortQueues(queues, sort, pairTime).slice(0, limit),
      matches: queues.length,
      pairTime,
      searchesFamilies: true as const,
    };
    if (name === null) return common;
    if (!seesQueue(principal, name)) return { ...common, details: null };
    const queue = queueNamed(server.broker, name);
    return {
      ...common,
      details: await turns.run(detailsOf(server, name, principal)),
      ...(queue && { clients: await turns.run(queueClientsOf(server, queue)) }),
    };
  },
});

type Row = z.infer<typeof declaredQueueSchema>;

export type QueueListDeps = QueueReportDeps & Partial<Pick<ServerContext, 'settings' | 'queueMeter'>>;

/** Makes each report when it is asked for, so the caller may pause. Skips queues that were deleted meanwhile. */
export function* queueReportsOf(server: QueueListDeps, names = sharedQueueNames(server)): Generator<Row> {
  const factsOf = queueFactsIn(server);
  for (const name of names) {
    if (server.broker.queues.get(name) === null && !Object.hasOwn(server.profile.queues, name)) continue;
    const flow = server.queueMeter?.flowOf(server.broker.queue(name));
    const row: Row = Object.assign(rowOf(server, name), factsOf(name), flow ?? {});
    const mayStay = row.isParked === true || row.deadLetterQueue === name;
    if (mayStay && row.stall && lacksConsumer(row.stall)) Object.assign(row, { stall: null });
    const isInDoubt = row.state === 'leftOver' && server.settings?.differs('queues') === true;
    yield isInDoubt ? { ...row, mayBeInOtherProfile: true } : row;
  }
}

/** Yields null for a queue whose report is not needed, so that the caller may pause. */
export function* neededReportsOf(
  server: QueueListDeps,
  needsReport: (queue: QueueLevel) => boolean,
): Generator<Row | null> {
  const { broker } = server;
  for (const name of sharedQueueNames(server)) {
    const { deadLetters } = queueLengthsOf(server, name);
    if (needsReport({ name, deadLetters, fill: queueFillOf(broker, broker.queues.get(name)) }))
      yield* queueReportsOf(server, [name]);
    else yield null;
  }
}

function* selectedReports(
  server: ServerContext,
  query: URLSearchParams,
  operator: Permissions,
): SlicedWork<Row[]> {
  const is = (flag: string): boolean => query.get(flag) === 'yes';
  const [name, search, isOnly, isStalled] = [
    query.get('name'),
    query.get('search') ?? '',
    is('only'),
    is('stalled'),
  ];
  const rows: Row[] = [];
  const isListed = (one: string): boolean => isQueueFound(one, search) && seesQueue(operator, one);
  const add = (row: Row | null): void => {
    if (row !== null && (!isStalled || row.stall)) rows.push(row);
  };
  const names = sharedQueueNames(server);
  for (const one of isOnly ? names.filter((other) => other === name) : names) {
    if (isListed(one)) for (const row of queueReportsOf(server, [one])) add(row);
    yield;
  }
  if (!is('shared')) return rows;
  const { broker, queueMeter } = server;
  for (const queue of isOnly ? [queueNamed(broker, name ?? '')] : broker.durableQueues()) {
    if (queue?.kind === 'shared' && isListed(queue.name)) add(sharedSubscriptionReport(queue, queueMeter));
    yield;
  }
  return rows;
}

export async function allQueueReports(server: QueueListDeps & Pick<ServerContext, 'clock'>): Promise<Row[]> {
  const rows: Row[] = [];
  await turnsOf(server.clock).each(queueReportsOf(server), (row) => rows.push(row));
  return rows;
}

/** By the broker's list of queues, which it replaces after each change. */
const declaredNames = new WeakMap<object, readonly string[]>();

/** Sorted. Includes the queues of the profile that are not declared yet. */
export function sharedQueueNames({ broker, profile }: QueueReportDeps): readonly string[] {
  const all = broker.queues.all();
  const declared =
    declaredNames.get(all) ?? all.filter((queue) => isShared(queue, broker)).map(({ name }) => name);
  declaredNames.set(all, declared);
  const others = Object.keys(profile.queues).filter((name) => {
    const found = broker.queues.get(name);
    return found === null || !isShared(found, broker);
  });
  return others.length === 0 ? declared : [...declared, ...others].sort();
}

/** Returns the queues that the profile and operators have created. */
export const managedQueueNames = (server: QueueReportDeps): string[] =>
  sharedQueueNames(server).filter((name) => {
    const origin = server.broker.queues.get(name)?.origin;
    return origin === undefined || isManagedOrigin(origin);
  });

const isManagedOrigin = (origin: string): boolean => origin === 'profile' || origin === 'operator';

/** The same for one declared queue. */
export const isManaged = (queue: DeclaredQueueView, broker: QueueReportDeps['broker']): boolean =>
  isManagedOrigin(queue.origin) && isShared(queue, broker);

/** Returns null if no queue that clients share is declared with this name. */
export function sharedQueue({ broker, profile }: QueueReportDeps, name: string): DeclaredQueueView | null {
  const found = broker.queues.get(name);
  return found !== null && (isShared(found, broker) || Object.hasOwn(profile.queues, name)) ? found : null;
}

/** Returns false for the queues of forwards, for temporary ones, and for dead letters that belong to another queue. */
const isShared = (
  { name, settings, origin }: DeclaredQueueView,
  { queues }: QueueReportDeps['broker'],
): boolean =>
  settings.readers === 'clients' &&
  origin !== 'temporary' &&
  (!isDeadLetterQueue(name) ||
    origin === 'operator' ||
    (queues.get(sourceQueueOf(name)) === null &&
      (origin === 'automatic' || queues.deadLetterQueues.isShared(name) || isLeftBehind(name, queues))));

/** True for dead letters whose queue a client has deleted. They have the origin `profile`, like all that the server starts. */
const isLeftBehind = (name: string, queues: QueueReportDeps['broker']['queues']): boolean =>
  isDeadLetterQueue(name) &&
  queues.get(name)?.origin === 'profile' &&
  queues.get(sourceQueueOf(name)) === null &&
  dropAccountOf(name, queues) === null &&
  !sourceQueueOf(name).startsWith(forwardQueueName(''));

export const queueLengthsOf = (
  { broker: { queues } }: Pick<QueueReportDeps, 'broker'>,
  name: string,
): Pick<Row, 'messages' | 'deadLetters'> => ({
  messages: queues.get(name)?.queue.length ?? 0,
  deadLetters: queues.get(queues.deadLetterQueues.countedFor(name))?.queue.length ?? 0,
});

function rowOf({ broker, profile, resolver }: QueueReportDeps, name: string): Omit<Row, 'fill'> {
  const found = broker.queues.get(name);
  const { queue, terms } = found ?? {};
  const isInProfile = Object.hasOwn(profile.queues, name);
  const origin = isLeftBehind(name, broker.queues) ? 'automatic' : (found?.origin ?? 'profile');
  const { deadLetterQueues } = broker.queues;
  const deadLetterQueue = [name, deadLetterQueues.targetOf(name).name].find((one) =>
    deadLetterQueues.isShared(one),
  );
  return {
    name,
    state: queue === undefined ? 'waits' : isInProfile || origin !== 'profile' ? 'ready' : 'leftOver',
    origin: isInProfile || origin === 'temporary' ? 'profile' : origin,
    ...(terms?.isSuspended === true ? { isSuspended: true } : {}),
    ...(terms?.isPaused === true ? { isPaused: true } : {}),
    ...(found !== null && resolver?.policyOf(found).parked === true ? { isParked: true } : {}),
    ...(found !== null && broker.space.boundsOf(found).whenFull !== 'refuse' ? { isCapped: true } : {}),
    ...queueLengthsOf({ broker }, name),
    bytes: queue?.bytes ?? 0,
    oldestAt: queue?.oldestAt ?? null,
    readers: broker.queues.readersOf(name).filter(({ isAttached }) => isAttached).length,
    ...(deadLetterQueue !== undefined && { deadLetterQueue }),
  };
}

function* detailsOf(
  server: ServerContext,
  name: string,
  operator: Permissions,
): SlicedWork<z.infer<typeof details> | null> {
  const { broker } = server;
  const found = broker.queues.get(name);
  if (found === null) return null;
  const mayRead = found.settings.readers === 'clients' && mayUse(operator, ['read', deadLetterQueueOf(name)]);
  const [declaration, bindings] = [
    found.terms?.declaration,
    broker.exchanges.bindingsTo({ kind: 'queue', name }),
  ];
  return {
    ...queueSettingsOf(server, found),
    ...(declaration && { declaration }),
    ...(bindings.size > 0 && { bound: yield* bindingPage(bindings) }),
    readers: broker.queues
      .readersOf(name)
      .slice(0, READERS_MAX)
      .map(({ clientId, isAttached }) => ({ clientId, isConnected: isAttached })),
    deadLetters: yield* listDeadLetters(broker, name, mayRead || seesPreviews(server, operator)),
  };
}
