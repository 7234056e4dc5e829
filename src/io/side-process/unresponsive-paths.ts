/**
 * Records which paths and host names are not responding. A call may take long for good reasons, for example to
 * copy a large file. So a path counts as unresponsive only if it has not answered a small request either.
 */

/** `what`: a path, or a name to look up. `since`: milliseconds since 1970. */
export type UnresponsivePath = Readonly<{ what: string; since: number }>;

/** Time until the small request is sent, and the timeout for its answer. */
const PROBE_AFTER_MS = 3_000;
const PROBE_TIMEOUT_MS = 2_000;

type Outage = UnresponsivePath & Readonly<{ recovered: Promise<void>; end: () => void }>;

/** Shows the directory that people know, without Lockstep's own subdirectory. */
const shown = (what: string): string => what.replace(/\/\.lockstep(\/.*)?$/, '');

export class UnresponsivePaths {
  readonly #outages = new Map<string, Outage>();
  readonly #probeAfterMs: number;
  readonly #probeTimeoutMs: number;
  /** Called when a path stops responding, and when it responds again. */
  #listener: (unresponsive: UnresponsivePath, hasRecovered: boolean) => void = () => undefined;

  constructor(probeAfterMs = PROBE_AFTER_MS, probeTimeoutMs = PROBE_TIMEOUT_MS) {
    this.#probeAfterMs = probeAfterMs;
    this.#probeTimeoutMs = probeTimeoutMs;
  }

  setListener(listener: (unresponsive: UnresponsivePath, hasRecovered: boolean) => void): void {
    this.#listener = listener;
  }

  /** Oldest first. */
  all(): readonly UnresponsivePath[] {
    const all = new Map<string, number>();
    for (const { what, since } of this.#outages.values())
      all.set(what, Math.min(since, all.get(what) ?? Infinity));
    return [...all].map(([what, since]) => ({ what, since })).sort((a, b) => a.since - b.since);
  }

  /** Fulfils when the path responds. */
  async recovered(what: string): Promise<void> {
    for (let one = this.#outages.get(what); one !== undefined; one = this.#outages.get(what))
      await one.recovered;
  }

  /**
   * Watches a call until `response` settles. `probe` sends the small request to the same path. Any answer will
   * do, even a refusal.
   */
  watch(what: string, response: Promise<unknown>, probe: () => Promise<unknown>): void {
    const since = Date.now();
    let timer: NodeJS.Timeout;
    let isSettled = false;
    const check = (): void => {
      const late = setTimeout(() => this.#begin(what, since), this.#probeTimeoutMs).unref();
      const onResponse = (): void => {
        clearTimeout(late);
        this.#end(what);
        if (!isSettled) timer = setTimeout(check, this.#probeAfterMs).unref();
      };
      // The call itself may be answered first.
      Promise.race([probe(), response]).then(onResponse, onResponse);
    };
    timer = setTimeout(check, this.#probeAfterMs).unref();
    const end = (): void => {
      isSettled = true;
      clearTimeout(timer);
    };
    response.then(end, end);
  }

  #begin(what: string, since: number): void {
    if (this.#outages.has(what)) return;
    let end = (): void => undefined;
    const recovered = new Promise<void>((settle) => (end = settle));
    const unresponsive = { what: shown(what), since };
    const isNew = !this.#has(unresponsive.what);
    this.#outages.set(what, { ...unresponsive, recovered, end });
    if (isNew) this.#listener(unresponsive, false);
  }

  #end(what: string): void {
    const outage = this.#outages.get(what);
    if (outage === undefined) return;
    this.#outages.delete(what);
    outage.end();
    if (!this.#has(outage.what)) this.#listener(outage, true);
  }

  #has(what: string): boolean {
    return [...this.#outages.values()].some((one) => one.what === what);
  }
}
