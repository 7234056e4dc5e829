/** Lists exchanges and bindings, and finds the queues that a routing key would reach. Source: docs/operate/queues.md. */
import * as z from 'zod';
import { AdminError, adminErrors, listOf, resultSchema, type ApiRefusal } from '../../admin/index.ts';
import {
  addToTopN,
  argumentsText,
  checkedArguments,
  prefixIn,
  prefixOfHost,
  SHORT_TEXT_BYTES,
  STEP_BYTES,
  turnsOf,
  type SlicedWork,
} from '../../base/index.ts';
import type { AmqpValue } from '../../core/amqp/index.ts';
import {
  predefinedExchange,
  predefinedNames,
  routeOf,
  ROUTE_STEPS_MAX,
  type Binding,
  type Exchange,
} from '../../core/broker/index.ts';
import { isQueueFound } from '../../core/verdict/index.ts';
import { argumentsSchema, bindingSchema, exchangeSchema } from '../../reports/index.ts';
import type { ServerContext } from '../context.ts';
import { exchangeErrors } from '../errors.ts';
import { doneResult, endpoint, refusedResult } from './admin-endpoint.ts';

const [PAGE_USUAL, PAGE_MAX] = [100, 1_000] as const;
/** A page ends with the row with which its arguments have this many characters. */
const PAGE_LENGTH = 512 * 1024;
const LIMIT = `up to ${PAGE_MAX}; default: ${PAGE_USUAL}. A page with long arguments has fewer`;

type Sources = Pick<ServerContext, 'broker' | 'profile'>;

export const hasPrefix = ({ profile }: Sources, prefix: string): boolean =>
  prefix === '' || profile.amqp.virtualHosts.some((host) => prefixOfHost(host) === prefix);

/** A predefined exchange exists in each virtual host of the profile, and elsewhere while it has bindings. */
export function exchangeNamed(server: Sources, name: string): Exchange | null {
  const { exchanges } = server.broker;
  const isThere =
    predefinedExchange(name) === null ||
    hasPrefix(server, prefixIn(name)) ||
    exchanges.bindingsFrom(name).size > 0;
  return isThere ? exchanges.get(name) : null;
}

export const unknownExchange = (name: string): ApiRefusal =>
  refusedResult('LS_EXCHANGE_UNKNOWN', exchangeErrors.LS_EXCHANGE_UNKNOWN(name));

export const invalidRouting = (why: string): ApiRefusal =>
  refusedResult('LS_EXCHANGE_INVALID', exchangeErrors.LS_EXCHANGE_INVALID(why));

export const keyIssue = (key: string): string | null =>
  Buffer.byteLength(key) > SHORT_TEXT_BYTES ? `the key has more than ${SHORT_TEXT_BYTES} bytes` : null;

const badQuery = (wanted: string): AdminError =>
  new AdminError('LS_ADMIN_BODY', adminErrors.LS_ADMIN_BODY(`a query with ${wanted}`));

function limitIn(query: URLSearchParams): number {
  const limit = Number(query.get('limit') ?? PAGE_USUAL);
  if (Number.isInteger(limit) && limit >= 1 && limit <= PAGE_MAX) return limit;
  throw badQuery(`a limit from 1 to ${PAGE_MAX}`);
}

const lengthOf = (row: Exchange | Binding): number =>
  row.arguments.reduce((sum, [name, json]) => sum + name.length + json.length, 0);

const listSchema = z.object({
  exchanges: listOf(
    z.object({
      ...exchangeSchema.shape,
      isPredefined: z.boolean().describe("Every virtual host has it, and it can't be deleted."),
      bindings: z.number().describe('Number of bindings whose source it is.'),
    }),
  ),
  matches: z.number().describe('Number of exchanges on all pages.'),
  next: z.string().nullable().describe('`after` for the next page; null if this is the last one.'),
});

export const exchangesEndpoint = endpoint({
  role: 'look',
  meaning: 'Lists the exchanges of AMQP 0-9-1 by name.',
  query: {
    name: 'only this exchange',
    search: 'as in `GET /declared-queues`',
    after: 'only those with a later name',
    limit: LIMIT,
  },
  responseSchema: listSchema.extend({ isServing: z.boolean() }),
  handle: async (server, _, { query }) => ({
    isServing: server.pair.takesClients,
    ...(await turnsOf(server.clock).run(exchangePage(server, query, limitIn(query)))),
  }),
});

function* namesOf(server: Sources): Generator<string> {
  const { exchanges } = server.broker;
  const prefixes = new Set(['/', ...server.profile.amqp.virtualHosts].map(prefixOfHost));
  for (const prefix of prefixes) yield* predefinedNames(prefix);
  for (const { name } of exchanges.all()) yield name;
  for (const name of exchanges.sources())
    if (!prefixes.has(prefixIn(name)) && predefinedExchange(name) !== null) yield name;
}

