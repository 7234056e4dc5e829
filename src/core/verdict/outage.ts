/**
 * Determines whether the active server answers its clients now. Its state is not enough: its link to the
 * clients can be down, it can hold back all answers until the record names it alone, or it can wait for disk
 * space. Either server can report this about both. Source: PROTOCOL.md §2 Shrink, Yield.
 */
import { otherServer, type ServerName } from '../../base/index.ts';
import { lockLabels, serves, type UnmetNeed } from '../pair/index.ts';
import type { ReportedStatus } from '../../reports/index.ts';
import { quarantineText } from './quarantine-report.ts';
import { firstAmong, unmetNeedsOf } from './unmet-needs.ts';

/** `why` and `todo` are as in a verdict on the pair. */
export type Outage = Readonly<{ why: string; todo: string }>;

/** After a usual takeover, the ports are open much sooner. */
const OPENING_MS_MAX = 2_000;

/** Returns null if the active server answers its clients, as far as `own` knows, or if there is none. */
export function outageOf(own: ReportedStatus): Outage | null {
  const active = activeOf(own);
  if (active === null) return null;
  const other = otherServer(active);
  if (own.isHoldingBack) {
    const share = firstAmong(unmetNeedsOf(own), ['share', 'lock']);
    const { name, where, toCheck } = lockLabels(own.lock);
    return {
      why: `the ${active} can't answer clients: it has lost contact with the ${other}, and must not continue alone before the record ${where} allows it${share === undefined ? '' : `. ${share.why}`}`,
      todo: `Check ${toCheck}, and the ${other}. Service resumes as soon as the ${name} or the ${other} is back.`,
    };
  }
  if ((own.openingMs ?? 0) >= OPENING_MS_MAX)
    return {
      why: `the ${active} is active, but does not accept clients yet: it is still applying its journal, or waits for the ${other} to store it`,
      todo: `Wait. If this lasts for minutes, the log of the ${active} says why.`,
    };
  if (own.quarantine?.allows === 'nothing') {
    const { why, todo } = quarantineText(own.quarantine);
    return {
      why,
      todo: own.inSync.includes(other) ? todo : `${todo} Start the ${other} too, unless it is running.`,
    };
  }
  const cable = unmetNeedOf(own, active, 'cable');
  return cable === null
    ? null
    : {
        why: `clients can't reach the ${active}, which is active: ${cable.why}`,
        todo: `Check the cable and the switch. If the ${other} is healthy, it takes over within seconds; if it does not, try lockstep switchover.`,
      };
}

/**
 * Returns the disk that publishers are waiting for; null if they aren't. While both servers must store each
 * message, the active one also waits for the other's disk.
 */
export function diskFullOutage(own: ReportedStatus): Outage | null {
  const active = activeOf(own);
  if (active === null) return null;
  const other = otherServer(active);
  for (const server of own.inSync.includes(other) ? [active, other] : [active]) {
    const unmet = unmetNeedOf(own, server, 'room');
    if (unmet !== null) return { why: `${server}: ${unmet.why}`, todo: unmet.remedy };
  }
  return null;
}

/** The needs without which the active server serves only some of its clients, and what that means. */
export const PARTIAL_OUTAGES: Readonly<Record<string, string>> = {
  certificates: "Clients can't connect over TLS.",
  addresses: "Clients can't connect at one of the pair's addresses.",
};

/** Returns null if the active server has this one of `PARTIAL_OUTAGES`. */
export function partialOutage(own: ReportedStatus, need: string): Outage | null {
  const active = activeOf(own);
  const unmet = active === null ? null : unmetNeedOf(own, active, need);
  return unmet === null ? null : { why: unmet.why, todo: unmet.remedy };
}

function activeOf({ server, state, peer }: ReportedStatus): ServerName | null {
  if (serves(state)) return server;
  return peer.state !== 'DEAD' && serves(peer.state) ? otherServer(server) : null;
}

function unmetNeedOf(own: ReportedStatus, server: ServerName, need: string): Omit<UnmetNeed, 'need'> | null {
  const unmetNeeds = own.server === server ? own.looks.filter(({ isMet }) => isMet === false) : own.peerLacks;
  return unmetNeeds?.find((unmet) => unmet.need === need) ?? null;
}
