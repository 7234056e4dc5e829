/** Creates the forwards of a profile, and passes each change of it on to them. */
import { isDeepStrictEqual } from 'node:util';
import type { Clock } from '../../../base/index.ts';
import { encodeInTurnsOf, openForwarding } from '../io/index.ts';
import { enabledForwards, type Forwards } from '../options.ts';
import { isSetIn, type Profile, type RunningProfile } from '../../../profile/index.ts';
import { ForwardsPlugin } from '../runtime/index.ts';
import { withTimeout } from '../../../ports/index.ts';
import { COMMIT_MS_MAX } from '../../../server/commit-timeout.ts';

export function forwardsPluginOf(
  running: RunningProfile,
  clock: Clock,
  pairId: () => string,
): ForwardsPlugin {
  encodeInTurnsOf(clock);
  const plugin = new ForwardsPlugin(
    forwardsOf(running.current),
    openForwarding({ pairId }),
    () => running.current.admin.previews === 'hide',
  );
  running.onChange(async (next, previous) => {
    const forwards = forwardsOf(next);
    if (!isDeepStrictEqual(forwards, forwardsOf(previous)))
      await withTimeout(clock, COMMIT_MS_MAX, plugin.change(forwards));
  });
  return plugin;
}

const forwardsOf = (profile: Profile): Forwards =>
  Object.fromEntries(
    Object.entries(enabledForwards(profile.forwards)).map(([name, forward]) => [
      name,
      { ...forward, isInFlightMaxSet: isSetIn(profile, ['forwards', name, 'inFlightMax']) },
    ]),
  );
