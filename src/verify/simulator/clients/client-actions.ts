/** What each client has done with each message, whatever its protocol. Traces are compared with it. */

/** `accepted`: it was told that the message is stored. */
type Action = 'sent' | 'accepted' | 'received' | 'acknowledged' | 'rejected';

/** Returns the name of the message with this body. All copies of a JMS message have the same. */
export const nameIn = (body: string): string =>
  body
    .slice(0, 200)
    .split('|', 1)[0]
    ?.replace(/^(ID:.*)\/\d+$/, '$1') ?? '';

export class ClientActions {
  /** How often, by the name of the message and the client. */
  readonly #counts = new Map<Action, Map<string, Map<string, number>>>();

  note(clientId: string, action: Action, body: string): void {
    const [all, name] = [this.all(action), nameIn(body)];
    const clients = all.get(name) ?? new Map<string, number>();
    this.#counts.set(action, all.set(name, clients.set(clientId, (clients.get(clientId) ?? 0) + 1)));
  }

  all(action: Action): Map<string, Map<string, number>> {
    return this.#counts.get(action) ?? new Map<string, Map<string, number>>();
  }

  has(clientId: string, action: Action, name: string): boolean {
    return this.#counts.get(action)?.get(name)?.has(clientId) === true;
  }
}
