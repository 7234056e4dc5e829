/**
 * Runs one forward while this server is active: opens links, tries the next address when one fails, backs off, and
 * drops messages that have waited too long. An error in a link stops only this forward.
 */
import { errorText, type Cancel, type Clock, type Log, type Random } from '../../base/index.ts';
import type { Message, Session } from '../../core/broker/index.ts';
import { DIALECTS, kindOfForward, unexpectedError, type Trouble } from '../../core/forwards/index.ts';
import type { SweptQueue } from '../queues/index.ts';
import { drop, dropOldest, type DropParts } from './drop.ts';
import { queueOf } from './flow.ts';
import { guarded } from './guarded.ts';
import type { Link, LinkParts, OpenLink } from './link.ts';
import type { ForwardMemory } from './memory.ts';
import { Retries } from './retries.ts';
import { retryBackoffMs } from './retry-backoff.ts';
import { Standing } from './standing.ts';

/** A connection works if it has lasted this long. A system that refuses every message is noticed sooner. */
const LASTING_MS = 15_000;
const LOOK_MS = 10_000;

export type ForwarderParts = Readonly<{
  /** Opens a link to each address of the forward. */
  openLink: OpenLink;
  addresses: readonly string[];
  target: Omit<LinkParts['target'], 'address'>;
  broker: DropParts['broker'];
  memory: ForwardMemory;
  log: Log;
  clock: Clock;
  random: Random;
  /** The epoch of this server's claim, and the last one in which an operator forced the pair. */
  epochs: () => Readonly<{ present: number; forced: number }>;
}> &
  Pick<LinkParts, 'pair' | 'now' | 'published' | 'positionOf' | 'propose' | 'proposeLater' | 'isHoldingBack'>;

export class Forwarder {
  readonly #parts: ForwarderParts;
  readonly reader: Session;
  readonly standing: Standing;
  readonly #retries: Retries;
  #link: Link | null = null;
  /** Handles an unexpected error of that link. */
  #failed: (error: unknown) => void = () => undefined;
  /** From then on, errors of that link are ignored. */
  #disown: () => void = () => undefined;
  #address = 0;
  /** Failures since messages were last taken, or since a connection has lasted. */
  #failures = 0;
  /** Until the next attempt, or until the connection has lasted. */
  #timer: Cancel = () => undefined;
  #look: Cancel;
  /** The other system allows no connection before this time. */
  #notBefore = 0;
  #isOver = false;
  #isDraining = false;
  /** Fulfils when both servers know of the last connection. */
  #isNoted: Promise<void> = Promise.resolve();
  /** False if this server has just made the other system forget its session. */
  #hasSession = true;
  /** Messages taken since this server became active. */
  sent = 0;

  constructor(parts: ForwarderParts, reader: Session) {
    const { target, log, now, clock } = parts;
    this.#parts = parts;
    this.reader = reader;
    const { name, forward } = target;
    const { queue } = reader;
    this.standing = new Standing({ name, queue, log, now });
    // A database has one position for all messages, and packet identifiers with QoS 2 must not be used twice.
    const mayOvertake = kindOfForward(forward) !== 'sql' && forward.mqtt.qos === '1';
    this.#retries = new Retries({ name, queue, mayOvertake, now: () => clock.now() });
    this.#look = clock.after(LOOK_MS, () => this.#dropOld());
    this.go();
  }