function* exchangePage(
  server: Sources,
  query: URLSearchParams,
  limit: number,
): SlicedWork<z.infer<typeof listSchema>> {
  const [only, search, after] = [query.get('name'), query.get('search') ?? '', query.get('after') ?? ''];
  const first: string[] = [];
  let [matches, later] = [0, 0];
  for (const name of only === null ? namesOf(server) : exchangeNamed(server, only) ? [only] : []) {
    yield;
    if (!isQueueFound(name, search)) continue;
    matches += 1;
    if (name <= after) continue;
    later += 1;
    addToTopN(first, name, (a, b) => a < b, limit);
  }
  const { exchanges } = server.broker;
  const rows: z.infer<typeof listSchema>['exchanges'][number][] = [];
  let [length, next] = [0, after];
  for (const name of first) {
    if (length >= PAGE_LENGTH) break;
    [later, next] = [later - 1, name];
    // It may have been deleted during a pause.
    const exchange = exchanges.get(name);
    if (exchange === null) continue;
    const isPredefined = predefinedExchange(name) !== null;
    rows.push({ ...exchange, isPredefined, bindings: exchanges.bindingsFrom(name).size });
    length += lengthOf(exchange);
  }
  return { exchanges: rows, matches, next: later > 0 ? next : null };
}

export const bindingPageSchema = z.object({
  bindings: listOf(z.object(bindingSchema.shape)),
  total: z.number().describe('Number of all these bindings, regardless of `search`.'),
  next: z.number().nullable().describe('`from` for the next page of `GET /bindings`; null if there is none.'),
});

export const bindingsEndpoint = endpoint({
  role: 'look',
  meaning: 'Lists the bindings of one exchange or queue, oldest first.',
  query: {
    source: 'those from this exchange',
    queue: 'or those to this queue',
    exchange: 'or those to this exchange',
    search: 'only those with this text in a name, the key or the arguments',
    from: 'number of bindings to skip',
    limit: LIMIT,
  },
  responseSchema: bindingPageSchema.extend({ isServing: z.boolean() }),
  handle: async ({ broker: { exchanges }, clock, pair }, _, { query }) => {
    const [kind, ...more] = (['source', 'queue', 'exchange'] as const).filter((one) => query.has(one));
    const from = Number(query.get('from') ?? 0);
    if (kind === undefined || more.length > 0 || !(from >= 0))
      throw badQuery('one of source, queue and exchange, and a number as from');
    const name = query.get(kind) ?? '';
    const all = kind === 'source' ? exchanges.bindingsFrom(name) : exchanges.bindingsTo({ kind, name });
    const page = await turnsOf(clock).run(bindingPage(all, from, limitIn(query), query.get('search') ?? ''));
    return { isServing: pair.takesClients, ...page };
  },
});

/** Skipping a binding is this much cheaper than a step. */
const SKIPPED_PER_STEP = 64;

export function* bindingPage(
  all: ReadonlySet<Binding>,
  from = 0,
  limit: number = PAGE_USUAL,
  search = '',
): SlicedWork<z.infer<typeof bindingPageSchema>> {
  const bindings: Binding[] = [];
  let [place, length] = [-1, 0];
  for (const binding of all) {
    if ((place += 1) < from) {
      if (place % SKIPPED_PER_STEP === 0) yield;
      continue;
    }
    const { source, target, key } = binding;
    if ([source, target.name, key, argumentsText(binding.arguments)].some((text) => text.includes(search))) {
      if (bindings.length === limit || length >= PAGE_LENGTH)
        return { bindings, total: all.size, next: place };
      bindings.push(binding);
      length += lengthOf(binding);
    }
    yield 1 + lengthOf(binding) / STEP_BYTES;
  }
  return { bindings, total: all.size, next: null };
}

export const routeEndpoint = endpoint({
  role: 'look',
  meaning: 'Returns the queues that a message would reach now. It sends nothing.',
  requestSchema: z.strictObject({
    exchange: z.string(),
    key: z.string(),
    headers: argumentsSchema.optional(),
  }),
  expectedBody: 'exchange and key, and optionally headers',
  responseSchema: resultSchema({
    queues: listOf(z.string()).describe(`The first ${PAGE_MAX}, by name.`),
    count: z.number(),
    readsHeaders: z.boolean().describe('True if the message would pass a headers exchange.'),
  }),
  needsActive: () => true,
  handle: (server, { exchange, key, headers = [] }) => {
    const { exchanges, queues } = server.broker;
    if (exchangeNamed(server, exchange) === null) return unknownExchange(exchange);
    const all = keyIssue(key) ?? checkedArguments(headers);
    if (typeof all === 'string') return invalidRouting(all);
    const route = routeOf(
      exchanges,
      { exchange, key },
      new Map(all.map(([name, json]) => [name, valueOf(json)])),
    );
    if (route.steps > ROUTE_STEPS_MAX)
      return invalidRouting('its bindings are too much work for one message, so the pair would refuse it');
    const names = [...route.queues].filter((name) => queues.get(name)?.settings.readers === 'clients');
    return doneResult({
      queues: names.sort().slice(0, PAGE_MAX),
      count: names.length,
      readsHeaders: route.readsHeaders,
    });
  },
});

/** Returns the header that a message would store. A list or a table is a text with its JSON. */
function valueOf(json: string): AmqpValue {
  const value: unknown = JSON.parse(json);
  if (typeof value === 'number')
    return /^-?\d+$/.test(json) ? { type: 'long', value: BigInt(json) } : { type: 'double', value };
  return value === null || typeof value === 'string' || typeof value === 'boolean' ? value : json;
}
