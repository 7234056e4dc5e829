/**
 * Lists the keys whose change can cut somebody off or remove stored messages. server/preview/ finds out whether it does.
 * Its tests list all other keys, so that a new one must be decided.
 */

/** `stored`: it can remove messages or subscriptions, even of clients that are not connected. */
export type KeyEffect = 'clients' | 'stored';

const QUEUE = 'messagesMax|sizeMax|whenFull|whenExpired|deadLetterQueue|messageTtl|readyMax|readySizeMax';
const LISTENER = 'enabled|host|port|path|proxyProtocol';
const CERTIFICATES = 'certificateFile|clientCertificates|clientCaFile';

/** `*` stands for any name, and `|` separates the choices for one level. */
const PATTERNS: Readonly<Record<KeyEffect, readonly string[]>> = {
  stored: [
    'mqtt.queueMessagesMax|queueSizeMax|queueWhenFull|sessionExpiryMax',
    'access.anonymousName|virtualTopicRights|withoutRules',
    `queues.*.from|${QUEUE}`,
    `queueSettings.*.${QUEUE}`,
    'autoQueues.limits.*.messagesMax|sizeMax|whenFull|whenExpired',
    'virtualTopics.*.prefixes',
    'durableSubscriptions.whenFull|deleteAfter',
    'forwards.*.enabled|from|to|expired',
    'forwards.*.limits.messagesMax|sizeMax|ageMax|full',
  ],
  clients: [
    'memory.sizeMax',
    'addresses.*.address',
    `listeners.*.${LISTENER}`,
    `listeners.more.*.${LISTENER}|${CERTIFICATES}|kind|topicPrefix`,
    `tls.${CERTIFICATES}|sniDirectory|minVersion`,
    'mqtt.connectionsMax|packetSizeMax|topicSizeMax|topicLevelsMax|subscriptionsMax|localQueuesSizeMax',
    'mqtt.retainedMessagesMax|retainedSizeMax|retainedPerClientMax|retainAvailable',
    'mqtt.qosMax|clientIdRequired|whenDenied',
    'amqp.plainAddress|topicNames|saslMechanisms|plainWithoutTls|xaRecoveryUsers|virtualHosts',
    'amqp.messageSizeMax|sessionsMax|linksMax|transactionMessagesMax|transactionSizeMax',
    'access.anonymous|passwordless|certificateNames|temporaryRights',
    'access.certificateUsers.*.subjects',
    'autoQueues.countMax|subscriptionsMax|temporaryMax|temporaryPerUserMax|temporaryPerUserSizeMax',
    'autoQueues.declaredMax|exchangesMax|bindingsMax',
    'ldap',
  ],
};

/** `path`: that of a key, or of a name with keys below it. Returns null if its change has neither effect. */
export function effectOfKey(path: readonly string[]): KeyEffect | null {
  const matches = (pattern: string): boolean =>
    pattern.split('.').every((names, n) => {
      const name = path[n];
      return name === undefined || names === '*' || names.split('|').includes(name);
    });
  return (['stored', 'clients'] as const).find((effect) => PATTERNS[effect].some(matches)) ?? null;
}
