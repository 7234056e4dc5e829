/**
 * The simulated network between the two servers, behind the port `Channel`. The simulator decides what fails. It
 * behaves like TCP and `WsChannel` together: frames arrive whole and in order, or the connection ends. If the path
 * is cut, there is silence but no loss. The listening server sees a new connection before the other one does. If a
 * server connects again, this replaces a connection that its peer still considers open.
 */
import { assert, otherServer, SERVERS, type Clock, type ServerName } from '../../../base/index.ts';
import type { Frame } from '../../../core/pair/index.ts';
import type { Channel, ChannelEvents } from '../../../ports/index.ts';
import type { SimRandom } from '../time/sim-random.ts';
import { SimLine } from './sim-line.ts';

export type SimNetworkOptions = Readonly<{
  /** Latency for each direction, random for each message. */
  latencyMs: Readonly<{ min: number; max: number }>;
  /** Time until a server connects, once it can. */
  dialMs: Readonly<{ min: number; max: number }>;
}>;

const DEFAULTS: SimNetworkOptions = { latencyMs: { min: 0.1, max: 2 }, dialMs: { min: 1, max: 250 } };
/** A server that gets no welcome gives up after this time, like the real one. */
const WELCOME_TIMEOUT_MS = 3_000;

export type WireMessage = Readonly<
  | { kind: 'welcome' }
  | { kind: 'frame'; frame: Frame }
  /** True if the sender's side has ended the connection. */
  | { kind: 'end'; why: string }
>;

/** One server's side of a connection. `line` leads to the peer. */
type End = {
  readonly channel: SimChannel;
  readonly line: SimLine<WireMessage>;
  stage: 'dialling' | 'up' | 'over';
  hasReset?: true;
};

export class SimNetwork {
  /** The connections that a running server has ended on purpose. */
  readonly drops: Readonly<{ server: ServerName; why: string }>[] = [];
  readonly #clock: Clock;
  readonly #random: SimRandom;
  readonly #options: SimNetworkOptions;
  readonly #channels = new Map<ServerName, SimChannel>();
  /** Servers whose data does not get through. */
  readonly #cutFrom = new Set<ServerName>();
  readonly #frozen = new Set<ServerName>();
  /** Open connections, and closed ones whose last messages are still on their way. */
  #ends: End[] = [];
  #isDialPending = false;
  #slowness = 1;
  #delayMs = 0;
  readonly #path = { bytesPerSecond: Infinity, messageBytesMax: Infinity };

  constructor(clock: Clock, random: SimRandom, options: Partial<SimNetworkOptions> = {}) {
    this.#clock = clock;
    this.#random = random;
    this.#options = { ...DEFAULTS, ...options };
  }

