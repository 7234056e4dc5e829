/** Tries a forward of any checked profile from this server. The forward need not be running. */
import type { Profile } from '../../../profile/index.ts';
import type { ConnectionTestResult } from '../ports.ts';
import type { ForwardAdmin } from '../runtime/index.ts';

/**
 * Connects as the forward would, checks login and permissions, and sends nothing. Never rejects, and takes about
 * `ackTimeout` at most for each address.
 */
export function tryForward(
  admin: Pick<ForwardAdmin, 'testConnection'>,
  { forwards }: Pick<Profile, 'forwards'>,
  name: string,
): Promise<ConnectionTestResult> {
  return admin.testConnection(name, forwards);
}
