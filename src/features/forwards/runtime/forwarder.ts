/**
 * Runs one forward while this server is active: opens links, tries the next address when one fails, backs off, and
 * drops messages that have waited too long. An error in a link stops only this forward.
 */
import { errorText, type Cancel, type Clock, type Log, type Random } from '../../../base/index.ts';
import { isOverdue, type QueuedMessage, type ForwardQueue } from '../../../core/broker/index.ts';
import {
  CLOUD_LIMITS,
  dropsExpired,
  inFlightMaxOf,
  kindOfForward,
  mainFailure,
  unexpectedFailure,
  type ForwardFailure,
} from '../core/index.ts';
import { withTimeout } from '../../../ports/index.ts';
import type { SweptQueue } from '../../../runtime/queues/index.ts';
import { dropOldestMessages, type DropMessagesDeps } from '../../../runtime/queues/index.ts';
import { guardCallback, guardClock } from './guard-callback.ts';
import type { ForwardLink, ForwardLinkDeps, LinkOpener } from './forward-link.ts';
import { ForwardMarks, type ForwardMarksDeps } from './forward-marks.ts';
import type { ForwardMetadata } from './forward-metadata.ts';
import { linkMessages, type LinkMessages } from './link-messages.ts';
import type { QueueSource } from './queue-source.ts';
import { MessageRetryPolicy } from './message-retry-policy.ts';
import { isStaleSession, sessionNameOf, sessionsAfterConnect } from './mqtt/remote-sessions.ts';
import { retryBackoffMs } from './retry-backoff.ts';
import { ForwardHealth } from './forward-health.ts';

/** A connection works if it has lasted this long. A system that refuses every message is noticed sooner. */
const STABLE_MS = 15_000;
const CHECK_MS = 10_000;
/** How long a forward that was changed or removed waits for the answers to what it has sent. */
const FINISH_MS_MAX = 5_000;
/** The same for one that is paused, and gives its messages back to their queue. */
const ANSWERS_MS_MAX = 2_000;
const HELD_BACK_MS = 20;

export type ForwarderDeps = Readonly<{
  /** Opens a link to each address of the forward. */
  openLink: LinkOpener;
  addresses: readonly string[];
  target: Omit<ForwardLinkDeps['target'], 'address'>;
  broker: DropMessagesDeps['broker'] & ForwardMarksDeps['broker'];
  /** Null unless the forward reads a queue. */
  source: QueueSource | null;
  metadata: ForwardMetadata;
  log: Log;
  clock: Clock;
  random: Random;
  /** True while an operator takes messages out of the queue, which no link may send. */
  isSkipping: () => boolean;
  hidesBodies: () => boolean;
}> &
  Pick<ForwardMarksDeps, 'sender' | 'claimAt' | 'epochs'> &
  Pick<
    ForwardLinkDeps,
    'pair' | 'now' | 'toWall' | 'published' | 'positionOf' | 'propose' | 'proposeLater' | 'isHoldingBack'
  >;

export class Forwarder {
  readonly #deps: ForwarderDeps;
  readonly reader: ForwardQueue;
  readonly health: ForwardHealth;
  readonly inFlightMax: number;
  readonly #messages: LinkMessages;
  readonly #retries: MessageRetryPolicy;
  #link: ForwardLink | null = null;
  /** Handles an unexpected error of that link. */
  #onError: (error: unknown) => void = () => undefined;
  /** From then on, errors of that link are ignored. */
  #ignoreLinkErrors: () => void = () => undefined;
  #address = 0;
  /** Failures since messages were last taken, or since a connection has lasted. */
  #failures = 0;
  /** The last of them for each address, the newest first. */
  #lastFailures: readonly ForwardFailure[] = [];
  /** Until the next attempt, or until the connection has lasted. */
  #timer: Cancel = () => undefined;
  #cancelAgeCheck: Cancel;
  /** The other system allows no connection before this time. */
  #notBefore = 0;
  #isStopped = false;
  #isDraining = false;
  /** Null unless the forward was changed or removed. */
  #finished: Promise<void> | null = null;
  /** Fulfils when both servers know of the last connection. */
  #epochSaved: Promise<void> = Promise.resolve();
  /** False if this server has just made the other system forget its session. */
  #hasSession = true;
  /** Messages taken since this server became active. */
  sent = 0;
  fetched = 0;

