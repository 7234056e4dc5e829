/**
 * Converts the static queues of network connectors to forwards. These speak AMQP, and only the operator knows whether the
 * other broker does, so they are off. Source: docs/setup/from-activemq.md.
 */
import { exposesCredential } from '../../base/index.ts';
import { profileOptions } from '../../profile/index.ts';
import { freeName } from '../imported.ts';
import { refusedKeys, type ProfileValues } from '../profile-values.ts';
import type { ImportContext } from './context.ts';
import { covers, destinationsIn, type Destination } from './destinations.ts';
import type { Element } from './element.ts';

const MANUAL = 'docs/features/queue-forwards.md';
const NAME_CHARACTERS_MAX = 20;

/** Leaves the connectors that give no forward to `accountForRest`. */
export async function importNetworkConnectors(context: ImportContext): Promise<void> {
  const forwards = new Map<string, ProfileValues>();
  for (const connector of context.broker.descendants().filter(({ name }) => name === 'networkConnector'))
    await importConnector(context, connector, forwards);
  if (forwards.size > 0) context.set('forwards', Object.fromEntries(forwards));
}

async function importConnector(
  context: ImportContext,
  connector: Element,
  forwards: Map<string, ProfileValues>,
): Promise<void> {
  // Nothing counts as used before there is a forward.
  const valueOf = (element: Element, name: string): string | null =>
    context.conf.resolved(element.peek(name) ?? '', element.at(name));
  const listed = (list: string): Destination[] =>
    connector.children
      .filter(({ name }) => name === list)
      .flatMap(({ children }) => children)
      .flatMap((one) =>
        destinationsIn(valueOf(one, 'physicalName') ?? '>', one.name === 'queue' ? 'queue' : 'topic'),
      );
  const uri = valueOf(connector, 'uri')?.trim() ?? '';
  const to = addressesIn(uri);
  const excluded = listed('excludedDestinations');
  const wanted = listed('staticallyIncludedDestinations').filter(
    ({ kind, name }) => !excluded.some((one) => one.kind === kind && covers(one.name, name)),
  );
  const [user, password] = [valueOf(connector, 'userName'), valueOf(connector, 'password')];
  const common = { enabled: false, to, ...(user ? { user } : {}) };
  const made = new Map<string, string>();
  for (const { kind, name: queue } of wanted) {
    const forward = { ...common, from: `$queue/${queue}` };
    const isPossible =
      kind === 'queue' && !/[*>]/.test(queue) && forwards.size < profileOptions.forwards.countMax;
    if (!isPossible || made.has(queue) || (await refusedKeys('forwards', { tried: forward })).length > 0)
      continue;
    const word = queue
      .toLowerCase()
      .replace(/[^a-z\d]+/g, '-')
      .slice(0, NAME_CHARACTERS_MAX);
    const name = freeName(`bridge-${word}`.replace(/-+$/, ''), (one) => forwards.has(one));
    const passwordFile = user && password ? context.addFile(`${name}-password`, `${password}\n`) : null;
    forwards.set(name, { ...forward, ...(passwordFile === null ? {} : { passwordFile }) });
    made.set(queue, name);
  }
  if (made.size === 0) return;

  const loss = (text: string): void => connector.remark('loss', text);
  for (const [queue, name] of made)
    loss(
      `the messages of ${queue} stay in the pair until you turn on the forward ${name}. It needs AMQP at the other broker, and assumes ${to.join(' or ')}. Check that with lockstep forward try ${name}, then set forwards.${name}.enabled: true (${MANUAL})`,
    );
  for (const { kind, name } of wanted.filter((one) => one.kind === 'topic' || !made.has(one.name)))
    loss(
      `the ${kind} ${name} has no forward. Add one for each queue or topic that it stands for (${MANUAL})`,
    );
  if (valueOf(connector, 'staticBridge') !== 'true')
    loss(
      'other destinations no longer follow the consumers of the other broker. Add a forward for each that should',
    );
  if (valueOf(connector, 'duplex') === 'true')
    loss(
      'it was duplex, but no messages come from the other broker. Add a forward with fetch.from for each queue that should',
    );
  if (to.length > 1 && !/^masterslave:|failover:/.test(uri))
    connector.remark(
      'differs',
      'its brokers shared the messages, but a forward sends all to the first that responds',
    );
  if (user === null || password === null)
    connector.remark('rights', 'its login is unknown. Set user and passwordFile of its forwards');
  if (user && password && to.some((one) => exposesCredential(one, true)))
    connector.remark(
      'differs',
      'its forwards send no password without TLS. Use amqps://, or set their passwordWithoutTls: true',
    );
  if (to.some((one) => one.startsWith('amqps:')))
    connector.remark(
      'differs',
      'if the other broker has a private authority or needs a client certificate, set caFile, certificateFile and keyFile of its forwards',
    );
  connector.close(
    'translated',
    `the forwards ${[...made.values()].join(', ')}. Its other settings do not apply to them`,
  );
}

/** Returns AMQP's usual address on each host of a fixed list. Logins and options stay out, because the report shows the result. */
function addressesIn(uri: string): string[] {
  if (!/^(?:static|masterslave):/.test(uri)) return [];
  const found = uri.matchAll(
    /(?<=[(,:]\s*|:\/\/)(tcp|ssl|(?:nio|auto)[+a-z]*):\/\/(?:[^\s,()?]*@)?([\w.-]+|\[[\da-f:]+\]):\d+(?=[\s,)?/]|$)/gi,
  );
  const addresses = [...found].map(([, scheme = '', host]) =>
    scheme.endsWith('ssl') ? `amqps://${host}:5671` : `amqp://${host}:5672`,
  );
  return [...new Set(addresses)];
}
