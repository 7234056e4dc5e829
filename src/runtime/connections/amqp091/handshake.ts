/** What the server offers when a connection starts, and what the client answers. Source: AMQP 0-9-1 §1.4.2.1, §1.4.2.2. */
import { amqp, amqpText, type AmqpValue } from '../../../core/amqp/index.ts';
import { readTable, tableOf, type MethodDraft, type MethodOf } from '../../../core/amqp091/index.ts';
import type { Refusal } from '../jms/errors.ts';
import { inQuotes, violation } from './errors.ts';

/** Those of RabbitMQ, except for the priorities of consumers. pika refuses confirms without them. */
const CAPABILITIES = [
  'publisher_confirms',
  'exchange_exchange_bindings',
  'basic.nack',
  'consumer_cancel_notify',
  'connection.blocked',
  'authentication_failure_close',
  'per_consumer_qos',
  'direct_reply_to',
];

const NAME_LENGTH_MAX = 100;

export const connectionStart = (version: string, pair: string, hasCertificate: boolean): MethodDraft => ({
  name: 'connection.start',
  major: 0,
  minor: 9,
  properties: tableOf([
    ['capabilities', amqp.map(CAPABILITIES.map((name) => [name, true]))],
    ['cluster_name', pair],
    ['platform', 'Node.js'],
    ['product', 'Lockstep'],
    ['version', version],
  ]),
  mechanisms: Buffer.from(`PLAIN AMQPLAIN${hasCertificate ? ' EXTERNAL' : ''}`),
  locales: Buffer.from('en_US'),
});

export type Greeting = Readonly<{
  userName: string | null;
  password: string | null;
  /** The name that its program has given to the connection; null: none. */
  connectionName: string | null;
  wantsCancel: boolean;
  wantsBlocked: boolean;
}>;

/** Throws `WireError`. */
export function greetingOf({
  properties,
  mechanism,
  response,
}: MethodOf<'connection.start-ok'>): Greeting | Refusal {
  const client = readTable(properties);
  const capabilities = client.get('capabilities');
  const entries = typeof capabilities === 'object' && capabilities?.type === 'map' ? capabilities.value : [];
  const has = (wanted: string): boolean => entries.some(([name, value]) => name === wanted && value === true);
  const login = loginOf(mechanism, response);
  if (login === null)
    return violation(
      'COMMAND_INVALID',
      `the client chose the unknown mechanism ${inQuotes(mechanism)}. Use PLAIN`,
    );
  return {
    userName: amqpText(login[0]),
    password: amqpText(login[1]),
    connectionName:
      amqpText(client.get('connection_name'))
        ?.replace(/[^\w.@:-]+/g, '_')
        .slice(0, NAME_LENGTH_MAX) || null,
    wantsCancel: has('consumer_cancel_notify'),
    wantsBlocked: has('connection.blocked'),
  };
}

/** Returns the user's name and the password; null for an unknown mechanism. */
function loginOf(mechanism: string, response: Buffer): readonly (AmqpValue | undefined)[] | null {
  if (mechanism === 'PLAIN') return response.toString().split('\0').slice(1);
  if (mechanism !== 'AMQPLAIN') return mechanism === 'EXTERNAL' || mechanism === 'ANONYMOUS' ? [] : null;
  const table = readTable(response);
  return [table.get('LOGIN'), table.get('PASSWORD')];
}