  /** `previous`: the one that has run this forward with its earlier settings, and has stopped. */
  constructor(deps: ForwarderDeps, reader: ForwardQueue, previous?: Forwarder) {
    const { target, log, now, clock } = deps;
    this.#deps = deps;
    this.reader = reader;
    const { name, forward } = target;
    this.inFlightMax = inFlightMaxOf(forward);
    this.#messages = linkMessages(deps, reader, deps.source);
    const { queue } = this.#messages.reader;
    this.health = new ForwardHealth({ name, queue: reader.messages, log, now });
    // A database has one position for all messages, and packet identifiers with QoS 2 must not be used twice.
    const mayOvertake = kindOfForward(forward) !== 'sql' && forward.mqtt.qos === '1';
    this.#retries = new MessageRetryPolicy({
      name,
      queue,
      mayOvertake,
      hidesBodies: deps.hidesBodies,
      now: () => clock.now(),
    });
    this.#cancelAgeCheck = clock.after(CHECK_MS, () => this.#dropOld());
    if (previous !== undefined)
      [this.sent, this.fetched, this.#notBefore] = [previous.sent, previous.fetched, previous.#notBefore];
    this.resume();
  }

  get forward(): ForwarderDeps['target']['forward'] {
    return this.#deps.target.forward;
  }

  get isStopped(): boolean {
    return this.#isStopped;
  }

  get isFinishing(): boolean {
    return this.#finished !== null && !this.#isStopped;
  }

  get isSending(): boolean {
    return this.health.canSend && !this.#isDraining;
  }

  /** True if messages have failed, and none was accepted since. */
  get hasRefusals(): boolean {
    return this.#retries.lastFailure !== null;
  }

  /** The address in use, or the next one to try. */
  get address(): string {
    const { addresses } = this.#deps;
    return addresses[this.#address % addresses.length] ?? '';
  }

  /** Why it does not run; null if it does, or if it is connecting for the first time. */
  get failure(): ForwardFailure | null {
    const { isRunning, failure, isConnected } = this.health;
    if (isRunning || failure !== null || !isConnected) return failure;
    const why = this.#retries.lastFailure?.why ?? 'the other system has not confirmed the oldest message yet';
    return { kind: 'later', why, todo: '' };
  }

  /** Its queue, if expired messages must leave it although no link sends; otherwise null. */
  get sweptQueue(): SweptQueue | null {
    if (!dropsExpired(this.forward) || this.health.isRunning || this.#finished !== null) return null;
    const { messages: queue, qos2, unsentFrom } = this.reader;
    // A message with QoS 2 that the other broker may have is still delivered. Source: MQTT5-4.3.3-7.
    const from = Math.min(unsentFrom, qos2.assignedThrough);
    return {
      queue,
      expire: (numbers) => this.#messages.onExpired(numbers.filter((number) => number >= from)),
    };
  }

  deliver(): void {
    try {
      this.#link?.deliver();
    } catch (error) {
      this.#onError(error);
    }
  }

  /** Finishes what was sent, and sends nothing more until `undrain`. */
  async drain(): Promise<void> {
    this.#isDraining = true;
    await this.#link?.drain().catch(this.#onError);
  }

  /**
   * Drains and stops. Messages without an answer by then stay queued, as after a lost connection. It drops nothing
   * from now on, because its limits may be out of date.
   */
  finish(): Promise<void> {
    this.#finished ??= withTimeout(this.#deps.clock, FINISH_MS_MAX, this.#drainAndSettle()).then(() =>
      this.stop(),
    );
    return this.#finished;
  }

  /** A link that closes while nothing may be proposed would leave confirmed messages in the queue. */
  async #drainAndSettle(): Promise<void> {
    const { clock, isHoldingBack } = this.#deps;
    await this.drain();
    while (!this.#isStopped && this.#link !== null && isHoldingBack())
      await new Promise<void>((resolve) => clock.after(HELD_BACK_MS, resolve));
  }

  undrain(): void {
    if (this.#finished !== null) return;
    this.pause();
    this.#isDraining = false;
    this.resume();
  }

  /** Starts, unless an operator has paused the forward. */
  resume(): void {
    const isPaused = this.#deps.metadata.content.pause !== null || this.#deps.isSkipping();
    if (this.#isStopped || this.#isDraining || this.#link !== null || isPaused) return;
    this.#timer();
    const { clock } = this.#deps;
    if (clock.now() >= this.#notBefore) this.#openIfActive();
    else this.#timer = clock.after(this.#notBefore - clock.now(), () => this.resume());
  }

  /** Ends the connection after a short wait for answers. It connects again unless an operator has paused it. */
  async disconnect(): Promise<void> {
    if (this.#link !== null)
      await withTimeout(this.#deps.clock, ANSWERS_MS_MAX, this.#link.drain().catch(this.#onError));
    this.pause();
    this.resume();
  }

  /** Ends the connection until `resume`. */
  pause(): void {
    // A CONNECT may be on its way.
    if (this.#link !== null) this.#delayNextConnect();
    this.#closeLink();
    this.#retries.endRound();
    this.health.onClosed(null, false);
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelAgeCheck();
    this.pause();
  }

  /**
   * A commit shows that this server is still active. One that was frozen would otherwise take the session at the other
   * system away from the server that has taken over.
   */
  #openIfActive(): void {
    let isWanted = true;
    this.#timer = () => (isWanted = false);
    this.#deps.propose({ type: 'barrier' }, () => {
      if (isWanted && !this.#isDraining) this.#open();
    });
  }

  #open(): void {
    let isCurrent = true;
    const onError = (error: unknown): void => {
      if (isCurrent) this.#stopAfter(error);
    };
    this.#onError = onError;
    this.#ignoreLinkErrors = () => (isCurrent = false);
    guardCallback(() => (this.#link = this.#deps.openLink(this.#linkDeps(onError))), onError)();
  }

  #linkDeps(onError: ForwardLinkDeps['onError']): ForwardLinkDeps {
    const { metadata, epochs, clock, random } = this.#deps;
    const { pair, now, toWall, published, isHoldingBack } = this.#deps;
    const { reader, positionOf, propose, proposeLater, onRefused } = this.#messages;
    const target = { ...this.#deps.target, address: this.address };
    const session = sessionNameOf(target, pair);
    const { epoch } = metadata.content;
    const startsClean =
      epoch === 0 || epoch < epochs().forced || isStaleSession(metadata.content, session, target);
    let hasLeftSession = false;
    const link: ForwardLinkDeps = {
      ...this.#messages,
      ...{ pair, now, toWall, published, isHoldingBack, random, metadata, startsClean, onError },
      target,
      marks: new ForwardMarks({
        ...this.#deps,
        ...{ reader, positionOf },
        own: this.reader.messages,
        readsQueue: this.#deps.source !== null,
        propose: (op, done) => link.propose(op, done),
        onConfirmed: (count) => (this.sent += count),
        onUnverified: () => this.health.reportUnverified(new URL(target.address).host),
      }),
      retries: this.#retries,
      clock: guardClock(clock, onError),
      propose: (op, done) => propose(op, done && guardCallback(done, onError)),
      proposeLater: (op, done) => proposeLater(op, done && guardCallback(done, onError)),
      onConnected: (hasLostSession) => {
        this.health.onConnected();
        this.#delayNextConnect();
        this.#awaitStable();
        hasLeftSession = this.#recordConnection(session, !hasLostSession && !startsClean);
        if (hasLostSession && this.#hasSession && !hasLeftSession) this.#warnOfLostSession();
        this.#hasSession = !startsClean;
        this.#deps.source?.refill();
      },
      onSubscribed: (refusal) => this.health.onSubscribed(refusal),
      onMessagesLost: (what) => {
        // A new destination has lost nothing.
        if (!hasLeftSession) this.health.reportLoss('LS_FORWARD_LOST', what);
      },
      onConfirmed: (count) => {
        this.sent += count;
        this.#failures = 0;
        this.health.onProgress(true);
      },
      onFetched: (count) => {
        this.fetched += count;
        if (target.forward.from.length === 0) link.onConfirmed(0);
      },
      onBlocked: (failure) => this.health.onBlocked(failure),
      onRefused: (numbers, why) => {
        onRefused(numbers, why);
        this.health.onProgress(false);
      },
      onClosed: (failure) => {
        this.#forgetLink();
        if (failure === null) void this.#epochSaved.then(() => this.resume());
        else this.#backOff(failure);
      },
    };
    return link;
  }

  /** Returns true if the forward has left its session at another broker. `isPresent`: a session continues. */
  #recordConnection(session: string, isPresent: boolean): boolean {
    const { metadata, epochs, propose } = this.#deps;
    const { content } = metadata;
    const { current: epoch } = epochs();
    const { sessions, left } = sessionsAfterConnect(content, session, isPresent);
    const { clientId, qos2 } = this.reader;
    const numbers = left === null ? [] : [...qos2.releasing];
    if (numbers.length > 0) {
      propose({ type: 'complete', clientId, numbers }, null);
      this.health.reportLoss(
        'LS_FORWARD_LOST',
        `the session of ${left} was left before the last step of QoS 2, so that broker may not deliver up to ${numbers.length} of the last messages that it had confirmed`,
      );
    }
    if (content.epoch !== epoch || content.session !== session)
      this.#epochSaved = metadata.update({ epoch, ...sessions });
    return left !== null;
  }

  #awaitStable(): void {
    this.#timer();
    this.#timer = this.#deps.clock.after(STABLE_MS, () => {
      this.health.onStable();
      if (this.health.isRunning) this.#failures = 0;
      this.#awaitStable();
    });
  }

  #stopAfter(error: unknown): void {
    const { target, log } = this.#deps;
    const failure = unexpectedFailure(error);
    if (this.health.failure?.why !== failure.why) {
      const frames =
        (error instanceof Error ? (error.stack ?? '') : '')
          .split(errorText(error))
          .at(-1)
          ?.match(/^ +at .*/gm) ?? [];
      const text = [`Forward ${target.name} has stopped: ${failure.why}`, ...frames].join('\n');
      log.write({ level: 'error', code: 'LS_FORWARD_ERROR', text });
    }
    this.#closeLink();
    this.#backOff(failure);
  }

  #backOff(failure: ForwardFailure): void {
    this.#retries.endRound();
    const rounds = this.#scheduleRetry();
    const count = Math.min(this.#failures, this.#deps.addresses.length);
    this.#lastFailures = [failure, ...this.#lastFailures].slice(0, count);
    this.health.onClosed(mainFailure(this.#lastFailures) ?? failure, failure.kind === 'setUp' || rounds > 1);
  }

  #closeLink(): void {
    const link = this.#link;
    this.#forgetLink();
    guardCallback(() => link?.close(), this.#onError)();
  }

  #delayNextConnect(): void {
    const { clock, target } = this.#deps;
    this.#notBefore = clock.now() + CLOUD_LIMITS[target.forward.mqtt.dialect].connectPauseMs;
  }

  #forgetLink(): void {
    this.#timer();
    this.#ignoreLinkErrors();
    this.#link = null;
  }

  /** Tries the next address after the backoff. Returns how many times all addresses have failed. */
  #scheduleRetry(): number {
    const { addresses, clock, random } = this.#deps;
    this.#failures += 1;
    this.#address = (this.#address + 1) % addresses.length;
    const { isSearching } = this.#retries;
    const ms = retryBackoffMs({ failures: this.#failures, addresses: addresses.length, isSearching }, random);
    this.#timer = clock.after(ms, () => this.resume());
    return Math.floor(this.#failures / addresses.length);
  }

  #warnOfLostSession(): void {
    const { from } = this.#deps.target.forward.back;
    if (from.length > 0)
      this.health.reportLoss(
        'LS_FORWARD_SESSION',
        `${this.address} has kept no messages for this pair while it was not connected. Messages to ${from.join(', ')} may be missing`,
      );
  }

  #dropOld(): void {
    if (this.#finished !== null || this.#deps.source !== null) return;
    const { clock, target, now } = this.#deps;
    const { ageMax } = target.forward.limits;
    const isOld = (queued: QueuedMessage): boolean =>
      ageMax > 0 && isOverdue(queued, 'arrivedAt', now() - ageMax);
    if (!dropOldestMessages(this.#deps, { owner: this.reader, reason: 'age' }, isOld, () => this.#dropOld()))
      this.#cancelAgeCheck = clock.after(CHECK_MS, () => this.#dropOld());
  }
}
