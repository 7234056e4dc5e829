/** Creates and deletes exchanges and bindings, and adds those of a file with its queues. Source: docs/operate/queues.md. */
import * as z from 'zod';
import { listOf, resultSchema, type ApiRefusal } from '../../admin/index.ts';
import {
  argumentOf,
  argumentsText,
  checkedArguments,
  countWithNoun,
  isDefaultExchange,
  prefixIn,
  queueArgumentIssue,
  routedNameIssue,
  turnsOf,
} from '../../base/index.ts';
import {
  exchangeDifference,
  predefinedExchange,
  X_MATCH,
  type Binding,
  type Exchange,
  type RoutingChange,
} from '../../core/broker/index.ts';
import {
  bindingSchema,
  declarationsSchema,
  exchangeSchema,
  type DeclarationLists,
} from '../../reports/index.ts';
import type { DestinationRefusal, RoutingOutcome } from '../../runtime/connections/index.ts';
import { unconfirmedResult, withCommitTimeout } from '../commit-timeout.ts';
import type { ServerContext } from '../context.ts';
import { exchangeErrors, queueApiErrors } from '../errors.ts';
import { doneResult, endpoint, refusedResult } from './admin-endpoint.ts';
import { sharedQueue } from './declared-queues.ts';
import { exchangeNamed, hasPrefix, invalidRouting, keyIssue, unknownExchange } from './exchanges.ts';
import { requireCurrent } from './require-current.ts';

/** Maximum number of exchanges, queues and bindings in one `add`. */
const ADDED_MAX = 500;
const BODY_BYTES_MAX = 2 * 1024 * 1024;

const commandSchema = z.discriminatedUnion('type', [
  z.strictObject({ type: z.literal('create'), exchange: exchangeSchema }),
  z.strictObject({ type: z.literal('delete'), name: z.string() }),
  z.strictObject({ type: z.enum(['bind', 'unbind']), binding: bindingSchema }),
  declarationsSchema.extend({ type: z.literal('add') }),
]);
type Command = z.infer<typeof commandSchema>;

const responseSchema = resultSchema({
  changed: z.number().describe('Number of things that were created or deleted. The others existed already.'),
  refused: listOf(z.string()).optional().describe('Only for `add`: what was not created, and why.'),
});

/** True: something has changed. False: it was so already. */
type Outcome = boolean | ApiRefusal;

export const exchangeCommandEndpoint = endpoint({
  role: 'decide',
  meaning: `Creates an exchange (\`create\`), deletes it with its bindings (\`delete\`), or adds or removes a binding (\`bind\`, \`unbind\`). \`add\` creates up to ${ADDED_MAX} exchanges, queues and bindings.`,
  requestSchema: commandSchema,
  expectedBody: 'a command for exchanges',
  bodyBytesMax: () => BODY_BYTES_MAX,
  responseSchema,
  needsActive: () => true,
  event: (body) => ({ order: 'exchange', why: commandText(body).slice(0, 2_000) }),
  handle: async (server, body) => {
    const result =
      requireCurrent(server, 'exchanges') ?? (await withCommitTimeout(server, run(server, body)));
    return result === 'unconfirmed' ? unconfirmedResult() : result;
  },
});

const bindingText = ({ source, target, key, arguments: all }: Binding): string =>
  `${target.kind} ${target.name} to ${source}, key ${JSON.stringify(key)}${all.length === 0 ? '' : `, ${argumentsText(all)}`}`;

function commandText(body: Command): string {
  if (body.type === 'create') return `create ${body.exchange.name} (${body.exchange.type})`;
  if (body.type === 'delete') return `delete ${body.name}`;
  if (body.type !== 'add') return `${body.type} ${bindingText(body.binding)}`;
  const { exchanges, queues, bindings } = body;
  return `add ${countWithNoun(exchanges.length, 'exchange')}, ${countWithNoun(queues.length, 'queue')} and ${countWithNoun(bindings.length, 'binding')}`;
}

async function run(server: ServerContext, body: Command): Promise<z.infer<typeof responseSchema>> {
  if (body.type === 'add') return addAll(server, body);
  const outcome = await (body.type === 'create'
    ? create(server, body.exchange)
    : body.type === 'delete'
      ? remove(server, body.name)
      : (body.type === 'bind' ? bind : unbind)(server, body.binding));
  return typeof outcome === 'boolean' ? doneResult({ changed: Number(outcome) }) : outcome;
}

async function addAll(
  server: ServerContext,
  { exchanges, queues, bindings }: DeclarationLists,
): Promise<z.infer<typeof responseSchema>> {
  if (exchanges.length + queues.length + bindings.length > ADDED_MAX)
    return invalidRouting(`one request can add up to ${ADDED_MAX} exchanges, queues and bindings`);
  const result = { changed: 0, refused: [] as string[] };
  /** They share entries of the journal. */
  const addEach = async <T>(
    items: readonly T[],
    add: (server: ServerContext, item: T) => Promise<Outcome>,
    textOf: (item: T) => string,
  ): Promise<void> => {
    const pending: Promise<void>[] = [];
    await turnsOf(server.clock).each(items, (item) => {
      const added = server.pair.takesClients ? add(server, item) : Promise.resolve(unconfirmedResult());
      pending.push(
        added.then((outcome) => {
          if (typeof outcome === 'boolean') result.changed += Number(outcome);
          else result.refused.push(`${textOf(item).slice(0, 600)}: ${outcome.why} [${outcome.code}]`);
        }),
      );
    });
    await Promise.all(pending);
  };
  await addEach(exchanges, create, ({ name }) => `exchange ${name}`);
  await addEach(queues, declareQueue, ({ name }) => `queue ${name}`);
  await addEach(bindings, bind, (binding) => `binding of ${bindingText(binding)}`);
  return doneResult(result);
}

