/** Counts the messages of one client, and with them those of its user and of the server. */
import { NO_FLOW, type Traffic } from '../../../base/index.ts';
import type { TrafficCounters } from '../../sys/index.ts';
import { FlowMeter } from './flow-meter.ts';
import { SentAddresses, type AddressSlots } from './sent-addresses.ts';

/** MQTT has its own client IDs. The other protocols share theirs. */
export type Layer = 'mqtt' | 'jms';

/** A direction gets its meter with its first message, because most clients only send or only receive. */
class Meters {
  #in: FlowMeter | null = null;
  #out: FlowMeter | null = null;

  addIn(bytes: number, now: number): void {
    (this.#in ??= new FlowMeter(now)).add(bytes, now);
  }

  addOut(bytes: number, now: number): void {
    (this.#out ??= new FlowMeter(now)).add(bytes, now);
  }

  /** `now`: pair time (ms). */
  read(now: number): Traffic {
    return { in: this.#in?.read(now) ?? NO_FLOW, out: this.#out?.read(now) ?? NO_FLOW };
  }

  get isUnused(): boolean {
    return this.#in === null && this.#out === null;
  }
}

export class UserTraffic extends Meters {
  /** Null for all anonymous clients. */
  readonly name: string | null;
  /** The number of its clients that the table has, and of their open connections. */
  clients = 0;
  connections = 0;

  constructor(name: string | null) {
    super();
    this.name = name;
  }
}

export class ClientTraffic extends Meters {
  readonly layer: Layer;
  readonly clientId: string;
  readonly user: UserTraffic;
  readonly addresses: SentAddresses;
  /** Open connections. They may share a client ID, except in MQTT. */
  connections = 0;
  readonly #server: TrafficCounters;

  constructor(
    { layer, clientId, user }: Pick<ClientTraffic, 'layer' | 'clientId' | 'user'>,
    server: TrafficCounters,
    slots: AddressSlots,
  ) {
    super();
    this.layer = layer;
    this.clientId = clientId;
    this.user = user;
    this.addresses = new SentAddresses(slots);
    this.#server = server;
  }

  /** The server has received a message from this client. */
  received(bytes: number, now: number): void {
    this.addIn(bytes, now);
    this.user.addIn(bytes, now);
    this.#server.messagesIn += 1;
    this.#server.payloadIn += bytes;
  }

  /** The server has sent a message to this client. */
  delivered(bytes: number, now: number): void {
    this.addOut(bytes, now);
    this.user.addOut(bytes, now);
    this.#server.messagesOut += 1;
    this.#server.payloadOut += bytes;
  }
}
