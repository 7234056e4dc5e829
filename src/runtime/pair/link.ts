/**
 * The link to the peer: what the two servers exchange on one connection. It starts with hellos. Then both send
 * beats that echo each other, and the frames of the pair and its replication. The connection is dropped if the peer
 * is silent or does not hear this server. Source: PROTOCOL.md §2 Fence, Shrink; REASONS.md B9.
 */
import type { Cancel, Clock, Log } from '../../base/index.ts';
import {
  covers,
  FIRST_FORMATS,
  otherServer,
  releaseOf,
  type NeedsReport,
  type FormatTable,
  type Frame,
  type Hello,
  type Lack,
  type Release,
  type ServerName,
  type StoreFormats,
  type TimeTold,
} from '../../core/pair/index.ts';
import type { Channel } from '../../ports/index.ts';

export type LinkEvents = Readonly<{
  /**
   * Both hellos of this connection are known. Called again when either is renewed (`isNew` is then false).
   */
  met: (hellos: Readonly<{ mine: Hello; theirs: Hello }>, isNew: boolean) => void;
  lost: (why: string) => void;
  /** The peer's process is not running. */
  refused: () => void;
  /** A frame other than hello and beat, after both hellos. */
  frame: (frame: Frame) => void;
  /** The peer has sent its clocks. */
  time: (told: TimeTold) => void;
  /** The peer's store uses higher formats than before. */
  usesMore: (uses: StoreFormats) => void;
  /** The content of the peer's beats has changed. */
  learned: () => void;
}>;

export type LinkParts = Readonly<{
  me: ServerName;
  channel: Channel;
  clock: Clock;
  log: Log;
  times: Readonly<{ pingIntervalMs: number; peerTimeoutMs: number }>;
  /** Reads the share and returns a new hello. Never rejects. */
  hello: () => Promise<Hello>;
  /** What this server currently has and is missing, and the formats of its store. */
  needs: () => NeedsReport;
  uses: () => StoreFormats;
  time: () => TimeTold;
  formats: FormatTable;
  /** True if this server accepts clients. */
  takesClients: () => boolean;
  /** Number of connected clients, for display only. */
  clients: () => number;
}>;

export class Link {
  readonly #parts: LinkParts;
  readonly #events: LinkEvents;
  /** The number of the connection. Timers and promises of older connections are ignored. */
  #connection = 0;
  #isUp = false;
  #mine: Hello | null = null;
  #mineAt = 0;
  #theirs: Hello | null = null;
  #hasMet = false;
  #beats = { sent: 0, heard: 0, echoed: 0 };
  #heardAt = 0;
  #echoedAt = 0;
  #timer: Cancel | null = null;
  #greeting: Promise<void> | null = null;
  #isLeaving = false;
  #theirLacks: readonly Lack[] | null = null;
  #theirNeeds: NeedsReport | null = null;
  #theyTakeClients: boolean | null = null;
  #theirClients: number | null = null;

  constructor(parts: LinkParts, events: LinkEvents) {
    this.#parts = parts;
    this.#events = events;
  }

  get hasMet(): boolean {
    return this.#hasMet;
  }

  /** Wall-clock time at which the peer was last heard; null if it was not heard since this server started. */
  get heardAt(): number | null {
    const { clock } = this.#parts;
    return this.#connection === 0 ? null : Math.round(clock.wall() - (clock.now() - this.#heardAt));
  }

  /**
   * What the peer is missing to be active, by its last beat; null if there is no peer or its release does not
   * report this.
   */
  get theirLacks(): readonly Lack[] | null {
    return this.#theirLacks;
  }

  /**
   * What the peer has and is missing, by its last beat; null as with `theirLacks`, and if its release reports
   * only what is missing.
   */
  get theirNeeds(): NeedsReport | null {
    return this.#theirNeeds;
  }

  /** The release of the connected peer; null if there is none. */
  get theirRelease(): Release | null {
    return this.#hasMet && this.#theirs !== null ? releaseOf(this.#theirs) : null;
  }

  /** Whether the peer accepts clients, by its last beat; null as with `theirLacks`. */
  get theyTakeClients(): boolean | null {
    return this.#theyTakeClients;
  }

  /**
   * How many clients the peer had when it last accepted them, even if it is lost by now; null if its release
   * does not report this.
   */
  get theirClients(): number | null {
    return this.#theirClients;
  }

