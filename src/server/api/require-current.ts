/** Refuses a command that would store something which the last release can't read. */
import type { ApiRefusal } from '../../admin/index.ts';
import type { ServerContext } from '../context.ts';
import { upgradeApiErrors } from '../errors.ts';
import { refusedResult } from './admin-endpoint.ts';

/** Returns null if the pair is current. `what`: a noun in the plural. */
export const requireCurrent = ({ replication }: ServerContext, what: string): ApiRefusal | null =>
  replication.formats.isCurrent
    ? null
    : refusedResult('LS_STORE_UPGRADING', upgradeApiErrors.LS_STORE_UPGRADING(what));
