/**
 * Statements that no server test can cite, each with the reason, and with the server's reaction if a client
 * violates it. If the server can detect a violation, there is a test instead.
 */
import type { Reasons } from './coverage.ts';

export const notApplicable: Reasons = {
  'MQTT-2.3.1-2':
    'the client chooses its identifiers; one that is still in use is answered as a repeat (MQTT-4.3.3-2) or as a new message (MQTT-4.3.2-2).',
  'MQTT-2.3.1-3':
    'the client chooses its identifiers; a message that it sends again under another one is a new message to every server.',
  'MQTT-3.1.2-23': 'the client sends PINGREQ; one that does not is disconnected (MQTT-3.1.2-24).',
  'MQTT-3.8.3-2': 'filters with wildcards are supported.',
  'MQTT-4.5.0-2':
    'the client acknowledges; what it does not acknowledge keeps its place in the window and comes again on its next connection (MQTT-4.4.0-1).',
  'MQTT-7.0.0-1':
    'a Lockstep server connects to no other MQTT server; its peer is reached by a protocol of its own.',
  'MQTT-7.1.2-1': 'binds clients only.',

  'MQTT5-3.1.2-20': 'the client sends PINGREQ; one that does not is disconnected (MQTT5-3.1.2-22).',
  'MQTT5-3.1.2-21':
    'the client takes up the server keep-alive; one that does not is disconnected after one and a half of it (MQTT5-3.1.2-22).',
  'MQTT5-3.2.2-4': 'the client compares; a server can’t see what it remembers.',
  'MQTT5-3.2.2-5': 'the client discards; a server can’t see what it remembers.',
  'MQTT5-3.2.2-21':
    'the client takes up the server keep-alive; one that does not is disconnected after one and a half of it (MQTT5-3.1.2-22).',
  'MQTT5-3.3.2-10':
    'binds clients only; the server uses no alias beyond what the client allows (MQTT5-3.3.2-11).',
  'MQTT5-3.3.4-5':
    'a message comes in one copy to a session whose filters overlap, with all their identifiers (MQTT5-3.3.4-4).',
  'MQTT5-3.3.4-8': 'the client may send; a server can’t see what it holds back.',
  'MQTT5-4.5.0-2':
    'the client acknowledges; what it does not acknowledge keeps its place in the receive maximum and comes again on its next connection (MQTT5-4.4.0-1).',
  'MQTT5-4.6.0-1': 'binds clients only; messages are taken in the order in which they come.',
  'MQTT5-4.6.0-2': 'binds clients only; PUBACKs are taken in any order.',
  'MQTT5-4.6.0-3': 'binds clients only; PUBRECs are taken in any order.',
  'MQTT5-4.6.0-4': 'binds clients only; PUBRELs are taken in any order.',

  'AMQP-2.1-1': 'TCP, TLS and WebSocket guarantee it.',
  'AMQP-2.5.6-2':
    'the server’s own window does not depend on the client’s outgoing window, so it keeps no count of that.',
  'AMQP-2.6.3-4':
    'the server needs nothing of a client’s terminus; it reads only the outcomes that a source lists (AMQP-4.3-1).',
  'AMQP-2.6.5-3': 'the client resumes; the server treats every attach as a new link (AMQP-2.6.3-2).',
  'AMQP-2.6.6-1': 'a detach that the server starts always closes.',
  'AMQP-2.6.7-4': 'the server grants credit whatever is available, so it keeps no such count.',
  'AMQP-2.6.13-3':
    'the server keeps no unsettled deliveries beyond a link, so there are none that both have (AMQP-2.6.3-2).',
  'AMQP-2.7.1-8': 'the server needs no capability of a client.',
  'AMQP-2.7.3-2': 'the server sends no unsettled map, and does not read the client’s.',
  'AMQP-3.2.1-3': 'every queue keeps its messages on disk (AMQP-3.2.1-2).',
  'AMQP-3.2.1-4': 'there are ten priorities (AMQP-3.2.1-5).',
  'AMQP-3.2.4-1': 'the sender sets it; the server passes it on (AMQP-3.2-1), and sets none itself.',
  'AMQP-3.4.6-1':
    'the server resumes no deliveries; it sends unsettled messages again as new ones (AMQP-2.6.3-2).',
  'AMQP-4.4.2-1':
    'without transactional acquisition, no delivery to a client belongs to a transaction (AMQP-4.4.3-1).',
  'AMQP-4.4.3-2': 'there is no transactional acquisition (AMQP-4.4.3-1).',
  'AMQP-4.4.4-6': 'there is no transactional acquisition (AMQP-4.4.3-1).',
  'AMQP-5.2-2': 'binds clients only; a server can’t see what they check.',
  'AMQP-5.3.3-2': 'the client chooses; the server lists the most secure mechanism first.',
};
