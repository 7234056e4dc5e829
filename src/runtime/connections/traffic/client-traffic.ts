/** Counts the messages of one client, and with them those of its user. */
import { NO_FLOW, type Traffic } from '../../../base/index.ts';
import { ClientHabits } from './client-habits.ts';
import { FlowMeter } from './flow-meter.ts';
import { SentAddresses, type AddressSlots } from './sent-addresses.ts';

/** MQTT has its own client IDs. The other protocols share theirs. */
export type Layer = 'mqtt' | 'jms';

/** A direction gets its meter with its first message, because most clients only send or only receive. */
type Meters = Record<keyof Traffic, FlowMeter | null>;

/** `now`: pair time (ms). */
export const readTraffic = (meters: Meters, now: number): Traffic => ({
  in: meters.in?.read(now) ?? NO_FLOW,
  out: meters.out?.read(now) ?? NO_FLOW,
});

/** `name`: null for all anonymous clients. `clients`: those that the table has. `connections`: those that are open. */
export type UserTraffic = Meters & { readonly name: string | null; clients: number; connections: number };

export const newUserTraffic = (name: string | null): UserTraffic => ({
  name,
  clients: 0,
  connections: 0,
  in: null,
  out: null,
});

export class ClientTraffic implements Meters {
  readonly layer: Layer;
  readonly clientId: string;
  readonly user: UserTraffic;
  readonly addresses: SentAddresses;
  in: FlowMeter | null = null;
  out: FlowMeter | null = null;
  /** Open connections. They may share a client ID, except in MQTT. */
  connections = 0;
  habits = new ClientHabits();
  #lastBytes = 0;

  constructor(layer: Layer, clientId: string, user: UserTraffic, slots: AddressSlots) {
    this.layer = layer;
    this.clientId = clientId;
    this.user = user;
    this.addresses = new SentAddresses(slots);
  }

  /** The server has received a message from this client, and may still refuse it. */
  received(bytes: number, now: number): void {
    this.#lastBytes = bytes;
    if (bytes > this.habits.messageBytes) this.habits.messageBytes = bytes;
    (this.in ??= new FlowMeter(now)).add(bytes, now);
    (this.user.in ??= new FlowMeter(now)).add(bytes, now);
  }

  /** The last message was admitted to this address. It counts with its size on arrival, not in its stored form. */
  admitted(address: string, isForQueue: boolean, now: number): void {
    this.addresses.count(address, isForQueue, this.#lastBytes, now);
  }

  /** The server has sent a message to this client. */
  delivered(bytes: number, now: number): void {
    (this.out ??= new FlowMeter(now)).add(bytes, now);
    (this.user.out ??= new FlowMeter(now)).add(bytes, now);
  }
}
