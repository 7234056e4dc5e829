/**
 * Reloads the certificates. Existing connections are not affected. If a file is invalid, the previous certificates
 * stay in use.
 */
import { resultSchema } from '../../admin/index.ts';
import { NetError, netErrors } from '../../io/net/index.ts';
import type { ServerContext } from '../context.ts';
import { endpoint, reasonSchema, refusedResult } from './admin-endpoint.ts';

const responseSchema = resultSchema({});

export const reloadEndpoint = endpoint({
  role: 'run',
  meaning: 'Reloads the certificates.',
  requestSchema: reasonSchema,
  responseSchema,
  event: ({ why }) => ({ order: 'reload', why }),
  handle: (server, { why }) => reloadCertificates(server, why),
});

export async function reloadCertificates(
  { certificates, log }: Pick<ServerContext, 'certificates' | 'log'>,
  why: string,
) {
  log.write({ level: 'info', text: `Reloading the certificates: ${why}` });
  try {
    if (certificates.length === 0) throw new NetError('LS_TLS_NOT_USED', netErrors.LS_TLS_NOT_USED());
    for (const each of certificates) await each.reload();
    return { kind: 'done' } as const;
  } catch (error) {
    if (!(error instanceof NetError)) throw error;
    // SIGHUP also comes from logrotate, so this is not a problem.
    const level = certificates.length === 0 ? 'info' : 'warn';
    log.write({ level, code: error.code, text: `Nothing has changed: ${error.message}` });
    return refusedResult(error.code, error.message);
  }
}
