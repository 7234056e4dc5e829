/** The text of an XID, by which the broker and its operators know a branch: `format:global:branch`, the last two in hex. */
import { LIMITS } from '../../base/index.ts';
import type { XaTransactionId } from './commands.ts';

/** A longer XID is refused, so its start is enough. */
const hex = (part: Buffer | null): string => part?.toString('hex', 0, LIMITS.xidBytes + 1) ?? '';

export const xidText = ({ format, global, branch }: XaTransactionId): string =>
  `${format}:${hex(global)}:${hex(branch)}`;

export function xidFrom(text: string): XaTransactionId & Readonly<Record<'global' | 'branch', Buffer>> {
  const [format, global = '', branch = ''] = text.split(':');
  return {
    kind: 'XaTransactionId',
    format: Number(format),
    global: Buffer.from(global, 'hex'),
    branch: Buffer.from(branch, 'hex'),
  };
}
