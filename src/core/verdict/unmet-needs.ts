/** Finds what each server is missing, in its own status or in what it has reported to the other one. */
import { NEEDED_ALONE, type UnmetNeed } from '../pair/index.ts';
import type { ReportedStatus } from '../../reports/index.ts';

export const unmetNeedsOf = ({ looks }: ReportedStatus): readonly UnmetNeed[] =>
  looks.filter(({ isMet }) => isMet === false).map(({ need, why, remedy }) => ({ need, why, remedy }));

/** `peer`: null if it is not responding. */
export const unmetNeedsOfPeer = (own: ReportedStatus, peer: ReportedStatus | null): readonly UnmetNeed[] =>
  peer === null ? (own.peerLacks ?? []) : unmetNeedsOf(peer);

/** Returns the first of `unmet` that is among `needs`. The default: those without which no server continues alone. */
export const firstAmong = (unmet: readonly UnmetNeed[], needs = NEEDED_ALONE): UnmetNeed | undefined =>
  unmet.find(({ need }) => needs.includes(need));
