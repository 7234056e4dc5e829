/**
 * Calculates how long connected clients would wait if the active server's machine lost power, which closes no
 * connections. Source: docs/clients/devices.md, "Wait after a power cut".
 */
import { countText, roundedTimeText } from '../../base/index.ts';
import type { ClientWait, WaitSummary } from '../../reports/index.ts';
import { okFinding, warningFinding } from './finding.ts';

export type WaitingClient = Readonly<{
  /** As agreed, so `mqtt.keepAliveMax` is applied. For AMQP, the client's own idle time-out. 0: none. */
  keepAliveSeconds: number;
  /** Only for AMQP: the server's idle time-out, which determines how often the client pings. */
  serverIdleMs?: number;
  /** The address of this server to which the client or its load balancer connected. */
  localAddress: string;
  /** The connection started with a PROXY header. */
  isProxied: boolean;
  /** The client or its load balancer runs on the active server's machine. */
  isLocal: boolean;
}>;

export type WaitingPair = Readonly<{
  /** Time from the power cut until the standby accepts clients. */
  takeoverMs: number;
  hasStandby: boolean;
  floatingAddresses: readonly string[];
  /** Null if the standby would reset the connections to these addresses. Otherwise the reason and the remedy. */
  whyNoReset: string | null;
  /** Time to reset all of them. */
  resetMs: number;
  /** Both servers run on one machine. Its clients then count as if they ran on another one. */
  isTrial: boolean;
}>;

const SLOW_MS = 10_000;

/** The client's own connect timeout and its pause between attempts come on top. The server does not know them. */
export function clientWait(client: WaitingClient, pair: WaitingPair): ClientWait {
  const { takeoverMs } = pair;
  const cause = causeOf(client, pair);
  if (cause === 'local') return { cause, minMs: 0, maxMs: null, isSlow: false };
  if (cause === 'reset') return { cause, minMs: takeoverMs, maxMs: takeoverMs + pair.resetMs, isSlow: false };
  const keepAliveMs = client.keepAliveSeconds * 1_000;
  // At a floating address, the new server resets the connection when the next ping arrives.
  const noticeMs = cause === 'notReset' ? (client.serverIdleMs ?? keepAliveMs) : silenceMs(client);
  const maxMs = noticeMs === 0 ? null : Math.max(takeoverMs, noticeMs);
  const minMs = Math.max(takeoverMs, canBeClosedEarly(cause) ? 0 : keepAliveMs);
  return { cause, minMs, maxMs, isSlow: maxMs === null || maxMs > Math.max(takeoverMs, SLOW_MS) };
}

/**
 * The longest time that a client waits for a dead server; 0 for no limit. An MQTT client pings, and waits for the answer:
 * Paho and Mosquitto for another keep-alive, MQTT.js for half of one. An AMQP client waits twice as long as it has
 * announced. Qpid JMS starts that time late, because it checks for input only when it pings or when the time is over.
 */
function silenceMs({ keepAliveSeconds, serverIdleMs = 0 }: WaitingClient): number {
  const ms = 2 * keepAliveSeconds * 1_000;
  return ms + Math.min(ms, serverIdleMs / 2);
}

const canBeClosedEarly = (cause: ClientWait['cause']): boolean =>
  cause === 'notReset' || cause === 'balancer';

function causeOf(
  { localAddress, isProxied, isLocal }: WaitingClient,
  pair: WaitingPair,
): ClientWait['cause'] {
  if (isLocal && !pair.isTrial) return isProxied ? 'localBalancer' : 'local';
  const isFloating = pair.floatingAddresses.includes(localAddress);
  if (isFloating && pair.whyNoReset === null) return 'reset';
  if (isFloating) return 'notReset';
  return isProxied ? 'balancer' : 'ownAddress';
}

/** For example `3.6 s`, `60 to 120 s` or `no limit`. */
export function waitText({ cause, minMs, maxMs }: ClientWait): string {
  if (cause === 'local') return 'loses power too';
  if (maxMs === null) return 'no limit';
  const [min, max] = [roundedTimeText(minMs), roundedTimeText(maxMs)];
  return min === max ? max : `${min.replace(/ s$/, '')} to ${max}`;
}

type Group = { -readonly [K in keyof ClientWait]: ClientWait[K] } & {
  clients: number;
  mqtt5: number;
  amqp: number;
};

const SHORT_KEEP_ALIVE = `a keep-alive of at most ${SLOW_MS / 2_000} s`;
const SEE_ALSO =
  'See docs/clients/devices.md, "Connect your devices". To list the clients, run lockstep clients list --slow-failover';

/** Counts clients in a few groups, whatever their number. */
export class WaitCounts {
  readonly #groups: Group[] = [];

