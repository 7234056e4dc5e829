/** Creates the forwards of a profile, and monitors them while the server runs. */
import { openForwarding } from '../io/index.ts';
import { isSetIn, type Profile } from '../../../profile/index.ts';
import { ForwardsPlugin } from '../runtime/index.ts';
import { ForwardMonitor, type ForwardMonitorDeps } from './forward-monitor.ts';
import { pollStandbyForwards, type StandbyPollDeps } from './standby-poll.ts';

export function forwardsPluginOf(profile: Profile, pairId: () => string): ForwardsPlugin {
  const options = Object.entries(profile.forwards).map(
    ([name, forward]) =>
      [name, { ...forward, isInFlightMaxSet: isSetIn(profile, ['forwards', name, 'inFlightMax']) }] as const,
  );
  return new ForwardsPlugin(Object.fromEntries(options), openForwarding({ pairId }));
}

/** Must be called before the pair starts. */
export function openForwards(
  deps: ForwardMonitorDeps & StandbyPollDeps,
): Readonly<{ monitor: ForwardMonitor; close: () => void }> {
  const monitor = new ForwardMonitor(deps);
  const stopRequests = pollStandbyForwards(deps);
  return {
    monitor,
    close: () => {
      stopRequests();
      monitor.update(false);
    },
  };
}
