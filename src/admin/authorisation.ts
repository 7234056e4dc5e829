/** Decides whether an operator may send a request: by its role, or else by its grants. */
import * as z from 'zod';
import type { ApiRoute } from './endpoint-schema.ts';
import { AdminError, adminErrors } from './errors.ts';
import { hasRole, mayUse, ROLES, type Principal, type QueueUse } from './roles.ts';

const patterns = z.array(z.string()).readonly().optional();
export const permissionsShape = {
  role: z.enum(ROLES),
  grants: z
    .strictObject({ read: patterns, manage: patterns })
    .optional()
    .describe('Families of queues whose messages it may read or manage, such as `ORDERS.*`.'),
};

/** The other server's web console passes requests on with the pair's token, and with its operator's permissions in this. */
export const PERMISSIONS_PARAMETER = 'permissions';

export function narrowed(principal: Principal, query: URLSearchParams): Principal {
  const text = query.get(PERMISSIONS_PARAMETER);
  if (text === null || principal.hasSecret !== true) return principal;
  try {
    return { name: principal.name, ...z.object(permissionsShape).parse(JSON.parse(text)) };
  } catch {
    throw new AdminError('LS_ADMIN_BODY', adminErrors.LS_ADMIN_BODY('role and grants as permissions'));
  }
}

/** Returns the body, which it reads only if the request may be allowed. Rejects with `AdminError`. */
export async function authorise(
  principal: Principal,
  route: ApiRoute,
  read: () => Promise<unknown>,
): Promise<unknown> {
  const { name, role, grants } = principal;
  if (principal.archive === undefined ? hasRole(role, route.role) : route.isForArchives) return read();
  const refusal = new AdminError('LS_ADMIN_ROLE', adminErrors.LS_ADMIN_ROLE(name, role, route.role));
  if (grants === undefined || route.uses === undefined) throw refusal;
  const body = await read();
  const uses = route.uses(body);
  if (uses === null) throw refusal;
  requireUses(principal, uses);
  return body;
}

/** Null: no grant is enough, only the role `decide`. */
export function requireUses(principal: Principal, uses: readonly QueueUse[] | null): void {
  const { name, role } = principal;
  if (uses === null && !hasRole(role, 'decide'))
    throw new AdminError('LS_ADMIN_ROLE', adminErrors.LS_ADMIN_ROLE(name, role, 'decide'));
  const missing = uses?.find((use) => !mayUse(principal, use));
  if (missing !== undefined)
    throw new AdminError('LS_ADMIN_GRANT', adminErrors.LS_ADMIN_GRANT(name, ...missing));
}
