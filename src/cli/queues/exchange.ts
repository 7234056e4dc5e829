/** The command `exchange`: lists and changes the exchanges and bindings of AMQP 0-9-1. Source: docs/operate/queues.md. */
import { InvalidArgumentError, Option, type Command } from 'commander';
import { LIST_MS_MAX } from '../../admin/index.ts';
import { countText, countWithNoun, typedArgument, type Arguments } from '../../base/index.ts';
import { routeText } from '../../core/verdict/index.ts';
import { exchangeSchema } from '../../reports/index.ts';
import { printRefusal, readFromActive, sendToActive } from '../access/active-server.ts';
import { serversOf } from '../access/servers.ts';
import { exitCode } from '../exit-codes.ts';
import { ownServerCommand, type BodyOf } from '../target-options.ts';
import { jsonText } from '../terminal/json-text.ts';
import { quoteClientId } from '../terminal/quote-client-id.ts';
import { addDeclarations } from './exchange-file.ts';
import {
  exchangeLines,
  exchangeTable,
  sourceLine,
  targetLine,
  type BindingRow,
  type ExchangeRow,
} from './exchange-lines.ts';
import { confirm, YES, type QueueFlags } from './queue-requests.ts';

type Json = QueueFlags & Readonly<{ json: boolean }>;
type CreateFlags = QueueFlags &
  Readonly<
    Record<'transient' | 'autoDelete' | 'internal', boolean> & {
      type: ExchangeRow['type'];
      alternate?: string;
    }
  >;
type BindFlags = QueueFlags & Readonly<{ key: string; toExchange: boolean; argument?: Arguments }>;

const JSON_FLAG = ['--json', 'print JSON', false] as const;
const [PAGE, SLOW] = [{ limit: 1_000 }, { timeoutMs: LIST_MS_MAX }] as const;
const VALUE = 'a value that is not JSON is a text; repeatable';

function collectArguments(typed: string, before: Arguments = []): Arguments {
  const argument = typedArgument(typed);
  if (argument === null) throw new InvalidArgumentError('Write a name and a value, for example format=pdf.');
  return [...before, argument];
}

export function addExchangeCommand(program: Command): void {
  const group = program.command('exchange').description('list, create and bind the exchanges of AMQP 0-9-1');
  ownServerCommand(group, 'list', 'list the exchanges of all virtual hosts')
    .argument('[text]', 'only those with this text in their name, or a pattern such as "billing/*"')
    .option(...JSON_FLAG)
    .action(list);
  ownServerCommand(group, 'show <name>', 'show an exchange with its bindings')
    .argument('[text]', 'only bindings with this text in a name, the key or the arguments')
    .option(...JSON_FLAG)
    .action(show);
  ownServerCommand(group, 'route <name>', 'show which queues a message would reach, and send nothing')
    .argument('[key]', 'routing key of the message', '')
    .option('--header <name=value>', `header of the message; ${VALUE}`, collectArguments)
    .option(...JSON_FLAG)
    .action(route);
  ownServerCommand(group, 'create <name>', 'create an exchange; programs must declare it with the same terms')
    .addOption(
      new Option('--type <type>', 'how it matches bindings')
        .choices(exchangeSchema.shape.type.options)
        .default('direct'),
    )
    .option('--transient', 'for programs that declare it as not durable; it is stored anyway', false)
    .option('--auto-delete', 'delete it when it loses its last binding', false)
    .option('--internal', 'let only other exchanges send to it', false)
    .option('--alternate <exchange>', 'exchange for the messages that match no binding')
    .action(create);
  ownServerCommand(group, 'delete <name>', 'delete an exchange with its bindings; queues keep their messages')
    .option(...YES)
    .action(remove);
  for (const [type, meaning] of [
    ['bind', 'send the matching messages of an exchange to a queue'],
    ['unbind', 'remove the binding with exactly this key and these arguments'],
  ] as const)
    ownServerCommand(group, `${type} <exchange> <queue>`, meaning)
      .option('--key <key>', 'routing key; for a topic exchange, a pattern with * and #', '')
      .option(
        '--argument <name=value>',
        `for a headers exchange: a header, or x-match=any; ${VALUE}`,
        collectArguments,
      )
      .option('--to-exchange', '<queue> is the name of another exchange', false)
      .action((source: string, name: string, flags: BindFlags) => changeBinding(type, source, name, flags));
  ownServerCommand(group, 'add', 'add the exchanges, queues and bindings of a file')
    .argument('<file>', 'file that `lockstep import rabbitmq` has written')
    .action(addDeclarations);
}

