/**
 * Holds a feature of the profile back until both stores have its format. The active server puts that format into use
 * as soon as both servers know it, and reports why it can't. Source: PROTOCOL.md §2 Formats.
 */
import type { Cancel, Clock, Feature, Log } from '../base/index.ts';

const RETRY_MS = 100;
/** Clients wait at most this long for the other server to record the format. */
const WAIT_MS_MAX = 10_000;
const LATE = 'the other server has not recorded the new format of its store. Check its log';

/** As in `FormatsInUse`. */
export interface FeatureFormats {
  has(feature: Feature): boolean;
  whyNotRaise(feature: Feature, isAtFounding: boolean): string | null;
  raise(feature: Feature, isAtFounding: boolean): Promise<string | null>;
}

export type FormatGateDeps = Readonly<{
  formats: FeatureFormats;
  clock: Clock;
  log: Log;
  /** Asked for each attempt. */
  feature: () => Feature;
  /** Returns the line to log when the feature has to wait for a new reason. */
  warning: (whyNot: string) => Readonly<{ code: string; text: string }>;
  /** Called after each attempt that has failed or is late. */
  onRefused: () => void;
}>;

export class FormatGate {
  readonly #deps: FormatGateDeps;
  #whyNot: string | null = null;
  #attempt = 0;
  #cancelTimer: Cancel = () => undefined;

  constructor(deps: FormatGateDeps) {
    this.#deps = deps;
  }

  /** Why the feature is waiting; null until an attempt has failed. */
  get whyNot(): string | null {
    return this.#whyNot;
  }

  /** True if the format can be expected in a moment, so that clients may wait for it. */
  get isImminent(): boolean {
    const { formats, feature } = this.#deps;
    return this.#whyNot !== LATE && formats.whyNotRaise(feature(), true) === null;
  }

  /** Retries until the format is in use, and then calls `onOpen`. Replaces an earlier call. */
  async open(onOpen: () => void): Promise<void> {
    const { clock, formats, feature } = this.#deps;
    this.cancel();
    const attempt = this.#attempt;
    this.#cancelTimer = clock.after(WAIT_MS_MAX, () => this.#refuse(LATE));
    const whyNot = await formats.raise(feature(), true);
    if (attempt !== this.#attempt) return;
    this.#cancelTimer();
    if (whyNot === null) return onOpen();
    this.#cancelTimer = clock.after(RETRY_MS, () => void this.open(onOpen));
    this.#refuse(whyNot);
  }

  /** Stops the attempts, and keeps `whyNot`. */
  cancel(): void {
    this.#attempt += 1;
    this.#cancelTimer();
  }

  /** The feature is not waiting any more. `text`: logged if there was a warning. */
  clear(text?: string): void {
    if (this.#whyNot !== null && text !== undefined) this.#deps.log.write({ level: 'info', text });
    this.#whyNot = null;
    this.cancel();
  }

  #refuse(whyNot: string): void {
    const { log, warning, onRefused } = this.#deps;
    if (this.#whyNot !== whyNot) log.write({ level: 'warn', ...warning(whyNot) });
    this.#whyNot = whyNot;
    onRefused();
  }
}
