/** Reads the status that a server reports. */
import { serves } from '../core/pair/index.ts';
import type { ServerStatus, ReportedStatus } from '../reports/index.ts';

/** Says how the server's store is damaged; undefined if no damage is known. */
export const damageOf = (status: ServerStatus | null): string | undefined =>
  status?.looks.find(({ need, isMet }) => need === 'integrity' && isMet === false)?.why;

/** Returns true if this server is active. */
export const isServing = (status: ServerStatus): boolean => serves(status.state);

export const acceptsClients = ({ state, openingMs, quarantine }: ReportedStatus): boolean =>
  serves(state) && openingMs === undefined && quarantine?.allows !== 'nothing';
