/** The administration of forwards: lists them for operators, and runs their commands. */
import {
  deadLettersOf,
  type MessageQueue,
  type Op,
  type Queued,
  type QueueSight,
} from '../../core/broker/index.ts';
import { kindOf, unexpectedError } from '../../core/forwards/index.ts';
import type { Target, TestResult } from '../../ports/index.ts';
import { returnLetters, type DropTotals } from '../queues/index.ts';
import type { ForwardSight, ForwardState, Moved, StandbyReport, Word } from './desk.ts';
import { queueOf } from './flow.ts';
import type { Forwards } from './forwards.ts';
import { tryMqtt } from './mqtt/try-mqtt.ts';

/** Number of messages that one operation moves. */
const PIECE = 1_000;
/** Upper limit of the bytes that are added to a dead letter, without the name of its queue. */
const LETTER_BYTES = 128;

const NOTHING_MOVED: Moved = { messages: 0, isFull: false };

const NOT_ACTIVE = 'this server is not active';

export class ForwardDesk {
  readonly #forwards: Forwards;
  readonly #drops: Pick<DropTotals, 'sinceActive' | 'forget'>;
  /** Why the queues of the forwards are not declared yet; null if they are. */
  readonly #whyNotDeclared: () => string | null;

  constructor(
    forwards: Forwards,
    drops: Pick<DropTotals, 'sinceActive' | 'forget'>,
    whyNotDeclared: () => string | null,
  ) {
    this.#forwards = forwards;
    this.#drops = drops;
    this.#whyNotDeclared = whyNotDeclared;
  }

  list(): readonly ForwardSight[] {
    const { forwards, broker } = this.#forwards.parts;
    const names = new Set(Object.keys(forwards));
    for (const { name, terms } of broker.queues.all())
      if (terms.readers === 'server') names.add(name.slice(queueOf('').length));
    return [...names].sort().map((name) => this.#sightOf(name));
  }

  report(): StandbyReport {
    const { parts, reach } = this.#forwards;
    return { disk: parts.disk(), unreachable: Object.fromEntries(reach.reasons) };
  }

  /** Gives the standby's report to the active server. Null: there is no standby. */
  hear(report: StandbyReport | null): void {
    this.#forwards.standby = report;
  }

  async pause(name: string, by: string, why: string): Promise<Word> {
    const forwarder = this.#forwards.running.get(name);
    if (forwarder === undefined) return this.#whyNotHere(name);
    await this.#forwards.memoryOf(name).change({ pause: { by, why, at: this.#now() } });
    forwarder.pause();
    return null;
  }

  async resume(name: string): Promise<Word> {
    const forwarder = this.#forwards.running.get(name);
    if (forwarder === undefined) return this.#whyNotHere(name);
    await this.#forwards.memoryOf(name).change({ pause: null });
    forwarder.go();
    return null;
  }

  /** Sets the oldest messages aside: those that arrived before `before`, or `count`. */
  async skip(name: string, what: Readonly<{ before: number } | { count: number }>): Promise<Moved> {
    const forwarder = this.#forwards.running.get(name);
    const letters = this.#letters(name);
    if (forwarder === undefined || letters === null) return NOTHING_MOVED;
    // A link must not send what is about to leave the queue.
    forwarder.pause();
    const why = 'an operator skipped it';
    const fail = { type: 'fail', name: queueOf(name), why, isFinal: true, at: this.#now() } as const;
    const { bounds } = letters.terms;
    const room = {
      messages: bounds.messages - letters.queue.length,
      bytes: bounds.bytes - letters.queue.bytes,
    };
    const hasRoom = (): boolean => room.messages >= 0 && room.bytes >= 0;
    const messages = await this.#inPieces(
      forwarder.reader.queue,
      ({ message }, done) => {
        if ('count' in what ? done >= what.count : (message.arrivedAt ?? Infinity) >= what.before)
          return false;
        room.messages -= 1;
        room.bytes -= message.bytes + LETTER_BYTES + Buffer.byteLength(fail.name);
        return hasRoom();
      },
      (numbers) => ({ ...fail, numbers }),
    );
    forwarder.go();
    return { messages, isFull: !hasRoom() };
  }

  /** Requeues the messages that were set aside. */
  async retryAside(name: string): Promise<Moved> {
    const { parts, around } = this.#forwards;
    const letters = this.#letters(name);
    if (letters === null) return NOTHING_MOVED;
    const propose = around.propose.bind(around);
    // Some may come back in the meantime.
    const through = letters.queue.next;
    for (let messages = 0; ;) {
      const { count, next } = await returnLetters({ broker: parts.broker, propose }, queueOf(name), through);
      messages += count;
      if (next !== 'more') return { messages, isFull: next === 'full' };
    }
  }

  /** Removes the messages that were set aside. Returns how many. */
  async removeAside(name: string): Promise<number> {
    const letters = this.#letters(name);
    if (letters === null) return 0;
    const { queue, place: group } = letters;
    return this.#inPieces(
      queue,
      () => true,
      (numbers) => ({ type: 'settleShared', group, numbers }),
    );
  }

  /** Removes the queue of a forward that no profile names, and the messages that were set aside. */
  async end(name: string): Promise<Word> {
    const { parts, isServing } = this.#forwards;
    if (Object.hasOwn(parts.forwards, name))
      return `forward ${name} is in the profile. Remove it there in both profiles, and restart the servers first`;
    if (!isServing) return NOT_ACTIVE;
    if (parts.broker.queues.get(queueOf(name)) === null) return `there is no forward ${name}`;
    for (const queue of [deadLettersOf(queueOf(name)), queueOf(name)]) {
      await this.#commit({ type: 'endQueue', name: queue });
      this.#drops.forget(queue);
    }
    this.#forwards.memoryOf(name).forget();
    return null;
  }

