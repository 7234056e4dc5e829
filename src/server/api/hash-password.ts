/** Hashes a password that was typed in a browser, because browsers have no scrypt. */
import { AdminError, adminErrors, type RequestContext } from '../../admin/index.ts';
import { passwordIssue } from '../../io/passwords/index.ts';

/** Returns an already hashed password unchanged. The password is neither kept nor logged. */
export async function hashIfPlain<T extends object>(
  value: T | string,
  { isPrivate }: Pick<RequestContext, 'isPrivate'>,
  hash: (password: string) => Promise<T>,
): Promise<T> {
  if (typeof value !== 'string') return value;
  if (!isPrivate) throw new AdminError('LS_ADMIN_TLS', adminErrors.LS_ADMIN_TLS());
  const issue = passwordIssue(value);
  if (issue !== null)
    throw new AdminError('LS_ADMIN_BODY', adminErrors.LS_ADMIN_BODY(`another password (${issue})`));
  return hash(value);
}
