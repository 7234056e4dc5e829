/** Manages all forwards of a server. The active server forwards; the standby checks now and then whether it could. */
import type { Log } from '../../base/index.ts';
import {
  DEAD_LETTER_TERMS,
  deadLettersOf,
  type Broker,
  type DeclaredQueue,
  type Message,
} from '../../core/broker/index.ts';
import { kindOfForward, type Position } from '../../core/forwards/index.ts';
import type { Forward, Forwards as ForwardOptions } from '../../core/forwards/options.ts';
import type { Forwarding, Room, Target } from '../../ports/index.ts';
import type { Companion, Surroundings } from '../connections/index.ts';
import type { SharedNotes } from '../notes/index.ts';
import { ExpirySweep } from '../queues/index.ts';
import { batchLinks } from './batch-link.ts';
import type { StandbyReport } from './desk.ts';
import { DiskShare } from './disk-share.ts';
import { Flow, queueOf } from './flow.ts';
import { Forwarder } from './forwarder.ts';
import type { OpenLink } from './link.ts';
import { ForwardMemory } from './memory.ts';
import { mqttLinks } from './mqtt/mqtt-link.ts';
import { Reach } from './reach.ts';

/** The limits of a declared queue without limits. */
const ANY = 0xffff_ffff;
/** Retained messages to propose at a time. */
const FILLED_TOGETHER = 1_000;

/**
 * Returns the queues that the forwards of a profile need. Each has a second one for its dead letters, which can hold
 * all messages of the first.
 */
export const queuesOf = (forwards: ForwardOptions): DeclaredQueue[] =>
  Object.entries(forwards).flatMap(([name, forward]) => {
    const { messagesMax, sizeMax, full } = forward.limits;
    const bounds = { messages: messagesMax === 0 ? ANY : messagesMax, bytes: sizeMax, whenFull: full };
    const qos = kindOfForward(forward) === 'mqtt' && forward.mqtt.qos === '2' ? 2 : 1;
    const least = DEAD_LETTER_TERMS.bounds;
    const letters = {
      ...least,
      messages: Math.max(least.messages, bounds.messages),
      bytes: Math.max(least.bytes, bounds.bytes),
    };
    return [
      {
        name: queueOf(name),
        terms: { readers: 'server', filters: forward.from, qos, bounds, failuresMax: 0 },
      },
      { name: deadLettersOf(queueOf(name)), terms: { ...DEAD_LETTER_TERMS, bounds: letters } },
    ];
  });

export type ForwardsParts = Readonly<{
  forwards: ForwardOptions;
  /** Returns the label of the pair (see `pairLabel`), and its identifier in the record. */
  pair: () => string;
  pairId: () => string;
  forwarding: Forwarding;
  broker: Broker;
  notes: SharedNotes;
  log: Log;
  positionOf: (message: Message) => Position;
  epochs: () => Readonly<{ present: number; forced: number }>;
  disk: () => Room | null;
}>;

export class Forwards implements Companion {
  readonly parts: ForwardsParts;
  readonly around: Surroundings;
  /** The forwards that this server runs, by name. */
  readonly running = new Map<string, Forwarder>();
  readonly reach: Reach;
  readonly flow: Flow;
  readonly #share: DiskShare;
  readonly #sweep: ExpirySweep;
  /** Null if there is no standby, or if it has not reported yet. */
  standby: StandbyReport | null = null;
  readonly #memories = new Map<string, ForwardMemory>();
  /** True while this server is active. */
  isServing = false;
  /** Pair time at which that last changed. */
  since: number;

