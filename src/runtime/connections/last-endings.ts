/**
 * The history of when and why clients last disconnected. It is only in memory, so a server that becomes active knows
 * nothing about clients that left before.
 */

const CLIENTS_MAX = 10_000;
/** Clients with longer IDs are not remembered, because an ID may have 64 KiB. */
const ID_LENGTH_MAX = 1_000;

/** `at`: pair time (ms). */
export type LastEnding = Readonly<{ at: number; why: string }>;

export class LastEndings {
  /** The client that left first comes first. */
  readonly #byClient = new Map<string, LastEnding>();

  /** Null if it is not known. */
  of(clientId: string): LastEnding | null {
    return this.#byClient.get(clientId) ?? null;
  }

  add(clientId: string, ending: LastEnding): void {
    if (clientId.length > ID_LENGTH_MAX) return;
    this.#byClient.delete(clientId);
    this.#byClient.set(clientId, ending);
    if (this.#byClient.size <= CLIENTS_MAX) return;
    const [first = ''] = this.#byClient.keys();
    this.#byClient.delete(first);
  }

  clear(): void {
    this.#byClient.clear();
  }
}
