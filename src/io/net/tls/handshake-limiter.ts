/**
 * Limits the TLS handshakes in each turn of the event loop. After a takeover, thousands of clients
 * connect at the same time. All their handshakes together take seconds, during which no heartbeat would be
 * sent, and that would cause the next takeover.
 */

/** A handshake with RSA of 2048 bits takes about 0.5 ms. 16 of them take 8 ms, far less than any heartbeat interval. */
const PER_TURN = 16;

export class HandshakeLimiter {
  #waiting: (() => void)[] = [];
  #isScheduled = false;

  /** Calls `handshake` later, never within this call, and in the order of arrival. */
  enqueue(handshake: () => void): void {
    this.#waiting.push(handshake);
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    setImmediate(() => this.#runBatch());
  }

  #runBatch(): void {
    for (const handshake of this.#waiting.splice(0, PER_TURN)) handshake();
    this.#isScheduled = this.#waiting.length > 0;
    if (this.#isScheduled) setImmediate(() => this.#runBatch());
  }
}