  constructor(parts: ForwardsParts, around: Surroundings) {
    this.parts = parts;
    this.around = around;
    this.since = around.clock.wall();
    const { forwards, forwarding, broker, disk } = parts;
    const { clock } = around;
    const targets = Object.entries(forwards).flatMap(([name, forward]) =>
      forward.to.map((address): Target => ({ name, forward, address })),
    );
    this.reach = new Reach({ targets, forwarding, clock });
    this.reach.begin();
    this.#share = new DiskShare({
      ...{ broker, clock },
      disks: () => [disk(), this.standby?.disk].flatMap((one) => one ?? []),
      lacksRoom: () => around.lacksRoom(),
      propose: (op, done) => around.propose(op, done),
    });
    this.#sweep = new ExpirySweep(around, () =>
      [...this.running.values()].flatMap(({ swept }) => swept ?? []),
    );
    this.flow = new Flow({
      ...{ broker, clock },
      roomFor: (queueBytes) => this.#share.roomFor(queueBytes),
      sent: () => Object.keys(forwards).map((name) => [name, this.running.get(name)?.sent ?? 0] as const),
    });
  }

  begin(): void {
    this.isServing = true;
    this.since = this.around.pairClock.now();
    this.reach.end();
    this.flow.begin();
    if (Object.keys(this.parts.forwards).length > 0) this.#sweep.begin();
    this.#share.look();
  }

  /** Starts the forwards. Called when their queues are declared. */
  declared(): void {
    const { forwards, broker } = this.parts;
    for (const [name, forward] of Object.entries(forwards)) {
      const reader = this.isServing && !this.running.has(name) ? broker.attachReader(queueOf(name)) : null;
      if (reader === null) continue;
      const forwarder = new Forwarder(this.#partsOf(name, forward), reader);
      this.running.set(name, forwarder);
      this.around.reads(reader, () => {
        this.#share.trim();
        forwarder.deliver();
      });
      if (forward.retained === 'all') void this.#fill(name, forward);
    }
    if (this.isServing) this.#share.look();
  }

  async drain(): Promise<void> {
    await Promise.all(Array.from(this.running.values(), (forwarder) => forwarder.drain()));
  }

  undrained(): void {
    for (const forwarder of this.running.values()) forwarder.undrain();
  }

  end(): void {
    this.isServing = false;
    this.since = this.around.pairClock.now();
    this.flow.end();
    this.#sweep.end();
    this.#share.end();
    this.standby = null;
    for (const forwarder of this.running.values()) forwarder.end();
    this.running.clear();
    this.#memories.clear();
    this.reach.begin();
  }

  memoryOf(name: string): ForwardMemory {
    const memory = this.#memories.get(name) ?? new ForwardMemory(this.parts.notes, name);
    if (this.isServing) this.#memories.set(name, memory);
    return memory;
  }

  #partsOf(name: string, forward: Forward): ConstructorParameters<typeof Forwarder>[0] {
    const { pair, broker, log, positionOf, epochs } = this.parts;
    const { around } = this;
    const { clock, random } = around;
    return {
      ...{ broker, log, positionOf, epochs, clock, random },
      propose: (op, done) => around.propose(op, done),
      proposeLater: (op, done) => around.proposeLater(op, done),
      isHoldingBack: () => around.isHoldingBack(),
      published: () => around.traffic.messagesIn,
      pair: pair(),
      openLink: this.#linkOpener(forward),
      target: { name, forward },
      addresses: forward.to,
      memory: this.memoryOf(name),
      now: () => around.pairClock.now(),
    };
  }

  #linkOpener(forward: Forward): OpenLink {
    const { pairId, forwarding, notes } = this.parts;
    switch (kindOfForward(forward)) {
      case 'mqtt':
        return mqttLinks({ forwarding, forward, lacksRoom: () => this.around.lacksRoom() });
      // The port reports an unknown kind as a failure of this forward.
      case null:
      case 'sql':
      case 'http':
        return batchLinks({ forward, forwarding, pairId, notes });
    }
  }

  /** Forwards the retained messages that were there before the forward. A crash repeats some of them. */
  async #fill(name: string, { from }: Forward): Promise<void> {
    const { broker } = this.parts;
    const memory = this.memoryOf(name);
    if (memory.content.isFilled) return;
    const addresses = [...new Set(from.flatMap((filter) => broker.retainedBelow(filter, Infinity)))];
    while (addresses.length > 0) {
      for (const address of addresses.splice(0, FILLED_TOGETHER)) {
        const content = broker.retainedAt(address)?.content;
        if (content !== undefined)
          this.around.propose({ type: 'send', name: queueOf(name), ...content }, ({ type }) => {
            if (type === 'refused') broker.drops.count(queueOf(name), 'full', 1);
          });
      }
      await new Promise<void>((resolve) => this.around.propose({ type: 'barrier' }, () => resolve()));
    }
    await memory.change({ isFilled: true });
  }
}
