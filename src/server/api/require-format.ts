/** Puts a higher format of the stores into use for a command, if the operator agrees. Source: PROTOCOL.md §2 Formats. */
import * as z from 'zod';
import type { ApiRefusal } from '../../admin/index.ts';
import { releasesOf, type Feature } from '../../base/index.ts';
import { unconfirmedResult, withCommitTimeout } from '../commit-timeout.ts';
import type { ServerContext } from '../context.ts';
import { queueApiErrors } from '../errors.ts';
import { refusedResult, refuseUnlessActive } from './admin-endpoint.ts';

export const raiseFormatSchema = z
  .boolean()
  .optional()
  .describe(
    'True: the pair may start to use the format of the stores that this command needs, which is permanent. Without it, the first such command is refused with LS_QUEUE_FORMAT.',
  );

/** Returns null if this server is active and may propose the operations of this feature now. */
export async function requireFormat(
  server: ServerContext,
  feature: Feature,
  { raiseFormat = false }: Readonly<{ raiseFormat?: boolean | undefined }>,
): Promise<ApiRefusal | null> {
  const { formats } = server.replication;
  if (formats.has(feature)) return null;
  // The operator is asked only if the answer can have an effect.
  if (!raiseFormat && formats.whyNotRaise(feature) === null)
    return refusedResult('LS_QUEUE_FORMAT', queueApiErrors.LS_QUEUE_FORMAT(feature));
  const whyNot = await withCommitTimeout(server.clock, formats.raise(feature));
  if (whyNot === 'unconfirmed') return unconfirmedResult();
  if (whyNot !== null)
    return refusedResult('LS_QUEUE_RELEASES', queueApiErrors.LS_QUEUE_RELEASES(feature, whyNot));
  server.log.write({
    level: 'info',
    text: `The stores now have the format of release ${releasesOf(feature).first}, which release ${releasesOf(feature).previous} does not open`,
  });
  return refuseUnlessActive(server);
}
