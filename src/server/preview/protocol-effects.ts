/** Finds the connected clients that do something which new settings of the protocols would refuse. */
import { bytesText, countText, QUEUES, type SlicedWork } from '../../base/index.ts';
import { excessOf } from '../../core/broker/index.ts';
import { parseAddress, writtenAddress } from '../../core/translation/index.ts';
import type { Connection } from '../../runtime/connections/index.ts';
import type { ServerCore } from '../../runtime/server/index.ts';
import { checkClients, quoted, type ClientCheck } from './affected.ts';
import type { Profiles } from './listener-effects.ts';

type Deps = Pick<ServerCore, 'connections' | 'amqp' | 'access'>;
type JmsClient = ReturnType<Deps['amqp']['clientsOf']>[number];

const isMqtt = ({ listener }: Connection): boolean => listener.protocol === 'mqtt';
const sentTo = ({ traffic }: Connection): string[] =>
  Array.from(traffic.addresses.all(), ({ address }) => address);
const firstText = (name: string | undefined): string | false => name !== undefined && quoted(name);

/** Returns the check for a limit that is lower than before. */
function above<C>(
  [had, max]: readonly [number, number],
  predicate: string,
  amountOf: (client: C) => number,
  text: (amount: number) => string = countText,
): ClientCheck<C> | false {
  return max < had && { predicate, concerns: (client) => amountOf(client) > max && text(amountOf(client)) };
}

/** Names those above a limit of connections. `key`: the setting that lowers it. */
export function surplusEffects(
  { connections }: Deps,
  limits: readonly [number, number],
  key: string,
): SlicedWork<string[]> {
  let count = 0;
  const [had, max] = limits;
  return checkClients(connections.connected(), (one) => one, [
    max < had && {
      predicate: `above ${key} will find no place after a reconnection, for example`,
      concerns: () => (count += 1) > max,
    },
  ]);
}

export function* mqttEffects(
  deps: Deps,
  { before: { mqtt: had }, next: { mqtt } }: Profiles,
): SlicedWork<string[]> {
  const { connections, amqp, access } = deps;
  const isTooLong = (topic: string): boolean =>
    excessOf(topic, { bytesMax: mqtt.topicSizeMax, levelsMax: mqtt.topicLevelsMax }) !== null;
  const jmsClients = new Map<Connection, JmsClient>();
  for (const client of amqp.clients()) {
    jmsClients.set(client.connection, client);
    yield;
  }
  const topicsOf = (connection: Connection): string[] => [
    ...Array.from(connection.session?.subscriptions.values() ?? [], ({ filter }) => filter),
    ...Array.from(jmsClients.get(connection)?.topicUses() ?? [], ({ filter }) => filter),
    ...sentTo(connection).filter((address) => isMqtt(connection) || !address.startsWith(QUEUES)),
  ];
  return yield* checkClients(connections.connected(), (one) => one, [
    (mqtt.topicSizeMax < had.topicSizeMax || mqtt.topicLevelsMax < had.topicLevelsMax) && {
      predicate: 'will be refused topics in use that are too long for the new limits',
      concerns: (connection) => topicsOf(connection).some(isTooLong),
    },
    above(
      [had.subscriptionsMax, mqtt.subscriptionsMax],
      'will be refused subscriptions above mqtt.subscriptionsMax',
      (one: Connection) => one.session?.subscriptions.size ?? jmsClients.get(one)?.consumers ?? 0,
    ),
    mqtt.clientIdRequired &&
      !had.clientIdRequired && {
        predicate: 'without a client ID will be refused at the next login',
        concerns: ({ traffic, remote }) => traffic.habits.isIdAssigned && remote,
      },
    // A packet is larger than its payload.
    above(
      [had.packetSizeMax - 1, mqtt.packetSizeMax - 1],
      'will be refused messages as large as before, from the next connection on',
      (one: Connection) => (isMqtt(one) ? one.traffic.habits.messageBytes : 0),
      bytesText,
    ),
    above(
      [had.qosMax, mqtt.qosMax],
      'will be refused messages and wills above mqtt.qosMax, from the next connection on',
      ({ traffic }: Connection) => traffic.habits.qos,
      (qos) => `QoS ${qos}`,
    ),
    had.retainAvailable &&
      !mqtt.retainAvailable && {
        predicate: 'will be refused retained messages and wills, from the next connection on',
        concerns: ({ traffic }) => traffic.habits.hasRetained,
      },
    had.whenDenied === 'drop' &&
      mqtt.whenDenied === 'disconnect' && {
        predicate: 'will be disconnected for messages that the rules deny',
        concerns: ({
          identity,
          traffic: {
            habits: { deniedTopic: topic },
          },
        }) => identity !== null && topic !== null && !access.mayPublish(identity, topic) && quoted(topic),
      },
  ]);
}

