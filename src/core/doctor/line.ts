/** Evaluates the test of the line between the servers. Source: docs/operate/recovery.md, "Test the line". */
import {
  bytesText,
  countText,
  exactDurationText,
  otherServer,
  roundedTimeText,
  type ServerName,
} from '../../base/index.ts';
import type { Finding } from '../../reports/index.ts';
import { errorFinding, okFinding, warningFinding } from './finding.ts';

/** `isLowerBound`: even the largest probe did not fill the line. */
type Speed = Readonly<{ kind: 'carries'; bytesPerSecond: number; isLowerBound: boolean }>;
export type LineDirection = Speed | Readonly<{ kind: 'dropsLarge' | 'interrupted' }>;

/** `out`: from the server that ran the test. `back`: to it. */
export type LineTestResult = Readonly<
  | { kind: 'tested'; roundTripMs: number; out: LineDirection; back: LineDirection }
  | { kind: 'unreachable'; why: string }
>;

export type LineFacts = Readonly<{
  server: ServerName;
  peerHost: string;
  ackDelayMax: number;
  /** The limits for what a client can have stored in one piece, by their keys in the profile. */
  sizeLimits: Readonly<Record<string, number>>;
}>;

/** The part of `ackDelayMax` that the largest message may take. The rest is for other traffic and the disks. */
const USABLE = 0.75;

export function lineFinding(result: LineTestResult, facts: LineFacts): Finding {
  const { server, peerHost } = facts;
  const peer = otherServer(server);
  if (result.kind === 'unreachable')
    return unchecked(result.why, `Check that the ${server} can reach backchannel.port of the ${peer}`);
  const { out, back, roundTripMs } = result;
  if (out.kind === 'carries' && back.kind === 'carries') return speedFinding(out, back, roundTripMs, facts);
  if (out.kind !== 'dropsLarge' && back.kind !== 'dropsLarge')
    return unchecked('the test was interrupted', 'Check the line for packet loss and overload');
  const [from, to] = out.kind === 'dropsLarge' ? [server, peer] : [peer, server];
  const where = out.kind === back.kind ? 'in both directions' : `from the ${from} to the ${to}`;
  return errorFinding(
    'line',
    `The line between the servers drops large packets ${where}, while small ones get through. The standby can't stay in sync, and the ${peer}'s machine was not checked.`,
    `Lower the MTU on both machines to what the whole path carries, or raise it on the switches and tunnels between them. To try an MTU of 1500, run "ping -M do -s 1472 ${peerHost}" on the ${server}.`,
  );
}

const unchecked = (why: string, remedy: string): Finding =>
  warningFinding(
    'line',
    `Could not check the line between the servers: ${why}.`,
    `${remedy}. Then run lockstep doctor again.`,
  );

function speedFinding(out: Speed, back: Speed, roundTripMs: number, facts: LineFacts): Finding {
  const { server, ackDelayMax, sizeLimits } = facts;
  // Either server may become the active one.
  const bytesPerMs = Math.min(out.bytesPerSecond, back.bytesPerSecond) / 1_000;
  const largest = Math.max(...Object.values(sizeLimits));
  const ms = roundTripMs + largest / bytesPerMs;
  const text = `The line between the servers has a round trip of ${roundedTimeText(roundTripMs)}. It carries ${speedText(out)} to the ${otherServer(server)}, and ${speedText(back)} to the ${server}. The largest permitted message (${bytesText(largest)}) takes ${roundedTimeText(ms)}`;
  const limit = `timing.ackDelayMax (${exactDurationText(ackDelayMax)})`;
  if (ms <= USABLE * ackDelayMax) return okFinding('line', `${text}, which is within ${limit}.`);
  // The advice has a margin, because the next measurement will differ a little.
  const fitsKiB = Math.floor(((ackDelayMax / 2 - roundTripMs) * bytesPerMs) / 1_024);
  const fits = fitsKiB < 2_048 ? `${fitsKiB} KiB` : `${Math.floor(fitsKiB / 1_024)} MiB`;
  const keys = Object.entries(sizeLimits).flatMap(([key, bytes]) => (bytes > fitsKiB * 1_024 ? [key] : []));
  const lower = fitsKiB < 1 ? '' : `lower ${keys.join(' and ')} to ${fits}, or `;
  return warningFinding(
    'line',
    `${text}, which is ${ms > ackDelayMax ? 'more than' : 'close to'} ${limit}. After that time, the active server continues alone until the standby has caught up.`,
    `In both profiles, ${lower}raise timing.ackDelayMax to ${Math.ceil((2 * ms) / 1_000)} s. A faster line also helps. If the line was busy, measure again when it is quiet.`,
  );
}

const speedText = ({ bytesPerSecond, isLowerBound }: Speed): string =>
  `${isLowerBound ? 'at least' : 'about'} ${countText(Number((bytesPerSecond / 125_000).toPrecision(2)))} Mbit/s`;
