/**
 * The trace of a run: everything that happened, in order. It has a hash of all events, by which runs are compared,
 * all lines for people, and the story: the lines that explain how the pair reached its state.
 */

export class Trace {
  readonly lines: string[] = [];
  readonly story: string[] = [];
  readonly #now: () => number;
  #low = 0x811c9dc5;
  #high = 0x9e3779b1;

  constructor(now: () => number) {
    this.#now = now;
  }

  /** Adds a line of the story. */
  addToStory(text: string): void {
    this.story.push(this.addLine(text));
  }

  /** Adds a line for people. */
  addLine(text: string): string {
    const line = this.addUnhashed(text);
    this.addToHash(line);
    return line;
  }

  /** Adds a line that is not part of the hash, so that a verbose run has the same hash. */
  addUnhashed(text: string): string {
    const line = `${this.#now().toFixed(1).padStart(10)}  ${text}`;
    this.lines.push(line);
    return line;
  }

  /** Adds data only to the hash. */
  addToHash(text: string): void {
    for (let at = 0; at < text.length; at += 1) {
      const code = text.charCodeAt(at);
      this.#low = Math.imul(this.#low ^ code, 0x01000193);
      this.#high = Math.imul(this.#high ^ code, 0x01000193) ^ (this.#low >>> 15);
    }
  }

  get hash(): string {
    return [this.#high, this.#low].map((bits) => (bits >>> 0).toString(16).padStart(8, '0')).join('');
  }
}
