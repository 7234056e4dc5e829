/**
 * The health of a server: the needs that it must meet to be active. A server
 * for which one is not met could not take over, or not stay active for long. Each server checks its own needs and
 * tells the other which are not met. Plain values only. Source: PROTOCOL.md §4.
 */
import type { PairOptions } from './options.ts';

/** The pause between two health checks of the same need. */
export const CHECK_INTERVAL_MS = 2_000;

/** Acknowledgements may stall, and the lock may be out of reach, for this long before that counts. */
export const TOLERATED_MS = 4_000;

/** Returns the time for two attempts and a pause. A check that takes longer has failed. */
export const checkTimeoutMs = (timing: PairOptions): number =>
  3 * Math.max(timing.keeperTimeout, timing.gatewayTimeout);

/**
 * Returns the time after which a false condition has changed the verdict of both servers: 10 s by default. A check
 * may just have passed, the next one may hang, and a heartbeat reports the result.
 */
export const verdictDelayMs = (timing: PairOptions): number =>
  Math.max(checkTimeoutMs(timing), timing.peerTimeout, TOLERATED_MS) +
  CHECK_INTERVAL_MS +
  4 * timing.pingInterval;

/**
 * `cable`: link of a network interface for clients. `networks`: link of each of them, if there are several.
 * `addresses`: it can set its floating addresses, and accepts clients at each kind of address where the other server does.
 * `clients`: the address in the clients' network that must answer. `services`: the server can run the
 * services that the profile requires (`whenFailed`). `share`: it can be read and written, and its record lets this
 * server continue. `lock`: no other process keeps this server from the lock or its relief file.
 * `acknowledgements`: the active server commits its entries. `disk`: the store can be written now. `speed`: its disk
 * is not far slower than the other server's. `certificates`: those of the enabled listeners are valid.
 * `listeners`: they would accept the clients that those of the other server accept. `ldap`: the standby can use the
 * directory, if the active server can.
 * `integrity`: the store has no known damage. `copy`: nothing keeps this server from installing a full synchronisation.
 */
export type Need =
  | 'gateway'
  | 'share'
  | 'lock'
  | 'acknowledgements'
  | 'ports'
  | 'cable'
  | 'networks'
  | 'addresses'
  | 'clients'
  | 'room'
  | 'disk'
  | 'speed'
  | 'integrity'
  | 'copy'
  | 'certificates'
  | 'listeners'
  | 'ldap'
  | 'services'
  | 'descriptors';

/** Without these a server can't claim (rule Claim). */
export const NEEDED_TO_CLAIM: readonly string[] = ['share', 'ports', 'disk'];

/** Without these a server can be active, but clients can't use it. Most serious first. */
export const NEEDED_BY_CLIENTS: readonly string[] = [
  'cable',
  'networks',
  'addresses',
  'clients',
  'certificates',
  'room',
  'integrity',
  'listeners',
  'ldap',
];

/** Without these a server can't continue when it loses the other one (rules Claim, Relief, Shrink). */
export const NEEDED_ALONE: readonly string[] = ['gateway', 'lock', ...NEEDED_TO_CLAIM];

/** Returns the first need of clients that only the standby lacks. Each server's `listeners` lack something else. */
export function lackedOnlyByStandby(
  standby: readonly UnmetNeed[],
  active: readonly UnmetNeed[],
): UnmetNeed | undefined {
  const isShared = (need: string): boolean => need !== 'listeners' && active.some((one) => one.need === need);
  return NEEDED_BY_CLIENTS.filter((need) => !isShared(need)).flatMap((need) =>
    standby.filter((one) => one.need === need),
  )[0];
}

/** Without one of these, a server still has most of its clients. So that is no reason to accept another lack. */
const PARTIAL_NEEDS: readonly string[] = ['networks', 'listeners'];

/** The same, unless the active server is worse off in a more serious matter. */
export function worseForClients(
  standby: readonly UnmetNeed[],
  active: readonly UnmetNeed[],
): UnmetNeed | undefined {
  const unmet = lackedOnlyByStandby(standby, active);
  const moreSerious = NEEDED_BY_CLIENTS.slice(0, NEEDED_BY_CLIENTS.indexOf(unmet?.need ?? ''));
  const isWorseOff = ({ need }: UnmetNeed): boolean =>
    moreSerious.includes(need) && !PARTIAL_NEEDS.includes(need);
  return active.some(isWorseOff) ? undefined : unmet;
}

/** The last health check of a need. */
export type HealthCheck = Readonly<{
  need: Need;
  /** Null if it could not be checked, which never counts as met. */
  isMet: boolean | null;
  /** The result in a few words, for display: `12 GB free`. */
  value: string;
  /** Wall clock in milliseconds, like all times shown to people. */
  at: number;
  /** Why the need is not met, and what an operator can do about it. Empty if it is met. */
  why: string;
  remedy: string;
  /** The need is barely met, so a server that is missing it would be no better off here (rule Yield). */
  isScant?: boolean;
}>;

/** The result of a check, before need and time are added. */
export type CheckResult = Omit<HealthCheck, 'need' | 'at'>;

/** A need that is met. `value`: what the check found. */
export const checkPassed = (value: string): CheckResult => ({ isMet: true, value, why: '', remedy: '' });

/**
 * A need that is not met, as reported to the other server. A newer release may have needs that this one knows
 * only as text.
 */
export type UnmetNeed = Readonly<{ need: string; why: string; remedy: string }>;