const overLimit = ({ text }: DestinationRefusal): ApiRefusal =>
  refusedResult('LS_EXCHANGE_LIMIT', exchangeErrors.LS_EXCHANGE_LIMIT(text));

/** `whyNot`: words an outcome other than `applied`. */
async function change(
  { broker, destinations }: ServerContext,
  wanted: RoutingChange,
  whyNot: () => ApiRefusal,
): Promise<Outcome> {
  const isNew = broker.exchanges.outcomeWithoutEffect(wanted) === null;
  const outcome = await new Promise<RoutingOutcome | DestinationRefusal>((done) =>
    destinations.declarations.changeRouting(wanted, done),
  );
  if (typeof outcome !== 'string') return overLimit(outcome);
  return outcome === 'applied' ? isNew : whyNot();
}

/** Returns null if clients can name it. */
function nameIssue(server: ServerContext, name: string): string | null {
  const [wanted, prefix] = [routedNameIssue(name), prefixIn(name)];
  if (wanted !== null) return `instead of ${JSON.stringify(name.slice(0, 400))}, write ${wanted}`;
  return hasPrefix(server, prefix)
    ? null
    : `no virtual host has the prefix ${prefix}. Add it to amqp.virtualHosts, or write %2F for a / that is part of the name`;
}

const newNameIssue = (server: ServerContext, name: string): string | null =>
  nameIssue(server, name) ??
  (name.startsWith('amq.', prefixIn(name).length) ? 'names that start with amq. are reserved' : null);

async function create(server: ServerContext, given: Exchange): Promise<Outcome> {
  const { name, alternate } = given;
  const all =
    newNameIssue(server, name) ??
    (alternate === null ? null : nameIssue(server, alternate)) ??
    checkedArguments(given.arguments);
  if (typeof all === 'string') return invalidRouting(all);
  if (alternate !== null && prefixIn(alternate) !== prefixIn(name))
    return invalidRouting('the alternate exchange must be in the same virtual host');
  return change(server, { type: 'declare', exchange: { ...given, arguments: all } }, () => {
    const [term = 'type', , current = null] =
      exchangeDifference(given, server.broker.exchanges.get(name) ?? given) ?? [];
    return refusedResult('LS_EXCHANGE_EXISTS', exchangeErrors.LS_EXCHANGE_EXISTS(name, term, current));
  });
}

async function remove(server: ServerContext, name: string): Promise<Outcome> {
  if (predefinedExchange(name) !== null)
    return invalidRouting("every virtual host has this exchange, so it can't be deleted");
  return change(server, { type: 'delete', name, ifUnused: false }, () => unknownExchange(name));
}

async function bind(server: ServerContext, given: Binding): Promise<Outcome> {
  const { source, target, key } = given;
  const all = keyIssue(key) ?? checkedArguments(given.arguments);
  if (typeof all === 'string') return invalidRouting(all);
  const ends = target.kind === 'exchange' ? [source, target.name] : [source];
  const missingEnd = (): ApiRefusal | null => {
    const missing = ends.find((name) => exchangeNamed(server, name) === null);
    if (missing !== undefined) return unknownExchange(missing);
    return target.kind === 'exchange' || sharedQueue(server, target.name) !== null
      ? null
      : refusedResult('LS_QUEUE_UNKNOWN', queueApiErrors.LS_QUEUE_UNKNOWN(target.name));
  };
  if (ends.some(isDefaultExchange))
    return invalidRouting('the default exchange has no bindings. Its keys are the names of queues');
  if (target.kind === 'queue' && sharedQueue(server, target.name)?.origin === 'subscription')
    return invalidRouting('a durable subscription gets only the messages of its topic');
  const mode = argumentOf(all, 'x-match') ?? 'all';
  if (exchangeNamed(server, source)?.type === 'headers' && !X_MATCH.some((one) => one === mode))
    return invalidRouting(`x-match must be ${X_MATCH.join(' or ')}`);
  const binding = { ...given, arguments: all };
  return (
    missingEnd() ?? change(server, { type: 'bind', binding }, () => missingEnd() ?? unknownExchange(source))
  );
}

async function unbind(server: ServerContext, given: Binding): Promise<Outcome> {
  // As JSON, a client's arguments may be longer than the limit.
  const all = server.broker.exchanges.has(given) ? given.arguments : checkedArguments(given.arguments);
  if (typeof all === 'string') return invalidRouting(all);
  return change(server, { type: 'unbind', binding: { ...given, arguments: all } }, () =>
    refusedResult('LS_EXCHANGE_NO_BINDING', exchangeErrors.LS_EXCHANGE_NO_BINDING(given.source)),
  );
}

/** A queue that exists stays as it is. */
async function declareQueue(
  server: ServerContext,
  { name, ...given }: DeclarationLists['queues'][number],
): Promise<Outcome> {
  const all = newNameIssue(server, name) ?? checkedArguments(given.arguments);
  if (typeof all === 'string') return invalidRouting(all);
  const issue = queueArgumentIssue(all);
  if (issue !== null) return invalidRouting(issue);
  const { declarations } = server.destinations;
  return new Promise((done) =>
    declarations.find(name, (found) => {
      if (found !== null) return done(false);
      const refusal = declarations.create(name, { ...given, arguments: all }, null);
      if (refusal !== null) return done(overLimit(refusal));
      declarations.find(name, () => {
        declarations.lifetimes.used(name);
        done(true);
      });
    }),
  );
}