  /** The address in use, or the next one to try. */
  get address(): string {
    const { addresses } = this.#parts;
    return addresses[this.#address % addresses.length] ?? '';
  }

  /** Why it does not run; null if it does, or if it is connecting for the first time. */
  get trouble(): Trouble | null {
    const { runs, trouble, isConnected } = this.standing;
    if (runs || trouble !== null || !isConnected) return trouble;
    const why = this.#retries.failure?.why ?? 'the other system has not confirmed the oldest message yet';
    return { kind: 'later', why, todo: '' };
  }

  /** Its queue, if expired messages must leave it although no link sends; otherwise null. */
  get swept(): SweptQueue | null {
    const { forward } = this.#parts.target;
    const { expired } = forward;
    const isDropping = expired === 'drop' || (expired === 'auto' && kindOfForward(forward) === 'mqtt');
    if (!isDropping || this.standing.runs) return null;
    const { queue, handshakes, unsentFrom } = this.reader;
    // A message with QoS 2 that the other broker may have is still delivered. Source: MQTT5-4.3.3-7.
    const from = Math.min(unsentFrom, handshakes.assignedThrough);
    return { queue, expire: (numbers) => this.#expire(numbers.filter((number) => number >= from)) };
  }

  deliver(): void {
    try {
      this.#link?.deliver();
    } catch (error) {
      this.#failed(error);
    }
  }

  /** Finishes what was sent, and sends nothing more until `undrain`. */
  async drain(): Promise<void> {
    this.#isDraining = true;
    await this.#link?.drain().catch(this.#failed);
  }

  undrain(): void {
    this.pause();
    this.#isDraining = false;
    this.go();
  }

  /** Starts, unless an operator has paused the forward. */
  go(): void {
    const isPaused = this.#parts.memory.content.pause !== null;
    if (this.#isOver || this.#isDraining || this.#link !== null || isPaused) return;
    this.#timer();
    const { clock } = this.#parts;
    if (clock.now() >= this.#notBefore) this.#openIfActive();
    else this.#timer = clock.after(this.#notBefore - clock.now(), () => this.go());
  }

  /** Ends the connection until `resume`. */
  pause(): void {
    // A CONNECT may be on its way.
    if (this.#link !== null) this.#noteConnection();
    this.#closeLink();
    this.#retries.endRound();
    this.standing.ended(null, false);
  }

  end(): void {
    this.#isOver = true;
    this.#look();
    this.pause();
  }

  /**
   * A commit shows that this server is still active. One that was frozen would otherwise take the session at the other
   * system away from the server that has taken over.
   */
  #openIfActive(): void {
    let isWanted = true;
    this.#timer = () => (isWanted = false);
    this.#parts.propose({ type: 'barrier' }, () => {
      if (isWanted) this.#open();
    });
  }

  #open(): void {
    let isCurrent = true;
    const failed = (error: unknown): void => {
      if (isCurrent) this.#stopAfter(error);
    };
    this.#failed = failed;
    this.#disown = () => (isCurrent = false);
    guarded(() => (this.#link = this.#parts.openLink(this.#linkParts(failed))), failed)();
  }

  #linkParts(failed: LinkParts['failed']): LinkParts {
    const { target, memory, epochs, clock, random } = this.#parts;
    const { pair, now, published, positionOf, propose, proposeLater, isHoldingBack } = this.#parts;
    const { present, forced } = epochs();
    const { epoch } = memory.content;
    const startsClean = epoch === 0 || epoch < forced;
    return {
      ...{ pair, now, published, positionOf, isHoldingBack, random, memory, startsClean, failed },
      target: { ...target, address: this.address },
      reader: this.reader,
      retries: this.#retries,
      clock: {
        now: () => clock.now(),
        wall: () => clock.wall(),
        // A tiny delay can round to no time at all, and the link would then set it again without end.
        after: (ms, act) => clock.after(Math.ceil(ms), guarded(act, failed)),
        soon: (act) => clock.soon(guarded(act, failed)),
      },
      propose: (op, done) => propose(op, done && guarded(done, failed)),
      proposeLater: (op, done) => proposeLater(op, done && guarded(done, failed)),
      connected: (hasLostSession) => {
        this.standing.connected();
        this.#noteConnection();
        this.#awaitLasting();
        if (epoch !== present) this.#isNoted = memory.change({ epoch: present });
        if (hasLostSession && this.#hasSession) this.#warnOfLostSession();
        this.#hasSession = !startsClean;
      },
      subscribed: (refusal) => this.standing.subscribed(refusal),
      lost: (what) => this.standing.misses('LS_FORWARD_LOST', what),
      took: (count) => {
        this.sent += count;
        this.#failures = 0;
        this.standing.progress(true);
      },
      refused: (numbers, why) => {
        const name = queueOf(target.name);
        propose({ type: 'fail', name, numbers, why, isFinal: true, at: now() }, null);
        this.standing.progress(false);
      },
      expired: (numbers) => this.#expire(numbers),
      over: (trouble) => {
        this.#forgetLink();
        if (trouble === null) void this.#isNoted.then(() => this.go());
        else this.#backOff(trouble);
      },
    };
  }

  #awaitLasting(): void {
    this.#timer();
    this.#timer = this.#parts.clock.after(LASTING_MS, () => {
      this.standing.lasts();
      if (this.standing.runs) this.#failures = 0;
      this.#awaitLasting();
    });
  }

  #stopAfter(error: unknown): void {
    const { target, log } = this.#parts;
    const trouble = unexpectedError(error);
    if (this.standing.trouble?.why !== trouble.why) {
      const frames =
        (error instanceof Error ? (error.stack ?? '') : '')
          .split(errorText(error))
          .at(-1)
          ?.match(/^ +at .*/gm) ?? [];
      const text = [`Forward ${target.name} has stopped: ${trouble.why}`, ...frames].join('\n');
      log.say({ level: 'error', code: 'LS_FORWARD_ERROR', text });
    }
    this.#closeLink();
    this.#backOff(trouble);
  }

  #backOff(trouble: Trouble): void {
    this.#retries.endRound();
    const rounds = this.#again();
    this.standing.ended(trouble, trouble.kind === 'setUp' || rounds > 1);
  }

  #expire(numbers: readonly number[]): void {
    const { name } = this.#parts.target;
    if (numbers.length > 0) drop(this.#parts, { name: queueOf(name), reason: 'expired' }, numbers, null);
  }

  #closeLink(): void {
    const link = this.#link;
    this.#forgetLink();
    guarded(() => link?.close(), this.#failed)();
  }

  #noteConnection(): void {
    const { clock, target } = this.#parts;
    this.#notBefore = clock.now() + DIALECTS[target.forward.mqtt.dialect].connectPauseMs;
  }

  #forgetLink(): void {
    this.#timer();
    this.#disown();
    this.#link = null;
  }

  /** Tries the next address after the backoff. Returns how many times all addresses have failed. */
  #again(): number {
    const { addresses, clock, random } = this.#parts;
    this.#failures += 1;
    this.#address = (this.#address + 1) % addresses.length;
    const { isSearching } = this.#retries;
    const ms = retryBackoffMs({ failures: this.#failures, addresses: addresses.length, isSearching }, random);
    this.#timer = clock.after(ms, () => this.go());
    return Math.floor(this.#failures / addresses.length);
  }

  #warnOfLostSession(): void {
    const { from } = this.#parts.target.forward.back;
    if (from.length > 0)
      this.standing.misses(
        'LS_FORWARD_SESSION',
        `${this.address} has kept no messages for this pair while it was not connected. Messages to ${from.join(', ')} may be missing`,
      );
  }

  #dropOld(): void {
    const { clock, target, now } = this.#parts;
    const { ageMax } = target.forward.limits;
    const isOld = ({ arrivedAt = Infinity }: Message): boolean => ageMax > 0 && arrivedAt + ageMax <= now();
    if (!dropOldest(this.#parts, { name: queueOf(target.name), reason: 'age' }, isOld, () => this.#dropOld()))
      this.#look = clock.after(LOOK_MS, () => this.#dropOld());
  }
}
