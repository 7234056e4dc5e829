/**
 * Records which paths and host names are not responding. A call may take long for good reasons, for example to
 * copy a large file. So a path counts as unresponsive only if it has not answered a small request either.
 */

/** `what`: a path, or a name to look up. `since`: milliseconds since 1970. */
export type Silence = Readonly<{ what: string; since: number }>;

/** Time until the small request is sent, and the timeout for its answer. */
const PATIENCE_MS = 3_000;
const ANSWER_MS = 2_000;

type Present = Silence & Readonly<{ over: Promise<void>; end: () => void }>;

/** Shows the directory that people know, without Lockstep's own subdirectory. */
const shown = (what: string): string => what.replace(/\/\.lockstep(\/.*)?$/, '');

export class Silences {
  readonly #present = new Map<string, Present>();
  readonly #patienceMs: number;
  readonly #answerMs: number;
  /** Called when a path stops responding, and when it responds again. */
  #told: (silence: Silence, isOver: boolean) => void = () => undefined;

  constructor(patienceMs = PATIENCE_MS, answerMs = ANSWER_MS) {
    this.#patienceMs = patienceMs;
    this.#answerMs = answerMs;
  }

  heed(told: (silence: Silence, isOver: boolean) => void): void {
    this.#told = told;
  }

  /** Oldest first. */
  all(): readonly Silence[] {
    const all = new Map<string, number>();
    for (const { what, since } of this.#present.values())
      all.set(what, Math.min(since, all.get(what) ?? Infinity));
    return [...all].map(([what, since]) => ({ what, since })).sort((a, b) => a.since - b.since);
  }

  /** Fulfils when the path responds. */
  async over(what: string): Promise<void> {
    for (let one = this.#present.get(what); one !== undefined; one = this.#present.get(what)) await one.over;
  }

  /**
   * Watches a call until `answer` settles. `ask` sends the small request to the same path. Any answer will
   * do, even a refusal.
   */
  watch(what: string, answer: Promise<unknown>, ask: () => Promise<unknown>): void {
    const since = Date.now();
    let timer: NodeJS.Timeout;
    let isAnswered = false;
    const look = (): void => {
      const late = setTimeout(() => this.#begin(what, since), this.#answerMs).unref();
      const heard = (): void => {
        clearTimeout(late);
        this.#end(what);
        if (!isAnswered) timer = setTimeout(look, this.#patienceMs).unref();
      };
      // The call itself may be answered first.
      Promise.race([ask(), answer]).then(heard, heard);
    };
    timer = setTimeout(look, this.#patienceMs).unref();
    const end = (): void => {
      isAnswered = true;
      clearTimeout(timer);
    };
    answer.then(end, end);
  }

  #begin(what: string, since: number): void {
    if (this.#present.has(what)) return;
    let end = (): void => undefined;
    const over = new Promise<void>((settle) => (end = settle));
    const silence = { what: shown(what), since };
    const isNew = !this.#has(silence.what);
    this.#present.set(what, { ...silence, over, end });
    if (isNew) this.#told(silence, false);
  }

  #end(what: string): void {
    const present = this.#present.get(what);
    if (present === undefined) return;
    this.#present.delete(what);
    present.end();
    if (!this.#has(present.what)) this.#told(present, true);
  }

  #has(what: string): boolean {
    return [...this.#present.values()].some((one) => one.what === what);
  }
}