  /**
   * Returns the server's channel. Each run of its process gets a new one, after the old one was closed or has
   * vanished.
   */
  channel(server: ServerName): Channel {
    assert(!this.#isOpen(server), `the ${server} has a channel`);
    const channel = new SimChannel(server, {
      opened: () => this.#consider(),
      dropped: (why) => void this.drops.push({ server, why }),
      disconnect: (end) => this.#disconnect(end),
    });
    this.#channels.set(server, channel);
    return channel;
  }

  /** From now on, everything takes `times` as long as at first. */
  slow(times: number): void {
    this.#slowness = times;
  }

  /** Sets the bandwidth of each direction, even for data that is already queued; null for no limit. */
  limit(bytesPerSecond: number | null): void {
    this.#path.bytesPerSecond = bytesPerSecond ?? Infinity;
    this.#resume();
  }

  /** Sets a latency that is added in each direction. */
  delay(ms: number): void {
    this.#delayMs = ms;
  }

  /**
   * Drops large packets, as after a wrong MTU; null ends that. Until then, a larger frame holds up everything
   * behind it on its connection. New connections work.
   */
  dropAbove(bytes: number | null): void {
    this.#path.messageBytesMax = bytes ?? Infinity;
    this.#resume();
  }

  /** Cuts both directions. Neither server is notified. */
  cut(): void {
    for (const server of SERVERS) this.#cutFrom.add(server);
  }

  /** Cuts only the direction from `from`. Neither server is notified. */
  cutOneWay(from: ServerName): void {
    this.#cutFrom.add(from);
  }

  /**
   * Delivers the data that has waited, on connections that are still open. Servers without a connection
   * connect again.
   */
  heal(): void {
    this.#cutFrom.clear();
    this.#resume();
  }

  /** Ends the connection immediately for both servers. All data on its way is lost. */
  reset(why: string): void {
    const ends = SERVERS.map((server) => this.#endOf(server)).filter((end) => end !== null);
    for (const end of ends) this.#closeWithLoss(end, why);
  }

  /**
   * Only informs `server` that the connection has ended. Its peer learns it when it sends something, or when
   * a new connection arrives.
   */
  loseFor(server: ServerName): void {
    const end = this.#endOf(server);
    if (end === null) return;
    end.line.clear();
    this.#closeWithLoss(end, 'the connection failed');
  }

  /**
   * Removes the server's machine without any sign, like a power failure. Its channel reports nothing more.
   */
  vanish(server: ServerName): void {
    const channel = this.#channels.get(server);
    if (channel === undefined) return;
    channel.events = null;
    this.loseFor(server);
    for (const end of this.#ends) if (end.channel === channel && end.line.hasUnsent) end.line.clear();
    this.#channels.delete(server);
  }

  /** Freezes the server process. Data for it waits, and no new connection with it is possible. */
  freeze(server: ServerName): void {
    this.#frozen.add(server);
  }

  thaw(server: ServerName): void {
    this.#frozen.delete(server);
    this.#resume();
  }

  #resume(): void {
    for (const end of this.#ends) end.line.resume();
    this.#consider();
  }

  /** After a while, lets a server connect if necessary. */
  #consider(): void {
    if (this.#isDialPending || (this.#diallers().length === 0 && this.#refused() === null)) return;
    this.#isDialPending = true;
    this.#clock.after(this.#between(this.#options.dialMs), () => {
      this.#isDialPending = false;
      this.#refused()?.events?.refused();
      const diallers = this.#diallers();
      const server = diallers[this.#random.below(Math.max(1, diallers.length))];
      if (server !== undefined) this.#connect(server);
    });
  }

  /**
   * Returns the servers that could connect: both are running, have no connection, and the path is open in
   * both directions.
   */
  #diallers(): readonly ServerName[] {
    if (this.#cutFrom.size > 0 || this.#frozen.size > 0 || !SERVERS.every((server) => this.#isOpen(server)))
      return [];
    return SERVERS.filter((server) => this.#endOf(server) === null);
  }

  /**
   * Returns the only server whose process is running, while the other machine is up and can refuse
   * connections. It is told once.
   */
  #refused(): SimChannel | null {
    if (this.#cutFrom.size > 0 || this.#frozen.size > 0) return null;
    const open = SERVERS.filter((server) => this.#isOpen(server));
    const [alone] = open;
    if (open.length !== 1 || alone === undefined || !this.#channels.has(otherServer(alone))) return null;
    return this.#endOf(alone) === null ? (this.#channels.get(alone) ?? null) : null;
  }

  #connect(dialler: ServerName): void {
    const previous = this.#endOf(otherServer(dialler));
    if (previous !== null) this.#closeWithLoss(previous, 'the other server connected again');
    const [from, to] = [this.#channels.get(dialler), this.#channels.get(otherServer(dialler))];
    // A server that was informed of the loss may have closed its channel.
    if (from === undefined || to === undefined || !this.#diallers().includes(dialler)) return;

    const dialling: End = {
      channel: from,
      line: this.#line(dialler, (message, isComplete) =>
        this.#arrive(listening, dialling, message, isComplete),
      ),
      stage: 'dialling',
    };
    const listening: End = {
      channel: to,
      line: this.#line(to.server, (message, isComplete) =>
        this.#arrive(dialling, listening, message, isComplete),
      ),
      stage: 'up',
    };
    for (const end of this.#ends) if (end.line.hasUnsent) end.line.clear();
    this.#ends = [...this.#ends.filter((end) => !end.line.isEmpty), dialling, listening];
    from.end = dialling;
    to.end = listening;
    this.#awaitWelcome(dialling);
    listening.line.put({ kind: 'welcome' });
    to.events?.up();
  }

  #line(
    from: ServerName,
    arrived: (message: WireMessage, isComplete: boolean) => void,
  ): SimLine<WireMessage> {
    return new SimLine({
      clock: this.#clock,
      latencyMs: () => this.#between(this.#options.latencyMs) * this.#slowness + this.#delayMs,
      path: this.#path,
      isCut: () => this.#cutFrom.has(from),
      isSenderFrozen: () => this.#frozen.has(from),
      isReceiverFrozen: () => this.#frozen.has(otherServer(from)),
      arrived,
      bytesOf,
    });
  }

  #awaitWelcome(end: End): void {
    this.#clock.after(WELCOME_TIMEOUT_MS, () => {
      if (end.stage !== 'dialling') return;
      if (this.#frozen.has(end.channel.server)) this.#awaitWelcome(end);
      else this.#disconnect(end);
    });
  }

  #arrive(end: End, sender: End, message: WireMessage, isComplete: boolean): void {
    if (end.stage === 'over') {
      // A running machine answers data that belongs to no connection. One that is off does not.
      if (message.kind === 'end' || sender.stage === 'over' || end.hasReset) return;
      if (!end.line.hasUnsent && !(end.line.isEmpty && this.#isOpen(end.channel.server))) return;
      // It also gives up what the closed socket had buffered.
      end.line.clear();
      end.line.put({ kind: 'end', why: 'the connection was reset' });
      end.hasReset = true;
    } else if (!isComplete) {
      if (message.kind === 'frame') end.channel.events?.receiving?.();
    } else if (message.kind === 'end') this.#closeWithLoss(end, message.why);
    else if (message.kind === 'frame') end.channel.events?.frame(message.frame);
    else {
      end.stage = 'up';
      end.channel.events?.up();
    }
  }

  /**
   * Ends the connection from this side. Its last data may or may not arrive. Then the peer learns of the end.
   */
  #disconnect(end: End): void {
    end.line.close((segments) => this.#random.below(segments + 1));
    end.line.put({ kind: 'end', why: 'the other server closed the connection' });
    this.#leave(end);
  }

  #closeWithLoss(end: End, why: string): void {
    const wasUp = end.stage === 'up';
    this.#leave(end);
    if (wasUp) end.channel.events?.lost(why);
  }

  #leave(end: End): void {
    end.stage = 'over';
    end.channel.end = null;
    this.#consider();
  }

  #endOf(server: ServerName): End | null {
    return this.#channels.get(server)?.end ?? null;
  }

