/** Counts messages and their bytes, and knows their recent rates without a timer. */
import type { Flow } from '../../../base/index.ts';

/** Rates cover the current window and the one before it. */
const WINDOW_MS = 10_000;
/** Rates are not measured over less than this. */
const SPAN_MS_MIN = 1_000;

/** All times are pair time (ms). */
export class FlowMeter {
  #messages = 0;
  #bytes = 0;
  /** The start of the current window, and the counts at that time. */
  #at: number;
  #messagesAt = 0;
  #bytesAt = 0;
  /** The length of the window before it, which is 0 at first, and the counts at its start. */
  #previousMs = 0;
  #messagesBefore = 0;
  #bytesBefore = 0;

  constructor(now: number) {
    this.#at = now;
  }

  add(bytes: number, now: number): void {
    if (now - this.#at >= WINDOW_MS) this.#advance(now);
    this.#messages += 1;
    this.#bytes += bytes;
  }

  read(now: number): Flow {
    if (now - this.#at >= WINDOW_MS) this.#advance(now);
    const seconds = Math.max(SPAN_MS_MIN, this.#previousMs + now - this.#at) / 1_000;
    return {
      messages: this.#messages,
      bytes: this.#bytes,
      messagesPerSecond: Math.round(((this.#messages - this.#messagesBefore) / seconds) * 100) / 100,
      bytesPerSecond: Math.round((this.#bytes - this.#bytesBefore) / seconds),
    };
  }

  #advance(now: number): void {
    const windows = Math.floor((now - this.#at) / WINDOW_MS);
    this.#messagesBefore = windows === 1 ? this.#messagesAt : this.#messages;
    this.#bytesBefore = windows === 1 ? this.#bytesAt : this.#bytes;
    this.#messagesAt = this.#messages;
    this.#bytesAt = this.#bytes;
    this.#previousMs = WINDOW_MS;
    this.#at += windows * WINDOW_MS;
  }
}
