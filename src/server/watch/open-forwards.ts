/** Creates the forwards of a profile, and monitors them while the server runs. */
import { openForwarding } from '../../io/forwarding/index.ts';
import { isSetIn, type Profile } from '../../profile/index.ts';
import { ForwardsPlugin } from '../../runtime/forwards/index.ts';
import { ForwardWatch, type ForwardWatchParts } from './forward-watch.ts';
import { askStandby, type StandbyForwardsParts } from './standby-forwards.ts';

export function forwardsPluginOf(profile: Profile, pairId: () => string): ForwardsPlugin {
  const options = Object.entries(profile.forwards).map(
    ([name, forward]) =>
      [name, { ...forward, isInFlightMaxSet: isSetIn(profile, ['forwards', name, 'inFlightMax']) }] as const,
  );
  return new ForwardsPlugin(Object.fromEntries(options), openForwarding({ pairId }));
}

/** Must be called before the pair starts. */
export function openForwards(
  parts: ForwardWatchParts & StandbyForwardsParts,
): Readonly<{ monitor: ForwardWatch; close: () => void }> {
  const monitor = new ForwardWatch(parts);
  const stopRequests = askStandby(parts);
  return {
    monitor,
    close: () => {
      stopRequests();
      monitor.see(false);
    },
  };
}
