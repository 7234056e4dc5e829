/** Determines the order in which services stop, and how long this may take for all of them. */
import type { ServiceOptions, ServiceDefinitions } from './service-options.ts';

/** Time that a service may take beyond its `stopTimeout`: to be killed, and to be recognised as hanging. */
const STOP_MARGIN_MS = 5_000;

type NamedService = Readonly<{ name: string; options: ServiceOptions }>;

/**
 * Returns true if `later` must have stopped before `earlier` does. A service with `up` keeps its place in the
 * order of all services, because programs may have their files on the disk that it mounts, or provide that
 * disk.
 */
export const mustStopBefore = (later: NamedService, earlier: NamedService): boolean =>
  later.options.needs.includes(earlier.name) || later.options.up.length > 0 || earlier.options.up.length > 0;

/**
 * Returns true if `later` can't run without `earlier`: it names it in `needs`, or comes after a service with
 * `up`. The latter doesn't apply if one has `autostart: false`, because it may be missing, or `run: one`,
 * because it may be on another server.
 */
export const requiresService = (later: NamedService, earlier: NamedService): boolean =>
  later.options.needs.includes(earlier.name) ||
  (earlier.options.up.length > 0 &&
    earlier.options.autostart &&
    [earlier, later].every(({ options }) => options.run === 'active'));

/** Milliseconds after which every service has stopped or is known to hang. */
export function serviceStopMsMax(services: ServiceDefinitions): number {
  const stops: (NamedService & { ms: number })[] = [];
  for (const [name, options] of Object.entries(services).toReversed()) {
    const before = stops.filter((later) => mustStopBefore(later, { name, options })).map(({ ms }) => ms);
    stops.push({ name, options, ms: Math.max(0, ...before) + options.stopTimeout + STOP_MARGIN_MS });
  }
  return Math.max(0, ...stops.map(({ ms }) => ms));
}
