/**
 * The listeners for clients. Either all their ports are bound or none. They are bound for a claim, so that no other
 * process can take them, and opened when this server is active. Source: PROTOCOL.md §2 Claim.
 */
import { errorText } from '../../base/index.ts';
import { met, type Sight } from '../../core/pair/index.ts';
import type { ByteStream, Listener, StreamEvents } from '../../ports/index.ts';

export class Ports {
  readonly #listeners: readonly Listener[];
  /** The ports are bound, or being bound, but not open yet. */
  #isBound = false;
  /** Changes with every opening and closing, so that earlier calls give up. */
  #turn = 0;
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
  async look(): Promise<Sight> {
    const sights = await Promise.all(this.#listeners.map((listener) => listener.look()));
    const missing = sights.filter(({ isMet }) => isMet === false);
    const said = (key: 'why' | 'remedy'): string => missing.map((sight) => sight[key]).join(', and ');
    if (missing.length > 0) return { isMet: false, value: 'taken', why: said('why'), remedy: said('remedy') };
    return sights.find(({ isMet }) => isMet === null) ?? sights[0] ?? met('none');
  }

  /** Returns null if all ports are bound. Otherwise returns the reason, and none is bound. */
  async bind(): Promise<string | null> {
    this.#isBound = true;
    const turn = this.#turn;
    await this.#closing;
    for (const listener of this.#listeners) {
      if (turn !== this.#turn) return 'the attempt to become active was abandoned';
      try {
        await listener.bind();
      } catch (failure) {
        if (turn === this.#turn) await this.close();
        return errorText(failure);
      }
      // As in `open`.
      if (turn !== this.#turn) await listener.close();
    }
    return null;
  }

  /**
   * Accepts clients on all ports. Rejects with a coded error if one can't be opened. The caller then closes
   * the others.
   */
  async open(connected: (stream: ByteStream, listener: Listener) => StreamEvents): Promise<void> {
    this.#isBound = false;
    this.#turn += 1;
    const turn = this.#turn;
    await this.#closing;
    for (const listener of this.#listeners) {
      if (turn !== this.#turn) return;
      await listener.open({ connected: (stream) => connected(stream, listener) });
      // If `close` was called meanwhile, it did not know about this port.
      if (turn !== this.#turn) await listener.close();
    }
  }

  close(): Promise<void> {
    this.#isBound = false;
    this.#turn += 1;
    this.#closing = Promise.all(this.#listeners.map((listener) => listener.close())).then(() => undefined);
    return this.#closing;
  }
}
