/**
 * Measures the line between the servers. Probes double in size until one occupies the line for a moment, and only one
 * is in flight, so a message never waits behind more than that. Source: docs/operate/recovery.md, "Test the line".
 */
import type { Clock } from '../../base/index.ts';
import type { LineDirection, LineTestResult } from '../../core/doctor/index.ts';
import { PROBE_BYTES_MAX, type LineProbe } from '../../ports/index.ts';

const EMPTY = { out: 0, back: 0 } as const;
const FIRST_BYTES = 2 * 1024;
/** Fills a jumbo frame. Even a very slow line must carry this much, or its largest packets would stay untested. */
const JUMBO_BYTES = 16 * 1024;
/** Fills the largest packet that IP allows. */
const PACKET_BYTES_MAX = 64 * 1024;
/** Probes stop growing when they take this much longer than a round trip. */
const TRANSFER_MS = 50;
const SAMPLES = 3;
const CONNECT_MS = 3_000;
/** Leaves TCP the time to repeat a packet that was lost by chance. */
const STALL_MS = 1_500;
/** Limits the time for each direction on a line with a very long round trip. */
const DIRECTION_MS_MAX = 10_000;

type Way = 'out' | 'back';

export class LineTest {
  readonly #probe: LineProbe;
  readonly #clock: Pick<Clock, 'now'>;
  #roundTripMs = Infinity;

  constructor(probe: LineProbe, clock: Pick<Clock, 'now'>) {
    this.#probe = probe;
    this.#clock = clock;
  }

  /** Closes the probe at the end. */
  async run(): Promise<LineTestResult> {
    try {
      let first = await this.#probe.exchange(EMPTY, CONNECT_MS);
      // Whenever the backchannel connects, the other server closes connections that are still in their handshake.
      if (first.kind === 'silent') first = await this.#probe.exchange(EMPTY, CONNECT_MS);
      if (first.kind !== 'answered') return { kind: 'unreachable', why: first.why };
      for (let n = 0; n < SAMPLES; n += 1)
        this.#roundTripMs = Math.min(this.#roundTripMs, (await this.#time('out', 0, CONNECT_MS)) ?? Infinity);
      if (this.#roundTripMs === Infinity) return { kind: 'unreachable', why: 'the connection broke' };
      const [out, back] = [await this.#measure('out'), await this.#measure('back')];
      return { kind: 'tested', roundTripMs: this.#roundTripMs, out, back };
    } finally {
      this.#probe.close();
    }
  }

  async #measure(way: Way): Promise<LineDirection> {
    const endAt = this.#clock.now() + DIRECTION_MS_MAX;
    // While TCP's window is still growing, a probe can take a further round trip on a line of any speed.
    const enoughMs = Math.max(TRANSFER_MS, 1.25 * this.#roundTripMs);
    let [bytes, lastMs] = [FIRST_BYTES, this.#roundTripMs];
    let samples: number[] = [];
    while (samples.length < SAMPLES) {
      const timeoutMs = STALL_MS + 6 * lastMs;
      const ms = await this.#time(way, bytes, timeoutMs);
      if (ms === null) return this.#explainFailure(way, Math.min(bytes, PACKET_BYTES_MAX), timeoutMs);
      lastMs = ms;
      const transferMs = Math.max(1, ms - this.#roundTripMs);
      const mayGrow = transferMs < enoughMs && bytes < PROBE_BYTES_MAX && this.#clock.now() < endAt;
      if (mayGrow || bytes < JUMBO_BYTES) [bytes, samples] = [2 * bytes, []];
      else samples.push(transferMs);
    }
    // The first sample may have profited from the burst that a traffic shaper allows.
    const ms = Math.min(...samples.slice(1));
    return { kind: 'carries', bytesPerSecond: (bytes / ms) * 1_000, isLowerBound: ms < enoughMs };
  }

  /** Blames the size only if a large probe fails again, between two small ones that get through. */
  async #explainFailure(way: Way, bytes: number, timeoutMs: number): Promise<LineDirection> {
    const carriesSmall = async (): Promise<boolean> =>
      ((await this.#time(way, 0, CONNECT_MS)) ?? (await this.#time(way, 0, CONNECT_MS))) !== null;
    const dropsLarge =
      (await carriesSmall()) && (await this.#time(way, bytes, timeoutMs)) === null && (await carriesSmall());
    return { kind: dropsLarge ? 'dropsLarge' : 'interrupted' };
  }

  /** Returns null if the exchange failed. */
  async #time(way: Way, bytes: number, timeoutMs: number): Promise<number | null> {
    const startedAt = this.#clock.now();
    const { kind } = await this.#probe.exchange({ ...EMPTY, [way]: bytes }, timeoutMs);
    return kind === 'answered' ? this.#clock.now() - startedAt : null;
  }
}
