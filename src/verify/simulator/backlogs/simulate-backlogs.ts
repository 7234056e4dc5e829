/**
 * A run with default settings and two small disks of different sizes. The readers of all holders are away, and publishers
 * go on until each holder refuses them. Meanwhile servers crash or stay away. Source: docs/internals/guarantees.md.
 */
import { required, SERVERS } from '../../../base/index.ts';
import { forwardsOption, type Forward } from '../../../features/forwards/options.ts';
import type { Forwarding } from '../../../features/forwards/ports.ts';
import type { ServerCore } from '../../../runtime/server/index.ts';
import { NO_FORWARDING } from '../pair/no-forwarding.ts';
import { nothingPlanted } from '../pair/plant.ts';
import { defaultAmqp, defaultsOf, SimPair } from '../pair/sim-pair.ts';
import { ShapeRun, ShapeViolation } from '../shapes/shape-run.ts';
import type { ShapeResult } from '../shapes/simulate-shape.ts';
import { SimRandom } from '../time/sim-random.ts';
import { FORWARD, holderEntries, HOLDERS, type HolderKind } from './holders.ts';

export const NOTHING_DROPPED = 'With default settings, no acknowledged message is dropped.';
const OTHERS_FLOW = 'A full backlog refuses only the messages for it, and only while it is full.';

const KIB = 1024;
const LIVE_TOPIC = 'live';
const ROUNDS_MAX = 200;
const FAULT_CHANCE = 0.1;
/** The state and its copy only just fit when the state has this part of the smaller disk. One burst can fill these small disks that far. */
const STATE_PART_MAX = 0.46;

const never = (): Promise<never> => new Promise(() => undefined);
const UNREACHABLE: Forwarding = { ...NO_FORWARDING, dial: never, credentials: never };

const spaceOf = (server: ServerCore | null): { capacity: number; used: number } =>
  required(server?.replication.stateSpace, 'the space on its disk');

class BacklogRun extends ShapeRun {
  readonly #random: SimRandom;
  readonly #acknowledged = new Map(holderEntries.map(([kind]) => [kind, new Array<number>()]));
  #next = 0;
  #stateMax = Infinity;

  constructor(pair: SimPair, random: SimRandom) {
    super(pair, { recipients: 1, messages: 4 + random.below(12), messageBytes: 200 + random.below(2_000) });
    this.#random = random;
  }

