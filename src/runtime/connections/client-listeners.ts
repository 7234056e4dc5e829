/**
 * The listeners for clients. Either all their ports are bound or none. They are bound for a claim, so that no other
 * process can take them, and opened when this server is active. Source: PROTOCOL.md §2 Claim.
 */
import { errorText } from '../../base/index.ts';
import { checkPassed, type CheckResult } from '../../core/pair/index.ts';
import type { ByteStream, Listener, StreamEvents } from '../../ports/index.ts';

export class ClientListeners {
  readonly #listeners: readonly Listener[];
  /** The ports are bound, or being bound, but not open yet. */
  #isBound = false;
  /** Changes with every opening and closing, so that earlier calls give up. */
  #generation = 0;
  #closing: Promise<void> = Promise.resolve();

  constructor(listeners: readonly Listener[]) {
    this.#listeners = listeners;
  }

  get isBound(): boolean {
    return this.#isBound;
  }

  /** Resolves when the ports that were last closed are released. */
  get closing(): Promise<void> {
    return this.#closing;
  }

  /** Checks whether every port is open or could be opened. */
  async check(): Promise<CheckResult> {
    const results = await Promise.all(this.#listeners.map((listener) => listener.checkPort()));
    const missing = results.filter(({ isMet }) => isMet === false);
    const joined = (key: 'why' | 'remedy'): string => missing.map((result) => result[key]).join(', and ');
    if (missing.length > 0)
      return { isMet: false, value: 'taken', why: joined('why'), remedy: joined('remedy') };
    return results.find(({ isMet }) => isMet === null) ?? results[0] ?? checkPassed('none');
  }

  /** Returns null if all ports are bound. Otherwise returns the reason, and none is bound. */
  async bind(): Promise<string | null> {
    this.#isBound = true;
    const generation = this.#generation;
    await this.#closing;
    for (const listener of this.#listeners) {
      if (generation !== this.#generation) return 'the attempt to become active was abandoned';
      try {
        await listener.bind();
      } catch (failure) {
        if (generation === this.#generation) await this.close();
        return errorText(failure);
      }
      // As in `open`.
      if (generation !== this.#generation) await listener.close();
    }
    return null;
  }

  /**
   * Accepts clients on all ports. Rejects with a coded error if one can't be opened. The caller then closes
   * the others.
   */
  async open(connected: (stream: ByteStream, listener: Listener) => StreamEvents): Promise<void> {
    this.#isBound = false;
    this.#generation += 1;
    const generation = this.#generation;
    await this.#closing;
    for (const listener of this.#listeners) {
      if (generation !== this.#generation) return;
      await listener.open({ connected: (stream) => connected(stream, listener) });
      // If `close` was called meanwhile, it did not know about this port.
      if (generation !== this.#generation) await listener.close();
    }
  }

  close(): Promise<void> {
    this.#isBound = false;
    this.#generation += 1;
    this.#closing = Promise.all(this.#listeners.map((listener) => listener.close())).then(() => undefined);
    return this.#closing;
  }
}
