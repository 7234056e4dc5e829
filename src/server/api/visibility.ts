/** What an operator may see in the answers that several roles share. Source: docs/clients/access.md. */
import { mayUse, type Permissions } from '../../admin/index.ts';
import { deadLetterQueueOf } from '../../core/broker/index.ts';
import type { ServerContext } from '../context.ts';

export const seesQueue = (operator: Permissions, name: string): boolean =>
  operator.role !== 'none' || [name, deadLetterQueueOf(name)].some((one) => mayUse(operator, ['read', one]));

/** True if it may see parts of bodies without a grant. */
export const seesPreviews = ({ profile }: Pick<ServerContext, 'profile'>, { role }: Permissions): boolean =>
  role === 'decide' || (role !== 'none' && profile.admin.previews === 'show');
