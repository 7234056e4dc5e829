/** The releases that can share a pair. Source: PROTOCOL.md §2 Formats; CONTRIBUTING.md. */

/** The only earlier release with which a server works in one pair. */
export const LAST_RELEASE = '0.8.0';

/** What users are missing while their pair is upgrading, each as a noun phrase. */
export const NEEDS_CURRENT_FORMAT: readonly string[] = [
  'direct delivery of messages from clients with a failover URL',
  "AMQP 0-9-1, exchanges and RabbitMQ's password hashes",
  'the queue settings messageTtl, readyMax, readySizeMax and deadLetterExchange',
  'wills for full queues',
  'keeping the messages of prepared XA branches in queues with dropOldest',
  'committing an XA branch with very many subscribers in parts',
];

const numbersOf = (release: string): string => release.replace(/[-+].*/, '');

export const isOlderRelease = (release: string, other: string): boolean =>
  numbersOf(release).localeCompare(numbersOf(other), 'en', { numeric: true }) < 0;
