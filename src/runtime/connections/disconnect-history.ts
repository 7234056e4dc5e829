/**
 * The history of when and why clients last disconnected. It is only in memory, so a server that becomes active knows
 * nothing about clients that left before.
 */

const CLIENTS_MAX = 10_000;
/** Clients with longer IDs are not remembered, because an ID may have 64 KiB. */
const ID_LENGTH_MAX = 1_000;

/** `at`: pair time (ms). */
export type LastDisconnect = Readonly<{ at: number; why: string }>;

export class DisconnectHistory {
  /** The client that left first comes first. */
  readonly #byClient = new Map<string, LastDisconnect>();

  /** Null if it is not known. */
  of(clientId: string): LastDisconnect | null {
    return this.#byClient.get(clientId) ?? null;
  }

  add(clientId: string, disconnect: LastDisconnect): void {
    if (clientId.length > ID_LENGTH_MAX) return;
    this.#byClient.delete(clientId);
    this.#byClient.set(clientId, disconnect);
    if (this.#byClient.size <= CLIENTS_MAX) return;
    const [first = ''] = this.#byClient.keys();
    this.#byClient.delete(first);
  }

  clear(): void {
    this.#byClient.clear();
  }
}
