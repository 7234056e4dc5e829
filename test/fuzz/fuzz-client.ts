/**
 * A connection of a fuzzing client, from its CONNECT to its end. It sends valid packets in any order, and
 * corrupt ones.
 */
import type { SimRandom } from '../../src/verify/simulator/time/sim-random.ts';
import type { ReceivedPacket } from '../conformance/harness/packet-checker.ts';
import { mutated, type Corpus } from '../core/mqtt/mutations.ts';
import type { ResponseChecker } from './response-checker.ts';
import { PacketGenerator } from './packet-generator.ts';

/** How its bytes are sent. */
export interface Wire {
  readonly isOpen: boolean;
  send(bytes: Buffer): void;
  /** The client sends nothing more. */
  finish(): void;
  /** Closes the connection, whatever is still in progress. */
  reset(): void;
}

export type FuzzTotals = {
  connections: number;
  /** The number of packets that were sent, and of those that were corrupt. */
  sent: number;
  mutated: number;
  /** The server's answers: how often each type and reason occurred. */
  answers: Map<string, number>;
};

export const emptyTotals = (): FuzzTotals => ({ connections: 0, sent: 0, mutated: 0, answers: new Map() });

/** Maximum number of unanswered messages. The rest is forgotten, as by a faulty client. */
const RESPONSES_MAX = 20;

export class FuzzClient {
  readonly #random: SimRandom;
  readonly #wire: Wire;
  readonly #checker: ResponseChecker;
  readonly #corpus: Corpus;
  readonly #tally: FuzzTotals;
  readonly #generator: PacketGenerator;
  readonly #answers: Buffer[] = [];
  #hasConnected = false;
  readonly #isCareful: boolean;
  #turns: number;

  constructor(
    deps: Readonly<{
      random: SimRandom;
      wire: Wire;
      checker: ResponseChecker;
      corpus: Corpus;
      tally: FuzzTotals;
    }>,
  ) {
    this.#random = deps.random;
    this.#wire = deps.wire;
    this.#checker = deps.checker;
    this.#corpus = deps.corpus;
    this.#tally = deps.tally;
    this.#generator = new PacketGenerator(deps.random);
    // Some connections last longer than others.
    this.#isCareful = deps.random.chance(0.5);
    this.#turns = 1 + deps.random.below(this.#isCareful ? 20 : 6);
    deps.tally.connections += 1;
  }

  /** Sends something, or ends. */
  act(): void {
    const random = this.#random;
    this.#turns -= 1;
    if (this.#turns <= 0) return this.#leave();
    const packets: Buffer[] = [];
    if (!this.#hasConnected && random.chance(0.98))
      packets.push(this.#maybeCorrupt(this.#generator.connect(), this.#isCareful ? 0.02 : 0.15));
    // Otherwise most clients would never get a message.
    if (!this.#hasConnected && this.#isCareful && random.chance(0.7))
      packets.push(this.#generator.subscribe());
    this.#hasConnected = true;
    for (let n = random.below(7); n > 0; n -= 1) packets.push(this.#next());
    this.#send(Buffer.concat(packets));
  }

  /** Handles the answers. */
  receive(bytes: Uint8Array): void {
    for (const one of this.#checker.onReceived(bytes)) {
      const kind = `${one.type} ${(one.codes[0] ?? 0).toString(16)}`;
      this.#tally.answers.set(kind, (this.#tally.answers.get(kind) ?? 0) + 1);
      const answer = this.#responseTo(one);
      if (answer !== null && this.#answers.push(answer) > RESPONSES_MAX) this.#answers.shift();
    }
  }

  ended(): void {
    this.#checker.onClosed();
  }

  #leave(): void {
    const random = this.#random;
    const isOrderly = random.chance(0.3);
    if (isOrderly) this.#send(this.#generator.disconnect());
    else if (random.chance(0.3)) {
      const last = this.#next();
      this.#send(last.subarray(0, random.below(last.length + 1)));
    }
    if (random.chance(0.5)) this.#wire.finish();
    else this.#wire.reset();
  }

  #next(): Buffer {
    const random = this.#random;
    const known = this.#corpus.find(({ level }) => level === this.#generator.packets.level);
    const packet =
      known !== undefined && random.chance(0.05)
        ? random.oneOf(known.others)
        : this.#generator.any(this.#answers);
    const at = this.#answers.indexOf(packet);
    if (at >= 0 && random.chance(0.9)) this.#answers.splice(at, 1);
    return this.#maybeCorrupt(packet, this.#isCareful ? 0.08 : 0.5);
  }

  #maybeCorrupt(packet: Buffer, chance: number): Buffer {
    const random = this.#random;
    this.#tally.sent += 1;
    if (!random.chance(chance)) return packet;
    this.#tally.mutated += 1;
    return mutated(packet, random.oneOf(random.oneOf(this.#corpus).others), random);
  }

  #send(bytes: Buffer): void {
    const random = this.#random;
    const isCut = random.chance(0.2);
    for (let at = 0; at < bytes.length && this.#wire.isOpen;) {
      const end = isCut ? at + 1 + random.below(40) : bytes.length;
      const piece = bytes.subarray(at, end);
      this.#checker.onSent(piece);
      this.#wire.send(piece);
      at = end;
    }
  }

  #responseTo({ type, id, qos }: ReceivedPacket): Buffer | null {
    const { packets } = this.#generator;
    if (id === null) return null;
    if (type === 'publish') return qos === 1 ? packets.puback(id) : packets.pubrec(id);
    if (type === 'pubrec') return packets.pubrel(id);
    return type === 'pubrel' ? packets.pubcomp(id) : null;
  }
}