  #isOpen(server: ServerName): boolean {
    return (this.#channels.get(server)?.events ?? null) !== null;
  }

  #between({ min, max }: Readonly<{ min: number; max: number }>): number {
    return min + this.#random.unit() * (max - min);
  }
}

type ChannelHooks = Readonly<{
  opened: () => void;
  dropped: (why: string) => void;
  disconnect: (end: End) => void;
}>;

class SimChannel implements Channel {
  readonly server: ServerName;
  readonly #network: ChannelHooks;
  /** Null before `open` and after `close`. */
  events: ChannelEvents | null = null;
  /** The current connection, which may not be open yet. */
  end: End | null = null;

  constructor(server: ServerName, network: ChannelHooks) {
    this.server = server;
    this.#network = network;
  }

  async open(events: ChannelEvents): Promise<void> {
    this.events = events;
    this.#network.opened();
  }

  send(frame: Frame): void {
    if (this.end?.stage === 'up') this.end.line.put({ kind: 'frame', frame: copyOf(frame) });
  }

  backlog(): number {
    return this.end?.stage === 'up' ? this.end.line.backlog : 0;
  }

  drop(why: string): void {
    if (this.end?.stage !== 'up') return;
    this.#network.disconnect(this.end);
    this.#network.dropped(why);
    queueMicrotask(() => this.events?.lost(why));
  }

  async close(): Promise<void> {
    this.events = null;
    if (this.end !== null) this.#network.disconnect(this.end);
  }
}

/**
 * Copies a frame, so that the receiver shares no data with the sender. Frames are plain values, some with
 * bytes.
 */
function copyOf<T>(value: T): T {
  // A copy has the same shape as its original.
  if (typeof value !== 'object' || value === null) return value;
  if (Buffer.isBuffer(value)) return Buffer.from(value) as T;
  if (Array.isArray(value)) return value.map(copyOf) as T;
  const copy: Record<string, unknown> = {};
  for (const key in value) copy[key] = copyOf(value[key]);
  return copy as T;
}

/** Approximate overhead of a frame. */
const ENVELOPE_BYTES = 64;

const bytesOf = (message: WireMessage): number =>
  ENVELOPE_BYTES + (message.kind === 'frame' && 'body' in message.frame ? message.frame.body.length : 0);
