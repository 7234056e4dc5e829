/** The reasons for which a new message is not admitted. */

/**
 * `unknown`: its topic names a queue that does not exist. `selectors`: see selector-budget.ts. `quota`: the temporary
 * queues of its recipient's user are full.
 */
export type QueueRefusal = 'unknown' | 'tooLarge' | 'selectors' | 'quota';

/** `retained`, `memory`: a limit, or the memory of the state, does not let it be retained. `why`: for people, to follow "because". */
export type Refused = Readonly<{
  reason: QueueRefusal | 'topic' | 'retained' | 'memory' | 'diskFull' | 'full';
  why: string;
}>;

/** Returns true if the message itself is the cause, so that waiting does not help. */
export const isPermanent = ({ reason }: Refused): boolean =>
  reason === 'topic' || reason === 'tooLarge' || reason === 'selectors';

/** Returns true if it may still go to subscribers. */
export const refusesOnlyRetaining = ({ reason }: Refused): boolean =>
  reason === 'retained' || reason === 'memory';
