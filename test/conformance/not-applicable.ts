/**
 * Statements that no server test can cite, each with the reason, and with the server's reaction if a client
 * violates it. If the server can detect a violation, there is a test instead.
 */
import type { Reasons } from './coverage.ts';

export const notApplicable: Reasons = {
  'MQTT-2.3.1-2':
    'Lockstep treats an identifier that is still in use as a repeat with QoS 2 (MQTT-4.3.3-2), and as a new message with QoS 1 (MQTT-4.3.2-2).',
  'MQTT-2.3.1-3':
    'A server can’t distinguish a message that is resent with another identifier from a new message.',
  'MQTT-3.1.2-23':
    'Lockstep disconnects a client that sends nothing for 1.5 times its keep-alive (MQTT-3.1.2-24).',
  'MQTT-3.8.3-2': 'Lockstep supports wildcards.',
  'MQTT-4.5.0-2':
    'Lockstep keeps an unacknowledged message in flight, and resends it on the client’s next connection (MQTT-4.4.0-1).',
  'MQTT-7.0.0-1':
    'This statement applies to Lockstep, because a [forward](../features/forwards.md) is an MQTT client. The tests of forwards don’t check the specification statement by statement.',
  'MQTT-7.1.2-1': 'A server can’t check which transports a client supports.',

  'MQTT5-3.1.2-20':
    'Lockstep disconnects a client that sends nothing for 1.5 times its keep-alive (MQTT5-3.1.2-22).',
  'MQTT5-3.1.2-21':
    'Lockstep disconnects a client that sends nothing for 1.5 times the server keep-alive (MQTT5-3.1.2-22).',
  'MQTT5-3.2.2-4': 'A server can’t see a client’s session state.',
  'MQTT5-3.2.2-5': 'A server can’t see a client’s session state.',
  'MQTT5-3.2.2-21':
    'Lockstep disconnects a client that sends nothing for 1.5 times the server keep-alive (MQTT5-3.1.2-22).',
  'MQTT5-3.3.2-10': 'Lockstep sends only topic aliases that the client allows (MQTT5-3.3.2-11).',
  'MQTT5-3.3.4-5': 'Lockstep sends one copy with all the subscription identifiers (MQTT5-3.3.4-4).',
  'MQTT5-3.3.4-8': 'A server can’t see which packets a client delays.',
  'MQTT5-4.5.0-2':
    'Lockstep keeps an unacknowledged message in flight, and resends it on the client’s next connection (MQTT5-4.4.0-1).',
  'MQTT5-4.6.0-1': 'Lockstep processes messages in the order in which they arrive.',
  'MQTT5-4.6.0-2': 'Lockstep accepts PUBACK packets in any order.',
  'MQTT5-4.6.0-3': 'Lockstep accepts PUBREC packets in any order.',
  'MQTT5-4.6.0-4': 'Lockstep accepts PUBREL packets in any order.',

  'AMQP-2.1-1': 'TCP, TLS and WebSocket guarantee the order.',
  'AMQP-2.5.6-2':
    'Lockstep does not track the client’s outgoing window, because its own window does not depend on that value.',
  'AMQP-2.6.3-4':
    'The server has no requirements for a client’s terminus. It reads only the outcomes that a source lists (AMQP-4.3-1).',
  'AMQP-2.6.5-3': 'Lockstep treats every `attach` as a new link (AMQP-2.6.3-2).',
  'AMQP-2.6.6-1': 'When Lockstep starts a `detach`, it always closes the link.',
  'AMQP-2.6.7-4':
    'Lockstep keeps no such count. It grants credit regardless of how many messages are available.',
  'AMQP-2.6.13-3': 'Lockstep keeps no unsettled deliveries after a link is detached (AMQP-2.6.3-2).',
  'AMQP-2.7.1-8': 'The server needs no capability from a client.',
  'AMQP-2.7.3-2': 'Lockstep sends no unsettled map, and does not read the entries of a client’s map.',
  'AMQP-3.2.1-3': 'Every queue keeps its messages on disk (AMQP-3.2.1-2).',
  'AMQP-3.2.1-4': 'Lockstep has ten priority levels (AMQP-3.2.1-5).',
  'AMQP-3.2.4-1':
    'The message’s sender chooses the `content-encoding`. Lockstep passes the value on (AMQP-3.2-1).',
  'AMQP-3.4.6-1':
    'Lockstep resumes no deliveries. It sends unsettled messages again as new deliveries (AMQP-2.6.3-2).',
  'AMQP-4.4.2-1':
    'No delivery to a client belongs to a transaction, because Lockstep does not support transactional acquisition (AMQP-4.4.3-1).',
  'AMQP-4.4.3-2': 'Lockstep does not support transactional acquisition (AMQP-4.4.3-1).',
  'AMQP-4.4.4-6': 'Lockstep does not support transactional acquisition (AMQP-4.4.3-1).',
  'AMQP-5.2-2': 'A server can’t see whether a client validates the certificate.',
  'AMQP-5.3.3-2': 'The choice is the client’s. Lockstep lists the most secure mechanism first.',
};
