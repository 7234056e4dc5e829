/**
 * Counts what a client sends to each address, so that a queue can show its producers and a topic its busiest senders.
 * There can be any number of addresses, so all clients share a fixed number of slots, which the busy addresses keep.
 */
import { FlowMeter } from './flow-meter.ts';

export const ADDRESS_SLOTS = 20_000;
/** So many addresses of a client need no slot if a queue takes their messages. */
const FOR_QUEUES_MAX = 32;
const LENGTH_MAX = 1024;
/** An address with this many messages per second keeps its slot. */
const BUSY_RATE = 1;

class SentAddress {
  readonly meter: FlowMeter;
  readonly address: string;
  readonly sender: SentAddresses;
  /** Pair time (ms) of the last message. */
  lastAt: number;

  constructor(address: string, sender: SentAddresses, now: number) {
    this.meter = new FlowMeter(now);
    this.address = address;
    this.sender = sender;
    this.lastAt = now;
  }
}

export class AddressSlots {
  readonly #slots: SentAddress[] = [];
  #next = 0;
  #checkedAt = 0;

  /**
   * Returns null if no slot is free. Only one slot is checked in each millisecond, so that an address gets one sooner the
   * busier it is, and a client with a new address for each message costs little.
   */
  take(address: string, sender: SentAddresses, now: number): SentAddress | null {
    const index = this.#next;
    const previous = this.#slots[index];
    if (previous !== undefined && now === this.#checkedAt) return null;
    this.#checkedAt = now;
    this.#next = (index + 1) % ADDRESS_SLOTS;
    if (previous !== undefined && previous.meter.read(now).messagesPerSecond >= BUSY_RATE) return null;
    previous?.sender.forget(previous);
    return (this.#slots[index] = new SentAddress(address, sender, now));
  }
}

export class SentAddresses {
  readonly #slots: AddressSlots;
  #last: SentAddress | null = null;
  /** Null while there is at most one, as for most devices. */
  #all: Map<string, SentAddress> | null = null;
  #forQueues = 0;

  constructor(slots: AddressSlots) {
    this.#slots = slots;
  }

  count(address: string, isForQueue: boolean, bytes: number, now: number): void {
    const sent = this.#last?.address === address ? this.#last : this.#find(address, isForQueue, now);
    if (sent === null) return;
    sent.meter.add(bytes, now);
    sent.lastAt = now;
    this.#last = sent;
  }

  /** Number of its addresses that have no slot. */
  get withoutSlots(): number {
    return this.#forQueues;
  }

  all(): Iterable<SentAddress> {
    return this.#all?.values() ?? (this.#last === null ? [] : [this.#last]);
  }

  forget(sent: SentAddress): void {
    if (this.#all?.get(sent.address) === sent) this.#all.delete(sent.address);
    if (this.#last === sent) this.#last = null;
  }

  /** Call this when the client is forgotten, because its slots would keep the other addresses in memory. */
  clear(): void {
    this.#all = this.#last = null;
    this.#forQueues = 0;
  }

  #find(address: string, isForQueue: boolean, now: number): SentAddress | null {
    if (address.length > LENGTH_MAX) return null;
    const known = this.#all?.get(address);
    if (known !== undefined) return known;
    const needsSlot = !isForQueue || this.#forQueues === FOR_QUEUES_MAX;
    const sent = needsSlot ? this.#slots.take(address, this, now) : new SentAddress(address, this, now);
    if (sent === null) return null;
    if (!needsSlot) this.#forQueues += 1;
    if (this.#last !== null) this.#all ??= new Map([[this.#last.address, this.#last]]);
    this.#all?.set(address, sent);
    return sent;
  }
}
