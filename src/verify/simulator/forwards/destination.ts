/** The destination of a forward: its behaviour, whatever its protocol, and the record of what it has stored. */
import { idIn } from '../clients/queue-log.ts';

/**
 *     refuse   an answer that blames the message, as with 400
 *     unclear  an error that names no cause, as with 500
 *     close    the connection ends
 */
export type DestinationRefusal = 'refuse' | 'unclear' | 'close';

/** `busy`: as with 429. `unavailable`: as with 503. */
export type DestinationResponse = 'accept' | 'busy' | 'unavailable' | 'silence' | DestinationRefusal;

/** `unreachable`, `unauthorised`: it accepts no connection. Otherwise, the response to every message. */
export type DestinationOutage = 'unreachable' | 'unauthorised' | Exclude<DestinationResponse, 'accept'>;

export type ArrivedMessage = Readonly<{ id: string; topic: string }>;

export const arrivalOf = (topic: string, payload: Uint8Array): ArrivedMessage => ({
  id: idIn(Buffer.from(payload).toString()),
  topic,
});

export const isDestinationRefusal = (
  what: DestinationResponse | DestinationOutage,
): what is DestinationRefusal => what === 'refuse' || what === 'unclear' || what === 'close';

export class SimDestination {
  /** How often it has stored each message, by ID. */
  readonly stored = new Map<string, number>();
  /** The same IDs in the order of their arrival, with repeats. */
  readonly sequence: string[] = [];
  /** A message with QoS 2 that was stored, and then passed over because its answers were lost, may arrive again. */
  readonly mayRepeat = new Set<string>();
  outage: DestinationOutage | null = null;
  /** A topic whose messages it can't take at the moment. */
  blocked: Readonly<{ topic: string; response: 'unavailable' | 'silence' }> | null = null;
  /** The number of coming answers that get lost. */
  responsesToLose = 0;
  /** Good messages that it has refused during an outage, and has not stored since. */
  readonly #wronglyRefused = new Set<string>();
  readonly #bad: ReadonlySet<string>;
  readonly #refusal: DestinationRefusal;
  readonly #note: (text: string) => void;

  /** `bad`: the IDs of the messages that it never accepts. `refusal`: its response to them. */
  constructor(bad: ReadonlySet<string>, refusal: DestinationRefusal, note: (text: string) => void) {
    this.#bad = bad;
    this.#refusal = refusal;
    this.#note = note;
  }

  /**
   * False while a good message that it has refused is still missing. If it refused that message again after accepting
   * others, no forward could tell the message from a bad one.
   */
  get mayRefuseAll(): boolean {
    return this.#wronglyRefused.size === 0;
  }

  isBad(id: string): boolean {
    return this.#bad.has(id);
  }

  /** True if it accepts the message whenever it has no outage. */
  accepts({ id, topic }: ArrivedMessage): boolean {
    return !this.isBad(id) && topic !== this.blocked?.topic;
  }

  respond(arrival: ArrivedMessage): DestinationResponse {
    const response = this.#responseTo(arrival);
    if (isDestinationRefusal(response) && !this.isBad(arrival.id)) this.#wronglyRefused.add(arrival.id);
    if (response !== 'accept') this.#note(`${response} ${arrival.id}`);
    return response;
  }

  store({ id }: ArrivedMessage): void {
    this.#note(`stores ${id}`);
    this.#wronglyRefused.delete(id);
    this.sequence.push(id);
    this.stored.set(id, (this.stored.get(id) ?? 0) + 1);
  }

  /** Returns true if this answer gets lost. */
  losesResponse(): boolean {
    if (this.responsesToLose === 0) return false;
    this.responsesToLose -= 1;
    this.#note('loses an answer');
    return true;
  }

  #responseTo({ id, topic }: ArrivedMessage): DestinationResponse {
    if (this.outage === 'unreachable') return 'silence';
    if (this.outage === 'unauthorised') return 'busy';
    if (this.outage !== null) return this.outage;
    if (topic === this.blocked?.topic) return this.blocked.response;
    return this.isBad(id) ? this.#refusal : 'accept';
  }
}
