/** The running profile as services and triggers see it: in a quarantine, it has none of them. */
import { RunningProfile, type Profile } from '../../profile/index.ts';
import type { ReplicatedMetadata } from '../../runtime/metadata/index.ts';
import { QUARANTINE_NOTE, type Quarantine } from '../../runtime/server/index.ts';

export type PermittedProfileDeps = Readonly<{
  running: RunningProfile;
  quarantine: Pick<Quarantine, 'current'>;
  metadata: Pick<ReplicatedMetadata, 'watch'>;
}>;

export class PermittedProfile {
  readonly running: RunningProfile;
  readonly #deps: PermittedProfileDeps;
  #isQuarantined: boolean;

  constructor(deps: PermittedProfileDeps) {
    this.#deps = deps;
    this.#isQuarantined = deps.quarantine.current !== null;
    this.running = new RunningProfile(this.#permitted());
    deps.running.onChange(() => this.running.replace(this.#permitted()));
    deps.metadata.watch(QUARANTINE_NOTE, () => this.update());
  }

  /** Must be called after each step of the pair, which may undo a restore. */
  update(): void {
    if (this.#isQuarantined === (this.#deps.quarantine.current !== null)) return;
    this.#isQuarantined = !this.#isQuarantined;
    void this.running.replace(this.#permitted());
  }

  #permitted(): Profile {
    const { current } = this.#deps.running;
    return this.#isQuarantined ? { ...current, services: {}, triggers: {} } : current;
  }
}
