/** Finds out whether a host name is the reason why this server can't reach the peer, the gateway or the witness. */
import { isIP } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Clock } from '../../base/index.ts';
import { lookup } from '../../io/side-process/index.ts';
import { witnessAddress, type Profile } from '../../profile/index.ts';
import type { ReportedStatus } from '../../reports/index.ts';

/** The timeout of a lookup, and the pause before the next. */
const LOOKUP_MS = 2_000;

export class NameMonitor {
  readonly #profile: Profile;
  readonly #clock: Clock;
  readonly #lookups = new Map<string, { hasFailed: boolean }>();

  constructor({ profile, clock }: Readonly<{ profile: Profile; clock: Clock }>) {
    this.#profile = profile;
    this.#clock = clock;
  }

  /** Returns the names that don't resolve, of the hosts that this status is missing. Only those are looked up. */
  unresolved({ peer, gateway, share }: ReportedStatus): string[] {
    const profile = this.#profile;
    const missing = new Set([
      ...(peer.state === 'DEAD' ? [profile.peer.host] : []),
      ...(gateway.lastAnswered === false ? [profile.gateway.host] : []),
      ...(profile.lock.kind === 'witness' && !share.isReachable ? [witnessAddress(profile.lock).host] : []),
    ]);
    for (const name of this.#lookups.keys()) if (!missing.has(name)) this.#lookups.delete(name);
    return [...missing].filter((name) => isIP(name) === 0 && this.#fails(name));
  }

  #fails(name: string): boolean {
    const known = this.#lookups.get(name);
    if (known !== undefined) return known.hasFailed;
    void this.#watch(name);
    return false;
  }

  async #watch(name: string): Promise<void> {
    const state = { hasFailed: false };
    this.#lookups.set(name, state);
    while (this.#lookups.get(name) === state) {
      const cancel = this.#clock.after(LOOKUP_MS, () => (state.hasFailed = true));
      state.hasFailed = await lookup(name).then(
        () => false,
        () => true,
      );
      cancel();
      await sleep(LOOKUP_MS, null, { ref: false });
    }
  }
}
