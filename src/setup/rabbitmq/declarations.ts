/** Converts RabbitMQ's exchanges, queues and bindings, so that the declarations of their programs agree with them. */
import {
  checkedArguments,
  countWithNoun,
  escapeName,
  exchangeName,
  isQuorum,
  prefixOfHost,
  QUEUE_ARGUMENTS,
  queueArgumentIssue,
  textIn,
  writtenName,
  type Arguments,
} from '../../base/index.ts';
import { exchangeSchema, type DeclarationLists } from '../../reports/index.ts';
import { placeOf, type Definitions, type Note, type Table } from './definitions.ts';

type Exchange = DeclarationLists['exchanges'][number];
type Queue = DeclarationLists['queues'][number];
type Binding = DeclarationLists['bindings'][number];

export const argumentsIn = (table: Table): Arguments | string =>
  checkedArguments(Object.entries(table).map(([name, value]) => [name, JSON.stringify(value)]));

/** `hosts`: the virtual hosts that are imported. */
export function declarationsOf(
  definitions: Definitions,
  hosts: readonly string[],
  note: Note,
): DeclarationLists {
  /** `convert` returns a text that says why an item is left out, or null if it needs no import. */
  const each = <Given extends Readonly<{ name: string; vhost: string }>, Made extends object>(
    kind: string,
    all: readonly Given[],
    convert: (given: Given, tell: (text: string) => void) => Made | string | null,
  ): Made[] =>
    all.flatMap((given) => {
      const tell = (text: string): void => note(placeOf(kind, given), text);
      const made = hosts.includes(given.vhost) ? convert(given, tell) : null;
      if (typeof made === 'string') tell(`left out with its bindings: ${made}`);
      return typeof made === 'string' || made === null ? [] : [made];
    });
  const lasting = definitions.queues.filter((queue) => !queue.auto_delete && !queue.name.startsWith('amq.'));
  if (lasting.length < definitions.queues.length)
    note(
      countWithNoun(definitions.queues.length - lasting.length, 'auto-delete or server-named queue'),
      'left out with the bindings. Consumers declare such queues themselves',
    );
  const quorumHosts = definitions.vhosts
    .filter((host) => (host.default_queue_type ?? host.metadata?.default_queue_type) === 'quorum')
    .map(({ name }) => name);
  for (const name of quorumHosts)
    note(
      `virtual host ${name}`,
      'Lockstep has no default queue type, so its queues come without x-queue-type. If a program sends that argument, add it to its queue in exchanges.json',
    );
  const exchanges = each('exchange', definitions.exchanges, exchangeOf);
  const queues = each('queue', lasting, (queue, tell) =>
    queueOf(queue, quorumHosts.includes(queue.vhost), tell),
  );
  const names = {
    exchange: new Set(exchanges.map(({ name }) => name)),
    queue: new Set(queues.map(({ name }) => name)),
  };
  const bindings = definitions.bindings.flatMap((given): Binding[] => {
    const { vhost, destination_type: kind, routing_key: key } = given;
    // Each queue has such a binding to the default exchange.
    if (given.source === '' || !hosts.includes(vhost)) return [];
    const [source, name] = [nameIn(vhost, given.source), nameIn(vhost, given.destination)];
    const isExchange = (one: string): boolean =>
      names.exchange.has(one) || /^amq\.(?!rabbitmq\.)/.test(writtenName(one));
    const all = argumentsIn(given.arguments);
    const why = given.source.startsWith('amq.rabbitmq.')
      ? "Lockstep does not have RabbitMQ's own exchanges"
      : all;
    if (typeof why === 'string') note(`binding of ${name} to ${source}`, `left out: ${why}`);
    const hasEnds = isExchange(source) && (kind === 'queue' ? names.queue.has(name) : isExchange(name));
    return hasEnds && typeof all !== 'string'
      ? [{ source, target: { kind, name }, key, arguments: all }]
      : [];
  });
  return { exchanges, queues, bindings };
}

const nameIn = (vhost: string, written: string): string => prefixOfHost(vhost) + escapeName(written);

function exchangeOf(given: Definitions['exchanges'][number]): Exchange | string | null {
  if (given.name === '' || given.name.startsWith('amq.')) return null;
  const type = exchangeSchema.shape.type.options.find((one) => one === given.type);
  if (type === undefined) return `Lockstep does not have the type ${given.type}`;
  const all = argumentsIn(given.arguments);
  if (typeof all === 'string') return all;
  const alternate = textIn(all, 'alternate-exchange');
  return {
    name: nameIn(given.vhost, given.name),
    type,
    isDurable: given.durable,
    isAutoDelete: given.auto_delete,
    isInternal: given.internal,
    alternate: alternate === undefined ? null : exchangeName(prefixOfHost(given.vhost), alternate),
    arguments: all,
  };
}

/** `isQuorumByDefault`: RabbitMQ has added the type, and programs probably don't send it. */
function queueOf(
  given: Definitions['queues'][number],
  isQuorumByDefault: boolean,
  tell: (text: string) => void,
): Queue | string {
  const type = given.type === 'quorum' || given.type === 'stream' ? { 'x-queue-type': given.type } : {};
  const found = argumentsIn({ ...type, ...given.arguments });
  if (typeof found === 'string') return found;
  const all =
    isQuorumByDefault && isQuorum(found) ? found.filter(([name]) => name !== 'x-queue-type') : found;
  const issue = queueArgumentIssue(all);
  if (issue !== null) return issue;
  const ignored = all
    .map(([name]) => name)
    .filter((name) => name.startsWith('x-') && !QUEUE_ARGUMENTS.includes(name));
  if (ignored.length > 0) tell(`these arguments have no effect: ${ignored.join(', ')}`);
  return {
    name: nameIn(given.vhost, given.name),
    isDurable: given.durable,
    isAutoDelete: false,
    arguments: all,
  };
}
