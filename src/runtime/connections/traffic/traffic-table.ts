/**
 * The traffic of each client and user since this server became active. It is only in memory. A client keeps its counts
 * when it reconnects, so that one which connects for each message is found too.
 */
import { ClientHabits } from './client-habits.ts';
import { ClientTraffic, newUserTraffic, type Layer, type UserTraffic } from './client-traffic.ts';
import { AddressSlots } from './sent-addresses.ts';

/** Of the clients that have left, the table keeps the last ones. A user is forgotten with its last client. */
export const LEFT_CLIENTS_MAX = 10_000;
/** Above so many addresses without a slot, the clients that have left first lose theirs, and keep only their totals. */
export const LEFT_ADDRESSES_MAX = 10_000;
/** Clients with longer IDs are forgotten when they leave, because an ID may have 64 KiB. */
const ID_LENGTH_MAX = 1_000;

export class TrafficTable {
  /** Stands in until a connection has a client. It is in no list. */
  readonly unnamed = new ClientTraffic('mqtt', '', newUserTraffic(null), new AddressSlots());
  readonly #clients = { mqtt: new Map<string, ClientTraffic>(), jms: new Map<string, ClientTraffic>() };
  readonly #users = new Map<string | null, UserTraffic>();
  /** With the pair time (ms) at which they left, the first one first. */
  readonly #left = new Map<ClientTraffic, number>();
  /** Those of them with such addresses, in the same order, each with their number. */
  readonly #leftSenders = new Map<ClientTraffic, number>();
  #leftAddresses = 0;
  #slots = new AddressSlots();

  /** Returns null if the client has not been connected lately. */
  of(layer: Layer, clientId: string): ClientTraffic | null {
    return this.#clients[layer].get(clientId) ?? null;
  }

  /** Returns null while the client is connected. */
  leftAt(client: ClientTraffic): number | null {
    return this.#left.get(client) ?? null;
  }

  /** Clients can come and go during the iteration. */
  *clients(): Iterable<ClientTraffic> {
    yield* this.#clients.mqtt.values();
    yield* this.#clients.jms.values();
  }

  users(): Iterable<UserTraffic> {
    return this.#users.values();
  }

  /** A client that logs in as another user starts again at 0. */
  connected(layer: Layer, clientId: string, userName: string | null): ClientTraffic {
    let client = this.of(layer, clientId);
    if (client?.user.name !== userName) {
      const user = this.#users.get(userName) ?? newUserTraffic(userName);
      this.#users.set(userName, user);
      user.clients += 1;
      client = new ClientTraffic(layer, clientId, user, this.#slots);
      this.#clients[layer].set(clientId, client);
    }
    this.#left.delete(client);
    this.#uncount(client);
    client.connections += 1;
    client.user.connections += 1;
    return client;
  }

  disconnected(client: ClientTraffic, now: number): void {
    if (client === this.unnamed) return;
    client.user.connections -= 1;
    if ((client.connections -= 1) > 0) return;
    if ((client.in ?? client.out) === null || client.clientId.length > ID_LENGTH_MAX)
      return this.#forget(client);
    client.habits = new ClientHabits();
    this.#left.set(client, now);
    this.#limitAddresses(client);
    if (this.#left.size <= LEFT_CLIENTS_MAX) return;
    const [first = client] = this.#left.keys();
    this.#forget(first);
  }

  /** Call this after all connections were closed. */
  clear(): void {
    for (const map of [this.#clients.mqtt, this.#clients.jms, this.#users, this.#left, this.#leftSenders])
      map.clear();
    this.#leftAddresses = 0;
    this.#slots = new AddressSlots();
  }

  #limitAddresses(left: ClientTraffic): void {
    const count = left.addresses.withoutSlots;
    if (count === 0) return;
    this.#leftSenders.set(left, count);
    this.#leftAddresses += count;
    for (const client of this.#leftSenders.keys()) {
      if (this.#leftAddresses <= LEFT_ADDRESSES_MAX) return;
      this.#uncount(client);
      client.addresses.clear();
    }
  }

  #uncount(client: ClientTraffic): void {
    this.#leftAddresses -= this.#leftSenders.get(client) ?? 0;
    this.#leftSenders.delete(client);
  }

  #forget(client: ClientTraffic): void {
    const { layer, clientId, user } = client;
    this.#left.delete(client);
    this.#uncount(client);
    client.addresses.clear();
    if (this.of(layer, clientId) === client) this.#clients[layer].delete(clientId);
    if ((user.clients -= 1) === 0) this.#users.delete(user.name);
  }
}