  add(wait: ClientWait, isMqtt5: boolean, isAmqp = false): void {
    const { cause, minMs, maxMs, isSlow } = wait;
    // All clients that return soon are one group.
    const isSame = (one: Group): boolean =>
      one.isSlow === isSlow && (one.maxMs === null) === (maxMs === null) && (!isSlow || one.cause === cause);
    let group = this.#groups.find(isSame);
    if (group === undefined) this.#groups.push((group = { ...wait, clients: 0, mqtt5: 0, amqp: 0 }));
    group.clients += 1;
    if (isMqtt5) group.mqtt5 += 1;
    if (isAmqp) group.amqp += 1;
    group.minMs = Math.min(group.minMs, minMs);
    if (group.maxMs !== null && maxMs !== null) group.maxMs = Math.max(group.maxMs, maxMs);
  }

  /** The slow clients come first, and of those the largest group. */
  summary(pair: WaitingPair): WaitSummary {
    const total = (groups: readonly Group[]): number => groups.reduce((sum, { clients }) => sum + clients, 0);
    const groups = this.#groups.toSorted((a, b) => b.clients - a.clients);
    const [clients, slow] = [total(groups), groups.filter(({ isSlow }) => isSlow)];
    const clientsText = (group: Group): string =>
      `${countText(group.clients)} of ${countText(clients)} ${clients === 1 ? 'client' : 'clients'}`;
    const problems = slow.map((group, n) => {
      const remedy = [
        remedyFor(group, pair),
        ...limitHint(group),
        ...amqpHint(group),
        ...(n === slow.length - 1 ? [SEE_ALSO] : []),
      ];
      return warningFinding('clients', `${clientsText(group)} ${slowText(group)}`, remedy.join(' '));
    });
    const others = groups
      .filter(({ isSlow }) => !isSlow)
      .map((group) =>
        okFinding(
          'clients',
          group.cause === 'local'
            ? `${clientsText(group)} would lose power with the active server's machine.`
            : `${clientsText(group)} could reconnect ${waitText(group)} after a power cut.`,
        ),
      );
    const findings = pair.hasStandby ? [...problems, ...others] : [NO_STANDBY, ...problems];
    return { clients, slow: total(slow), findings: clients === 0 ? [NO_CLIENTS] : findings };
  }
}

const NO_CLIENTS = okFinding(
  'clients',
  'No client is connected, so the wait after a power cut is not known.',
);
const NO_STANDBY = warningFinding(
  'clients',
  'No standby is ready, so after a power cut all clients would wait until the active server is back.',
  'Run lockstep status to see why.',
);

function slowText(group: Group): string {
  const { cause, maxMs } = group;
  const notice =
    maxMs === null
      ? 'would never notice a power cut while idle (no keep-alive)'
      : canBeClosedEarly(cause)
        ? `would take up to ${roundedTimeText(maxMs)} to notice a power cut`
        : `would notice a power cut only after ${waitText(group)}`;
  switch (cause) {
    case 'notReset':
      return `${notice}, because the standby can't reset connections to the floating address.`;
    case 'balancer':
      return `${notice}, unless the load balancer closes its connections to a failed server.`;
    case 'localBalancer':
      return `${notice}, because the load balancer would lose power too.`;
    default:
      return `${notice}, because the connections go to the active server's own address.`;
  }
}

function remedyFor({ cause }: Group, { floatingAddresses, whyNoReset }: WaitingPair): string {
  const floating =
    floatingAddresses.length === 0
      ? 'a floating address (section addresses of the profile)'
      : `the floating address ${floatingAddresses.join(' or ')}`;
  switch (cause) {
    case 'notReset':
      return whyNoReset ?? '';
    case 'balancer':
      return `HAProxy closes them if it is set up as in docs/clients/listeners.md. Point other load balancers to ${floating}, or give the clients ${SHORT_KEEP_ALIVE}.`;
    case 'localBalancer':
      return `Move the load balancer to another machine, or give the clients ${SHORT_KEEP_ALIVE}.`;
    default:
      return `Connect the clients to ${floating}, or give them ${SHORT_KEEP_ALIVE}.`;
  }
}

const limitHint = ({ cause, mqtt5 }: Group): string[] =>
  mqtt5 === 0 || cause === 'notReset'
    ? []
    : [`For those with MQTT 5 (${countText(mqtt5)}), mqtt.keepAliveMax can limit the keep-alive.`];

const amqpHint = ({ cause, amqp }: Group): string[] =>
  amqp === 0 || cause === 'notReset'
    ? []
    : [
        `For those with AMQP (${countText(amqp)}), set the client's idle time-out: in Qpid JMS, failover.nested.amqp.idleTimeout=${SLOW_MS / 2}.`,
      ];
