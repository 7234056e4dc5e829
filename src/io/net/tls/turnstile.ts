/**
 * Limits the TLS handshakes in each turn of the event loop. After a takeover, thousands of clients
 * connect at the same time. All their handshakes together take seconds, during which no heartbeat would be
 * sent, and that would cause the next takeover.
 */

/** A handshake with RSA of 2048 bits takes about 0.5 ms. 16 of them take 8 ms, far less than any heartbeat interval. */
const PER_TURN = 16;

export class Turnstile {
  #waiting: (() => void)[] = [];
  #isTurning = false;

  /** Calls `act` later, never within this call, and in the order of arrival. */
  pass(act: () => void): void {
    this.#waiting.push(act);
    if (this.#isTurning) return;
    this.#isTurning = true;
    setImmediate(() => this.#turn());
  }

  #turn(): void {
    for (const act of this.#waiting.splice(0, PER_TURN)) act();
    this.#isTurning = this.#waiting.length > 0;
    if (this.#isTurning) setImmediate(() => this.#turn());
  }
}
