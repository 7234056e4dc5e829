/** The label by which destinations know a pair. */
/** The label by which other brokers know this pair. */
const NAME_MAX = 32;

/**
 * Identifies a pair uniquely. Its name is not enough, because many pairs keep the name that the setup suggests.
 * Other brokers see the label in client IDs, so it has only characters that all of them accept.
 */
export const pairLabel = (name: string, pairId: string): string =>
  `${name.replaceAll(/[^\w-]+/g, '-').slice(0, NAME_MAX)}-${pairId.slice(0, 8)}`;
