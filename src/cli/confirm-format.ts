/** Asks the operator before a command first needs a higher format of the stores. */
import { AdminError, adminErrors } from '../admin/index.ts';
import type { Feature } from '../base/index.ts';
import { formatWarning, usesFormat } from '../core/verdict/index.ts';
import { readFromActive, type Servers } from './access/active-server.ts';
import { requireConfirmation } from './terminal/confirm.ts';

export const YES_TO_FORMAT = [
  '--yes',
  'change the format of the stores without asking, if this is the first such command',
  false,
] as const;

/**
 * Returns the request's `raiseFormat`. Rejects if the operator does not agree, or if the active server is too old.
 * `own`: what the command asks in any case, so that the operator answers only once.
 */
export async function confirmFormat(
  servers: Servers,
  feature: Feature,
  { yes = false }: Readonly<{ yes?: boolean }>,
  own?: Readonly<{ question: string; what: string }>,
): Promise<boolean> {
  const report = await readFromActive(servers, async (client) => ({
    ...(await client.get('/declared-queues', { only: 'yes' })),
    address: client.address,
  }));
  const isInUse = usesFormat(report, feature);
  if (isInUse === null)
    throw new AdminError('LS_ADMIN_OLD', adminErrors.LS_ADMIN_OLD(report.address, 'upgrade that server'));
  const lines = [...(own === undefined ? [] : [own.question]), ...(isInUse ? [] : [formatWarning(feature)])];
  if (lines.length > 0)
    await requireConfirmation(lines.join('\n'), own?.what ?? 'the new format', {
      flag: '--yes',
      isConfirmed: yes,
    });
  return !isInUse;
}
