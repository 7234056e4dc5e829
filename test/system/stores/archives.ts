/**
 * The archived stores beside this file. Each archive has the share and both stores of a pair: the primary was killed, and
 * the secondary took over and was then stopped. make.ts adds an archive.
 */

/** What an archive has besides the sessions, users and rules of contents.ts, in the order in which releases added it. */
const PARTS = [
  'adoptedUser',
  'declaredQueue',
  'forward',
  'managedQueue',
  'amqp',
  'backoff',
  'queueForward',
  'stomp',
  'grants',
  'xa',
  'limits',
  'routing',
] as const;
type Part = (typeof PARTS)[number];

export type Archive = Readonly<{
  /** The commit that made it, or `format-N` if that was no release. */
  name: string;
  /** Null for a program between two releases. */
  release: string | null;
  format: number;
  parts: readonly Part[];
}>;

const upTo = (last: Part): Part[] => PARTS.slice(0, PARTS.indexOf(last) + 1);

export const ARCHIVES: readonly Archive[] = [
  { name: '432f819', release: '0.1.0', format: 1, parts: [] },
  { name: '781a3c7', release: null, format: 2, parts: upTo('adoptedUser') },
  { name: 'cecd219', release: '0.2.0', format: 2, parts: upTo('adoptedUser') },
  { name: 'd32beca', release: null, format: 3, parts: upTo('declaredQueue') },
  { name: '3be50bc', release: '0.3.0', format: 3, parts: upTo('forward') },
  { name: 'format-4', release: null, format: 4, parts: upTo('managedQueue') },
  { name: '5bef3e4', release: '0.4.0', format: 4, parts: upTo('amqp') },
  { name: 'format-5', release: null, format: 5, parts: upTo('backoff') },
  { name: '85f27d5', release: '0.5.0', format: 5, parts: upTo('queueForward') },
  { name: 'format-6', release: null, format: 6, parts: upTo('queueForward') },
  { name: '8152dfd', release: '0.6.0', format: 6, parts: upTo('grants') },
  { name: '25abd09', release: '0.7.0', format: 6, parts: upTo('grants') },
  { name: 'format-7', release: null, format: 7, parts: upTo('xa') },
  { name: '5e4ba37f', release: '0.8.0', format: 7, parts: upTo('xa') },
  { name: 'format-8', release: null, format: 8, parts: upTo('routing') },
];

export function archiveOf(nameOrRelease: string): Archive {
  const found = ARCHIVES.find(({ name, release }) => [name, release].includes(nameOrRelease));
  if (found === undefined) throw new Error(`archives.ts has no row for ${nameOrRelease}`);
  return found;
}
