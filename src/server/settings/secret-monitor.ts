/** Remembers the secrets with which a server runs, and reports those that are unsafe or were left by a change. */
import type { Clock } from '../../base/index.ts';
import type { Profile, RunningProfile, SecretFault } from '../../profile/index.ts';
import type { ProfileReport } from '../../reports/index.ts';
import { rememberSecrets } from './new-secrets.ts';
import type { SettingsHistory } from './settings-history.ts';

/** The permissions of a directory above the profile change without an event. */
const RECHECK_MS = 30_000;
/** A second secret is normal while `apply` is in progress. */
const CHANGE_MS_MAX = 10_000;

export type SecretMonitorDeps = Readonly<{
  running: RunningProfile;
  history: SettingsHistory;
  secretFaults: (profile: Profile) => Promise<readonly SecretFault[]>;
  clock: Pick<Clock, 'now'>;
}>;

export class SecretMonitor {
  readonly #deps: SecretMonitorDeps;
  #faults: readonly SecretFault[] = [];
  #checkedAt = -Infinity;
  #changedAt = -Infinity;

  constructor(deps: SecretMonitorDeps) {
    this.#deps = deps;
    rememberSecrets(deps.history, deps.running.current);
    void this.check(true);
    deps.running.onChange((next, previous) => {
      if (next.pair.otherSecret !== previous.pair.otherSecret) this.#changedAt = deps.clock.now();
      rememberSecrets(deps.history, next);
      return this.check(true);
    });
  }

  async check(hasChanged: boolean): Promise<void> {
    const { running, secretFaults, clock } = this.#deps;
    if (!hasChanged && clock.now() - this.#checkedAt < RECHECK_MS) return;
    this.#checkedAt = clock.now();
    const profile = running.current;
    const faults = await secretFaults(profile);
    if (profile === running.current) this.#faults = faults;
  }

  addTo(report: ProfileReport | null): ProfileReport | null {
    const { running, clock } = this.#deps;
    const hasOtherSecret =
      running.current.pair.otherSecret !== '' && clock.now() - this.#changedAt >= CHANGE_MS_MAX;
    if (!hasOtherSecret && this.#faults.length === 0) return report;
    const unsafeSecrets = this.#faults.map(({ key, kind }) => ({ key, kind }));
    return { edited: [], needRestart: [], different: [], ...report, unsafeSecrets, hasOtherSecret };
  }
}
