/**
 * The addresses of a directory server. Domain controllers are often the name servers too, and while the first one is off,
 * each lookup takes seconds. So a connection uses the last answer, while the next one is on its way.
 */
import type { LookupAddress } from 'node:dns';
import { isIP } from 'node:net';
import type { Clock } from '../../base/index.ts';
import { lookup } from '../side-process/index.ts';

/** By default, the system waits 5 s for each of up to three name servers. */
const LOOKUP_MS_MAX = 15_000;

export const hostOf = (url: string): string => new URL(url).hostname.replaceAll(/[[\]]/g, '');

export class HostAddresses {
  readonly #host: string;
  readonly #clock: Clock;
  #known: LookupAddress[] | null = null;
  #pending: Promise<LookupAddress[]> | null = null;

  constructor(url: string, clock: Clock) {
    this.#host = hostOf(url);
    this.#clock = clock;
  }

  get(): Promise<LookupAddress[]> {
    const family = isIP(this.#host);
    if (family !== 0) return Promise.resolve([{ address: this.#host, family }]);
    const pending = (this.#pending ??= lookup(this.#host)
      .then((found) => (this.#known = found))
      .finally(() => (this.#pending = null)));
    return new Promise((resolve, reject) => {
      if (this.#known !== null) resolve(this.#known);
      const cancel = this.#clock.after(LOOKUP_MS_MAX, () =>
        reject(new Error('no name server is responding')),
      );
      pending.finally(cancel).then(resolve, reject);
    });
  }
}
