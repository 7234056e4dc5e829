/**
 * Wills after a failover, of clients that were connected to the failed server. Such a client may not be dead: most
 * return within seconds, some under another name. So the will waits (see `WillsAndExpiry`), and is not published
 * in these cases:
 *
 *   1. The client returns under its name.
 *   2. A client with a new name has the same will, so it is assumed to be the same client. Each new client
 *      replaces only one old one. If several clients share a topic and text, the number of published wills is
 *      the number of clients that did not return.
 *   3. The will is retained, and a newer message was retained on its topic meanwhile, which a late will must
 *      not replace. The will of another client does not count as such a message. Otherwise, if several dead
 *      clients shared a topic, only one of them would be reported.
 *
 * All other wills are published when their time has come. If a client leaves while its server is active,
 * there is no doubt: MQTT defines when its will is published, even if there is a newer message. Source:
 * MQTT-3.1.2-8 of 3.1.1; MQTT 5.0 §3.1.2.5 (a server that fails may publish wills late).
 */
import type { Broker, Op, Will } from '../../../core/broker/index.ts';

export class FailoverWills {
  readonly #broker: Broker;
  /** The clients, by the topic and text of their wills. */
  readonly #clients = new Map<string, string[]>();
  /** For each topic, the entry that published the last will. */
  readonly #published = new Map<string, number>();

  constructor(broker: Broker) {
    this.#broker = broker;
  }

  /** Called when this server has become active and this is committed. */
  scan(): void {
    this.clear();
    for (const { clientId, will, lostSince } of this.#broker.dueWills()) {
      if (lostSince === null) continue;
      const key = keyOf(will);
      const sameWill = this.#clients.get(key);
      if (sameWill === undefined) this.#clients.set(key, [clientId]);
      else sameWill.push(clientId);
    }
  }

  /**
   * Returns the previous name of this client; null if none is known. Must be called before its CONNECT is
   * committed.
   */
  previousIdOf({ clientId, will }: Extract<Op, { type: 'openSession' }>): string | null {
    // A client that returns under its name gets its own will back.
    if (will === null || this.#clients.size === 0 || this.#broker.willOf(clientId) !== null) return null;
    const sameWill = this.#clients.get(keyOf(will)) ?? [];
    for (let previous = sameWill.pop(); previous !== undefined; previous = sameWill.pop())
      if (this.#isPending(previous)) return previous;
    return null;
  }

  /** Returns true if the will is due, but its topic has a newer retained message. */
  isOutdated(clientId: string): boolean {
    const held = this.#broker.willOf(clientId);
    if (held === null || held.lostSince === null || !held.will.isRetained) return false;
    const { address } = held.will;
    const newest = this.#broker.retainedAt(address);
    if (newest === null || newest.opId.seq <= held.lostSince) return false;
    return newest.opId.seq !== this.#published.get(address);
  }

  /** Records that the last applied entry has published a will on this topic. */
  published(address: string): void {
    if (this.#clients.size > 0) this.#published.set(address, this.#broker.appliedSeq);
  }

  clear(): void {
    this.#clients.clear();
    this.#published.clear();
  }

  /** The client may have returned since, or its will may have been published. */
  #isPending(clientId: string): boolean {
    const held = this.#broker.willOf(clientId);
    return held !== null && held.dueAt !== null && held.lostSince !== null;
  }
}

const keyOf = ({ address, payload }: Pick<Will, 'address' | 'payload'>): string =>
  `${address}\0${Buffer.from(payload).toString('latin1')}`;