async function list(search: string | undefined, flags: Json): Promise<void> {
  const servers = await serversOf(flags.on, flags);
  const exchanges: ExchangeRow[] = [];
  for (let after: string | null = ''; after !== null;) {
    const query: Readonly<{ search: string; after: string }> = { search: search ?? '', after };
    const page = await readFromActive(servers, (client) =>
      client.get('/exchanges', { ...query, ...PAGE }, SLOW),
    );
    exchanges.push(...page.exchanges);
    after = page.next;
  }
  if (flags.json) console.log(jsonText({ exchanges }));
  else console.log(exchanges.length === 0 ? 'no exchange matches' : exchangeTable(exchanges).join('\n'));
}

/** Returns null if there is no such exchange, after printing that. */
async function exchangeNamed(name: string, flags: QueueFlags): Promise<ExchangeRow | null> {
  const { exchanges } = await readFromActive(await serversOf(flags.on, flags), (client) =>
    client.get('/exchanges', { name }),
  );
  const found = exchanges.find((one) => one.name === name);
  if (found !== undefined) return found;
  console.error(
    `there is no exchange ${quoteClientId(name)}; \`lockstep exchange list\` shows all exchanges`,
  );
  process.exitCode = exitCode('refused');
  return null;
}

async function bindingsOf(
  which: Readonly<{ source?: string; exchange?: string; search: string }>,
  flags: QueueFlags,
): Promise<BindingRow[]> {
  const servers = await serversOf(flags.on, flags);
  const bindings: BindingRow[] = [];
  for (let next: number | null = 0; next !== null;) {
    const from: number = next;
    const page = await readFromActive(servers, (client) =>
      client.get('/bindings', { ...which, ...PAGE, from }, SLOW),
    );
    bindings.push(...page.bindings);
    next = page.next;
  }
  return bindings;
}

async function show(name: string, text: string | undefined, flags: Json): Promise<void> {
  const exchange = await exchangeNamed(name, flags);
  if (exchange === null) return;
  const search = text ?? '';
  const targets = await bindingsOf({ source: name, search }, flags);
  const sources = await bindingsOf({ exchange: name, search }, flags);
  console.log(
    flags.json
      ? jsonText({ ...exchange, targets, sources })
      : [...exchangeLines(exchange), ...sources.map(sourceLine), ...targets.map(targetLine)].join('\n'),
  );
}

async function route(
  exchange: string,
  key: string,
  flags: Json & Readonly<{ header?: Arguments }>,
): Promise<void> {
  const report = await sendToActive(await serversOf(flags.on, flags), (client) =>
    client.post('/route', { exchange, key, headers: flags.header ?? [] }),
  );
  if (report.kind !== 'done') return printRefusal(report);
  const { queues, count, readsHeaders } = report;
  if (flags.json) return console.log(jsonText({ queues, count, readsHeaders }));
  const more = count > queues.length ? [`and ${countText(count - queues.length)} more`] : [];
  console.log([routeText(report), ...queues.map((name) => quoteClientId(name)), ...more].join('\n  '));
}

/** `same`: printed instead of `done` if nothing had to be changed. */
async function send(
  flags: QueueFlags,
  body: BodyOf<'POST /exchanges'>,
  done: string,
  same = done,
): Promise<void> {
  const report = await sendToActive(await serversOf(flags.on, flags), (client) =>
    client.post('/exchanges', body),
  );
  if (report.kind === 'done') console.log(report.changed > 0 ? done : same);
  else printRefusal(report);
}

function create(name: string, flags: CreateFlags): Promise<void> {
  const { type, transient, autoDelete: isAutoDelete, internal: isInternal, alternate = null } = flags;
  const exchange = { name, type, isDurable: !transient, isAutoDelete, isInternal, alternate, arguments: [] };
  const text = `the ${type} exchange ${quoteClientId(name)}`;
  return send(flags, { type: 'create', exchange }, `created ${text}`, `${text} already exists`);
}

async function remove(name: string, flags: QueueFlags): Promise<void> {
  const exchange = await exchangeNamed(name, flags);
  if (exchange === null) return;
  const text = `the exchange ${quoteClientId(name)} with ${countWithNoun(exchange.bindings, 'binding')}`;
  // The server refuses a predefined one.
  if (!exchange.isPredefined)
    await confirm(
      flags,
      `This deletes ${text}. Clients that publish to it then get an error.`,
      'deleting it',
    );
  await send(flags, { type: 'delete', name }, `deleted ${text}`);
}

function changeBinding(
  type: 'bind' | 'unbind',
  source: string,
  name: string,
  flags: BindFlags,
): Promise<void> {
  const target = { kind: flags.toExchange ? 'exchange' : 'queue', name } as const;
  const binding = { source, target, key: flags.key, arguments: flags.argument ?? [] };
  const [from, to] = [quoteClientId(source), `the ${target.kind} ${quoteClientId(name)}`];
  return type === 'bind'
    ? send(flags, { type, binding }, `bound ${to} to ${from}`, `${to} already has this binding`)
    : send(flags, { type, binding }, `removed the binding of ${to} to ${from}`);
}