  async play(): Promise<void> {
    for (const name of SERVERS) this.pair.machines[name].start();
    await this.#untilProtected();
    for (const [, { read, work }] of holderEntries) {
      await work?.(this);
      const reader = read?.(this);
      await this.until('the reader has subscribed', () => (reader?.unanswered ?? 0) === 0);
      reader?.socket.close();
    }
    for (const name of SERVERS)
      this.pair.machines[name].disk.limitSpace((1_000 + this.#random.below(1_500)) * KIB);
    await this.wait(3_000);
    const capacities = SERVERS.map((name) => spaceOf(this.pair.machines[name].server).capacity);
    this.#stateMax = STATE_PART_MAX * Math.min(...capacities);
    await this.#fill();
    await this.#leaveWill();
    // Unless the journal keeps much, the standby then needs a full synchronisation.
    await this.#whileStandbyIsAway(() => this.#keepPublishing());
    await this.#takeOver();
    await this.#keepPublishing();
    await this.#readAll();
  }

  async #fill(): Promise<void> {
    let open = holderEntries.map(([kind]) => kind);
    const round = async (): Promise<void> => {
      const kind = open.length === 0 ? null : this.#random.oneOf(open);
      if (kind !== null && !(await this.#publish(kind))) open = open.filter((other) => other !== kind);
    };
    for (let rounds = 0; open.length > 0; rounds += 1) {
      if (rounds === ROUNDS_MAX * holderEntries.length)
        throw new ShapeViolation(NOTHING_DROPPED, `messages for ${open.join(', ')} are never refused`);
      if (!this.#random.chance(FAULT_CHANCE)) await round();
      else if (this.#random.chance(0.5)) await this.#takeOver();
      else
        await this.#whileStandbyIsAway(async () => {
          for (let n = 0; n < 5; n += 1) await round();
        });
      this.#checkHolders();
    }
  }

  /** Returns false if a message was refused. */
  async #publish(kind: HolderKind, count = this.shape.messages): Promise<boolean> {
    const { topic, work } = required(new Map(holderEntries).get(kind), 'a holder');
    const first = this.#next;
    const acknowledged = await this.#send(topic, count);
    this.#acknowledged.get(kind)?.push(...Array.from({ length: acknowledged }, (_, n) => first + n));
    await work?.(this);
    return acknowledged === count;
  }

  /** Returns how many were acknowledged. A refusal ends the connection. */
  async #send(topic: string, count: number): Promise<number> {
    const publisher = this.mqtt('publisher', { isClean: true }).send(
      topic,
      count,
      this.shape.messageBytes,
      this.#next,
    );
    this.#next += count;
    await this.until(
      'the publisher has its answers',
      () => publisher.unanswered === 0 || publisher.closedAt !== null,
    );
    publisher.socket.close();
    return count - publisher.unanswered;
  }

  /** Full backlogs must not stop a topic whose reader keeps up, unless the copy of the state would no longer fit. */
  async #keepPublishing(): Promise<void> {
    const reader = this.mqtt('live reader').subscribe(LIVE_TOPIC);
    await this.until('the live reader has subscribed', () => reader.unanswered === 0);
    for (let n = 1; n <= 100; n += 1) {
      if ((await this.#send(LIVE_TOPIC, 1)) === 1)
        await this.until('the live reader gets its message', () => reader.received.includes(this.#next - 1));
      else if (spaceOf(this.active).used < this.#stateMax)
        throw new ShapeViolation(OTHERS_FLOW, 'a live topic is refused');
    }
    await this.wait(3_000);
    reader.socket.close();
  }

  /** Nobody can be refused a will, so the full session must take it. */
  async #leaveWill(): Promise<void> {
    const number = this.#next++;
    const device = this.mqtt('dying', {
      isClean: true,
      will: { topic: HOLDERS.session.topic, payload: `<${number}>` },
    });
    await this.until('the device has connected', () => device.unanswered === 0);
    device.socket.close();
    await this.wait(1_000);
    this.#acknowledged.get('session')?.push(number);
    this.#checkHolders();
  }

  async #takeOver(): Promise<void> {
    const machine = this.pair.machines[this.active.me];
    machine.crash();
    await this.until('the standby takes over', () =>
      SERVERS.some((name) => this.pair.machines[name].port.isOpen),
    );
    machine.start();
    await this.#untilProtected();
  }

  async #whileStandbyIsAway(work: () => Promise<void>): Promise<void> {
    const standby = this.active.me === 'primary' ? this.pair.secondary : this.pair.primary;
    standby.crash();
    await this.until('the active server continues alone', () => this.active.pair.state === 'STANDALONE');
    await work();
    standby.start();
    await this.#untilProtected();
  }

  #untilProtected(): Promise<void> {
    return this.until('the pair is protected', () => this.pair.active?.connections.isOpen === true);
  }

  #checkHolders(): void {
    for (const [kind, { ownerIn }] of holderEntries) {
      const owner = ownerIn(this.active.broker);
      const queued = owner?.messages.since(0) ?? [];
      const texts = Array.from(queued, ({ message }) =>
        Buffer.from(message.payload).toString('latin1', 0, 20),
      );
      this.#checkAll(
        kind,
        texts.map((text) => Number(/<(\d+)>/.exec(text)?.[1])),
      );
    }
  }

  #checkAll(kind: HolderKind, numbers: readonly number[]): void {
    const present = new Set(numbers);
    const missing = this.#acknowledged.get(kind)?.filter((number) => !present.has(number)) ?? [];
    if (missing.length > 0)
      throw new ShapeViolation(NOTHING_DROPPED, `${kind}: ${missing.length} messages are missing`);
  }

  async #readAll(): Promise<void> {
    this.#checkHolders();
    for (const [kind, { read, ownerIn }] of holderEntries) {
      const [reader, owner] = [read?.(this), ownerIn(this.active.broker)];
      if (reader === undefined || owner === null) continue;
      await this.until(
        `${kind}: the reader gets everything`,
        () => owner.isDurable && owner.messages.length === 0,
      );
      this.#checkAll(kind, reader.received);
      if (!(await this.#publish(kind, 1)))
        throw new ShapeViolation(OTHERS_FLOW, `${kind}: it still refuses messages`);
    }
  }
}

export async function simulateBacklogs(seed: number, plant = nothingPlanted): Promise<ShapeResult> {
  const random = new SimRandom(seed);
  // The same keys, each with its default.
  const forward = {
    ...(defaultsOf(forwardsOption.of) as Forward),
    from: [FORWARD.topic],
    to: ['mqtt://office'],
  };
  const pair = new SimPair({
    ...{ seed, plant },
    amqp: defaultAmqp,
    journal: { segmentSize: 8 * KIB, retain: random.oneOf([0, 32, 2_048]) * KIB },
    forwards: { [FORWARD.name]: forward },
    forwarding: () => UNREACHABLE,
  });
  const run = new BacklogRun(pair, random);
  try {
    await run.play();
    return { shape: run.shape, broken: null };
  } catch (failure) {
    if (!(failure instanceof ShapeViolation)) throw failure;
    return { shape: run.shape, broken: { promise: failure.guarantee, what: failure.message } };
  }
}