  /** Connects as an additional client, checks login and permissions, and sends nothing. */
  async try(name: string): Promise<TestResult> {
    const { forwards } = this.#forwards.parts;
    const forward = Object.hasOwn(forwards, name) ? forwards[name] : undefined;
    const unknown = { kind: 'setUp', why: `the profile has no forward ${name}`, todo: '' } as const;
    if (forward === undefined) return unknown;
    const troubles: TestResult[] = [];
    // Some systems respond at one of their addresses only.
    for (const address of forward.to) {
      const result = await this.#tryOne({ name, forward, address }).catch(unexpectedError);
      if (result.kind === 'works') return result;
      troubles.push(result);
    }
    return troubles[0] ?? unknown;
  }

  async #tryOne(target: Target): Promise<TestResult> {
    const { parts, around } = this.#forwards;
    const { forwarding, pair } = parts;
    switch (kindOf(target.address)) {
      case 'mqtt': {
        const trouble = await tryMqtt({ target, pair: pair(), forwarding, clock: around.clock });
        return trouble ?? { kind: 'works', warnings: [] };
      }
      case 'sql':
      case 'http':
      case null: {
        const destination = forwarding.farSide(target);
        return destination.test().finally(() => destination.close());
      }
    }
  }

  #sightOf(name: string): ForwardSight {
    const { parts, running, reach, flow, standby } = this.#forwards;
    const { broker } = parts;
    const queue = broker.queues.get(queueOf(name))?.queue ?? null;
    const aside = broker.queues.get(deadLettersOf(queueOf(name)))?.queue.length ?? 0;
    const forwarder = running.get(name);
    const pause = this.#forwards.memoryOf(name).content.pause;
    const oldest = queue?.from(0)?.message ?? null;
    const state = this.#stateOf(name);
    const trouble = forwarder?.trouble ?? null;
    const whyPaused = pause === null ? '' : `paused by ${pause.by}: ${pause.why}`;
    const why = {
      runs: '',
      waits: trouble?.why ?? this.#whyNotDeclared() ?? 'it is connecting',
      stopped: trouble?.why ?? '',
      paused: whyPaused,
      leftOver: 'it is in no profile any more',
      'stands by': '',
    }[state];
    const todo = state === 'leftOver' ? `Remove its messages with \`lockstep forward end ${name}\`.` : '';
    const blocked = Object.entries(standby?.unreachable ?? {}).find(([its]) => its === name)?.[1];
    const missing = forwarder?.standing.missing ?? null;
    return {
      name,
      state,
      since: state === 'paused' ? (pause?.at ?? 0) : (forwarder?.standing.since ?? this.#forwards.since),
      to: forwarder?.address ?? null,
      isConnected: forwarder?.standing.isReached ?? false,
      isCollecting: queue !== null,
      why,
      todo: todo === '' ? ((trouble ?? forwarder?.standing.refusal)?.todo ?? '') : todo,
      waiting: queue?.length ?? 0,
      waitingBytes: queue?.bytes ?? 0,
      oldestAt: oldest?.arrivedAt ?? null,
      rate: flow.rateOf(name),
      sent: forwarder?.sent ?? 0,
      dropped: this.#drops.sinceActive(queueOf(name)),
      aside,
      roomMs: flow.roomMs(name),
      unreachable: reach.reasons.get(name) ?? null,
      ...(blocked === undefined ? {} : { blocked }),
      ...(missing === null ? {} : { missing }),
    };
  }

  #stateOf(name: string): ForwardState {
    const { parts, running, isServing } = this.#forwards;
    if (!Object.hasOwn(parts.forwards, name)) return 'leftOver';
    if (!isServing) return 'stands by';
    if (this.#forwards.memoryOf(name).content.pause !== null) return 'paused';
    const forwarder = running.get(name);
    if (forwarder?.standing.runs === true) return 'runs';
    return forwarder?.standing.trouble?.kind === 'setUp' ? 'stopped' : 'waits';
  }

  /** Null if there is none, or if this server is not active. */
  #letters(name: string): QueueSight | null {
    const { parts, isServing } = this.#forwards;
    return isServing ? parts.broker.queues.get(deadLettersOf(queueOf(name))) : null;
  }

  /**
   * Takes the oldest messages out of a queue, some at a time, because there may be millions. `shouldTake` gets the
   * number of those before. Returns how many there were.
   */
  async #inPieces(
    queue: MessageQueue,
    isMeant: (queued: Queued, before: number) => boolean,
    opFor: (numbers: readonly number[]) => Op,
  ): Promise<number> {
    let done = 0;
    for (;;) {
      const numbers: number[] = [];
      for (const queued of queue.since(0)) {
        if (numbers.length === PIECE || !isMeant(queued, done + numbers.length)) break;
        numbers.push(queued.number);
      }
      if (numbers.length === 0) return done;
      await this.#commit(opFor(numbers));
      done += numbers.length;
    }
  }

  #commit(op: Op): Promise<unknown> {
    return new Promise((resolve) => this.#forwards.around.propose(op, resolve));
  }

  #whyNotHere(name: string): string {
    if (!Object.hasOwn(this.#forwards.parts.forwards, name)) return `the profile has no forward ${name}`;
    return this.#whyNotDeclared() ?? NOT_ACTIVE;
  }

  #now(): number {
    return this.#forwards.around.pairClock.now();
  }
}