  open(): Promise<void> {
    return this.#parts.channel.open({
      up: () => this.#up(),
      frame: (frame) => this.#frame(frame),
      lost: (why) => this.#lost(why),
      refused: () => this.#events.refused(),
    });
  }

  /**
   * Sends what was already queued, but no more hellos, because the share may no longer be available for one.
   */
  leave(): void {
    this.#isLeaving = true;
  }

  async close(): Promise<void> {
    this.#timer?.();
    await this.#parts.channel.close();
  }

  /**
   * Sends a frame if both hellos were exchanged, because it would mean something else on another connection.
   * Frames that the peer does not know are not sent, because they would break the connection. Their sender
   * must not depend on an answer (rule Formats).
   */
  send(frame: Frame): void {
    const release = this.theirRelease;
    if (release === null) return;
    const number = this.#parts.formats.frames[frame.type] ?? FIRST_FORMATS.backchannel;
    if (number <= release.knows.backchannel) this.#parts.channel.send(frame);
  }

  drop(why: string): void {
    this.#parts.channel.drop(why);
  }

  /** Reads the share and sends a new hello, one at a time. */
  sayHello(): void {
    if (!this.#isUp || this.#isLeaving || this.#greeting !== null) return;
    const connection = this.#connection;
    this.#greeting = this.#parts.hello().then((hello) => {
      this.#greeting = null;
      if (connection !== this.#connection || !this.#isUp) return this.sayHello();
      this.#mine = hello;
      this.#mineAt = this.#parts.clock.now();
      this.#parts.channel.send({ type: 'hello', hello });
      this.#meet();
    });
  }

  /** Sends a new hello if the last one is older than this. */
  renewHello(ageMs: number): void {
    if (this.#parts.clock.now() - this.#mineAt > ageMs) this.sayHello();
  }

  #up(): void {
    this.#connection += 1;
    this.#isUp = true;
    this.#mine = null;
    this.#theirs = null;
    this.#hasMet = false;
    this.#beats = { sent: 0, heard: 0, echoed: 0 };
    this.#heardAt = this.#echoedAt = this.#parts.clock.now();
    this.sayHello();
    this.#beat();
  }

  #lost(why: string): void {
    if (!this.#isUp) return;
    const hadMet = this.#hasMet;
    const { clock, times } = this.#parts;
    // A connection that breaks while the peer was not silent shows when the peer failed.
    if (clock.now() - this.#heardAt < 2 * times.pingIntervalMs) this.#heardAt = clock.now();
    this.#isUp = false;
    this.#hasMet = false;
    this.#theirLacks = null;
    this.#theirNeeds = null;
    this.#theyTakeClients = null;
    this.#timer?.();
    this.#timer = null;
    if (hadMet) this.#events.lost(why);
  }

  #frame(frame: Frame): void {
    if (!this.#isUp) return;
    this.#heardAt = this.#parts.clock.now();
    switch (frame.type) {
      case 'beat':
        this.#beats.heard = frame.number;
        this.#learn(frame);
        if (frame.uses !== undefined) this.#noticeUses(frame.uses);
        if (frame.time !== undefined) this.#events.time(frame.time);
        if (frame.echo > this.#beats.echoed) {
          this.#beats.echoed = frame.echo;
          this.#echoedAt = this.#heardAt;
        }
        return;
      case 'hello':
        if (frame.hello.server !== otherServer(this.#parts.me))
          return this.drop(`the peer reports that it is the ${frame.hello.server} too`);
        this.#theirs = frame.hello;
        return this.#meet();
      case 'state':
        // If this server renews its hello, it must be combined with the peer's latest report, not with the
        // one in the peer's hello.
        if (this.#theirs !== null) this.#theirs = { ...this.#theirs, report: frame.report };
        if (this.#hasMet) this.#events.frame(frame);
        return;
      default:
        if (this.#hasMet) this.#events.frame(frame);
    }
  }

  #noticeUses(uses: StoreFormats): void {
    const release = this.#theirs?.release;
    if (this.#theirs === null || release === undefined || covers(release.uses, uses)) return;
    this.#theirs = { ...this.#theirs, release: { ...release, uses } };
    this.#events.usesMore(uses);
  }

  #learn({ lacks, has, ...beat }: Extract<Frame, { type: 'beat' }>): void {
    const takesClients = beat.takesClients ?? null;
    const needs = lacks === undefined || has === undefined ? null : { lacks, has };
    const isNew =
      needsIn(lacks) !== needsIn(this.#theirLacks) ||
      needs?.has.join() !== this.#theirNeeds?.has.join() ||
      takesClients !== this.#theyTakeClients;
    this.#theirLacks = lacks ?? null;
    this.#theirNeeds = needs;
    this.#theyTakeClients = takesClients;
    if (takesClients === true) this.#theirClients = beat.clients ?? null;
    if (isNew) this.#events.learned();
  }

  #meet(): void {
    if (this.#mine === null || this.#theirs === null) return;
    const isNew = !this.#hasMet;
    this.#hasMet = true;
    this.#events.met({ mine: this.#mine, theirs: this.#theirs }, isNew);
  }

  /** Sends a beat immediately, because its content has changed. */
  tellNow(): void {
    if (!this.#isUp) return;
    const { channel, needs, takesClients, clients, uses, time } = this.#parts;
    this.#beats.sent += 1;
    channel.send({
      type: 'beat',
      number: this.#beats.sent,
      echo: this.#beats.heard,
      ...needs(),
      takesClients: takesClients(),
      clients: clients(),
      uses: uses(),
      time: time(),
    });
  }

  #beat(): void {
    const { clock, times } = this.#parts;
    const now = clock.now();
    if (now - this.#heardAt > times.peerTimeoutMs)
      return this.drop(`nothing was received from the peer for ${times.peerTimeoutMs} ms`);
    if (now - this.#echoedAt > times.peerTimeoutMs)
      return this.drop(`the peer has received nothing from this server for ${times.peerTimeoutMs} ms`);
    this.tellNow();
    const connection = this.#connection;
    this.#timer = clock.after(times.pingIntervalMs, () => {
      if (connection === this.#connection && this.#isUp) this.#beat();
    });
  }
}

const needsIn = (lacks: readonly Lack[] | null | undefined): string =>
  (lacks ?? []).map(({ need }) => need).join(' ');
