/**
 * Monitors the pauses that this server sees, and keeps the longest of the last week: of its event loop, its lock
 * keeper, the other server's heartbeats, its disk, and the share or the witness. Source:
 * docs/operate/doctor.md, "Timeouts".
 */
import { type Cancel, type Clock, PAUSE_KINDS, type PauseKind, type StateName } from '../../base/index.ts';
import { toleratedPauses, type Timeouts } from '../../core/doctor/index.ts';
import type { Frame, Hello } from '../../core/pair/index.ts';
import type { Channel } from '../../ports/index.ts';
import type { Pauses } from '../../reports/index.ts';

export type PauseMonitorDeps = Readonly<{
  profile: Readonly<{ timing: Timeouts; lock: Readonly<{ kind: 'share' | 'witness' }> }>;
  clock: Clock;
  state: () => StateName;
}>;

/** A pause of the event loop is measured too short by up to this time. */
const TICK_MS = 50;
const DAY_MS = 86_400_000;
/** Number of whole days that are kept besides the current one. */
const DAYS = 7;
/** A longer interruption is a failure, for which a failover is right, unless the timeouts are nearly as long. */
const FAILURE_MS = 10_000;

type Longest = Record<PauseKind, number>;
type Heartbeat = Readonly<{ sentAt: number | undefined }>;

const none = (): Longest => ({ process: 0, keeper: 0, heartbeat: 0, disk: 0, lock: 0 });

export class PauseMonitor {
  readonly #deps: PauseMonitorDeps;
  readonly #tolerated: Longest;
  readonly #startedAt: number;
  #today = none();
  /** The days before, oldest first. */
  #days: Longest[] = [];
  #day = 0;
  #timer: Cancel = () => undefined;
  #lastHeartbeat: Heartbeat | null = null;
  /** When bytes last arrived, and the longest time without any since the last heartbeat. */
  #receivedAt = 0;
  #silenceMs = 0;
  /** When the last bytes of a lost connection arrived; null once the next connection has a hello. */
  #lostAt: number | null = null;
  #peer: Hello['incarnation'] | null = null;

  constructor(deps: PauseMonitorDeps) {
    this.#deps = deps;
    this.#tolerated = toleratedPauses(deps.profile.timing, deps.profile.lock.kind);
    this.#startedAt = deps.clock.now();
    this.#tick();
  }

  close(): void {
    this.#timer();
  }

  /** Ignores pauses while the server starts or waits, because they can't cause a failover. */
  record(kind: PauseKind, ms: number): void {
    if (ms <= this.#today[kind]) return;
    const state = this.#deps.state();
    if (state !== 'STOPPED' && state !== 'WAITING') this.#keep(kind, ms);
  }

  longest(): Pauses {
    const longestMs = none();
    for (const kind of PAUSE_KINDS)
      longestMs[kind] = Math.round(Math.max(...[...this.#days, this.#today].map((day) => day[kind])));
    const forgottenMs = (this.#day - this.#days.length) * DAY_MS;
    return { watchedMs: Math.round(this.#deps.clock.now() - this.#startedAt - forgottenMs), longestMs };
  }

  /** Returns the same channel, with the arrival of its heartbeats measured. */
  instrument(channel: Channel): Channel {
    return {
      open: (events) =>
        channel.open({
          ...events,
          frame: (frame) => {
            this.#onFrame(frame);
            events.frame(frame);
          },
          receiving: () => {
            this.#onBytes();
            events.receiving?.();
          },
          lost: (why) => {
            if (this.#lastHeartbeat !== null) this.#lostAt ??= this.#receivedAt;
            this.#lastHeartbeat = null;
            events.lost(why);
          },
        }),
      send: (frame) => channel.send(frame),
      backlog: () => channel.backlog(),
      drop: (why) => channel.drop(why),
      close: () => channel.close(),
    };
  }

  /** A heartbeat that waits behind other data on a slow line is no pause, because any bytes are a sign of life. */
  #onBytes(): void {
    const now = this.#deps.clock.now();
    this.#silenceMs = Math.max(this.#silenceMs, now - this.#receivedAt);
    this.#receivedAt = now;
  }

  #onFrame(frame: Frame): void {
    if (frame.type !== 'beat' && frame.type !== 'hello') return;
    this.#onBytes();
    const [at, { pingInterval }] = [this.#receivedAt, this.#deps.profile.timing];
    if (frame.type === 'hello') {
      // The same process is back, so it had not failed. This server may be waiting because of that pause.
      if (this.#lostAt !== null && frame.hello.incarnation === this.#peer)
        this.#keep('heartbeat', at - this.#lostAt - pingInterval);
      this.#lostAt = null;
      this.#peer = frame.hello.incarnation;
      return;
    }
    const [last, sentAt, silenceMs] = [this.#lastHeartbeat, frame.time?.wall, this.#silenceMs];
    this.#lastHeartbeat = { sentAt };
    this.#silenceMs = 0;
    if (last === null) return;
    // The other server has a longer interval while the timeouts are being changed. It measures its own pauses.
    const sentAfter = sentAt === undefined || last.sentAt === undefined ? 0 : sentAt - last.sentAt;
    this.record('heartbeat', silenceMs - Math.max(pingInterval, sentAfter));
  }

  #keep(kind: PauseKind, ms: number): void {
    if (ms <= Math.max(FAILURE_MS, 2 * this.#tolerated[kind]))
      this.#today[kind] = Math.max(this.#today[kind], ms);
  }

  #tick(): void {
    const { clock } = this.#deps;
    const now = clock.now();
    for (; now - this.#startedAt >= (this.#day + 1) * DAY_MS; this.#day += 1) {
      this.#days = [...this.#days, this.#today].slice(-DAYS);
      this.#today = none();
    }
    this.#timer = clock.after(TICK_MS, () => {
      this.record('process', clock.now() - now - TICK_MS);
      this.#tick();
    });
  }
}