/** These settings need a restart. */
export function amqpEffects(
  { amqp: service }: Deps,
  { before, next: { amqp } }: Profiles,
): SlicedWork<string[]> {
  const had = before.amqp;
  const isChanged = (key: keyof typeof amqp): boolean => had[key] !== amqp[key];
  const limit = (
    key: 'messageSizeMax' | 'transactionSizeMax' | 'transactionMessagesMax',
    what: string,
    habit: 'messageBytes' | 'transactionBytes' | 'transactionMessages',
  ): ClientCheck<JmsClient> | false =>
    above(
      [had[key], amqp[key]],
      `will be refused ${what} as large as before, because of amqp.${key}`,
      ({ connection }) => connection.traffic.habits[habit],
      habit === 'transactionMessages' ? countText : bytesText,
    );
  const isRenamed = ({ addressing: { naming } }: JmsClient, address: string): boolean => {
    const { name } = writtenAddress(address, naming);
    const found = parseAddress(name, 'topic', 'receive', { ...naming, topicNames: amqp.topicNames });
    return 'why' in found || found.address !== address;
  };
  return checkClients(service.clients(), ({ connection }) => connection, [
    isChanged('plainWithoutTls') &&
      amqp.plainWithoutTls === 'deny' && {
        predicate: 'will no longer be able to send a password without TLS',
        concerns: ({ connection: { login } }) => login.sent.hasPassword && !login.origin.hasTls,
      },
    isChanged('saslMechanisms') &&
      amqp.saslMechanisms !== 'all' && {
        predicate: `will have to log in with ${amqp.saslMechanisms}, in place of the mechanism in use`,
        concerns: ({ connection: { listener, login, identity } }) =>
          listener.protocol === 'amqp' &&
          (amqp.saslMechanisms === 'PLAIN'
            ? identity?.loginMethod.kind === 'password' && login.sent.userName === null
            : login.sent.hasPassword),
      },
    isChanged('plainAddress') && {
      predicate: `will use a ${amqp.plainAddress} for an address without a prefix`,
      concerns: ({ addressing }) =>
        addressing.hasPlainAddress && addressing.naming.plainAddress !== amqp.plainAddress,
    },
    isChanged('topicNames') && {
      predicate: 'will no longer reach the same topics, because of amqp.topicNames',
      concerns: (client) =>
        client.terms.isActiveMq !== true &&
        firstText(
          [...Array.from(client.topicUses(), ({ filter }) => filter), ...sentTo(client.connection)].find(
            (address) => !address.startsWith('$') && isRenamed(client, address),
          ),
        ),
    },
    limit('messageSizeMax', 'messages', 'messageBytes'),
    limit('transactionSizeMax', 'transactions', 'transactionBytes'),
    limit('transactionMessagesMax', 'transactions', 'transactionMessages'),
    // The server does not know here how the links are spread over the sessions.
    ...(['sessionsMax', 'linksMax'] as const).map((key) =>
      above(
        [had[key], amqp[key]],
        `with more producers and consumers than amqp.${key} may be refused some`,
        ({ producers, consumers }: JmsClient) => producers + consumers,
      ),
    ),
    had.xaRecoveryUsers.some((user) => !amqp.xaRecoveryUsers.includes(user)) && {
      predicate: 'will no longer recover the XA branches of other users',
      concerns: ({ owner: { user }, context }) =>
        user !== null && context.amqp.xaRecoveryUsers.includes(user) && !amqp.xaRecoveryUsers.includes(user),
    },
  ]);
}
