/**
 * Defines the header that marks a batch of changes to users and rules, for example those of a file. A batch gets one
 * event.
 */
import type { IncomingMessage } from 'node:http';

export const BATCH_HEADER = 'lockstep-batch';

export type ChangeBatch = Readonly<{ id: string; isLast: boolean }>;

export const formatBatchHeader = ({ id, isLast }: ChangeBatch): string => `${id} ${isLast ? 'last' : 'more'}`;

/** Returns null if the change does not belong to a batch. */
export function parseBatchHeader({ headers }: Pick<IncomingMessage, 'headers'>): ChangeBatch | null {
  const [, id, marker] = /^([0-9a-f]{16}) (more|last)$/.exec(String(headers[BATCH_HEADER] ?? '')) ?? [];
  return id === undefined ? null : { id, isLast: marker === 'last' };
}
