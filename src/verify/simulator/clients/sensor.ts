/**
 * A sensor, which publishes the messages that are forwarded. It starts immediately, and sometimes sends a burst.
 * Some of its messages are bad: no destination accepts them.
 */
import type { SimRandom } from '../time/sim-random.ts';
import { SimPublisher, type MessageLabel } from './publisher.ts';
import type { SimClientDeps } from './sim-client.ts';
import type { SimTraffic } from './traffic.ts';

/** The usual consumers subscribe to `#`, which does not match these topics. */
const ROOT = '$plant';
export const SENSOR_FILTER = `${ROOT}/#`;
/** Its topics, without the first level. */
export const SENSOR_TOPICS = ['a', 'b', 'c'];

const FIRST_MESSAGES = 5;
/** Average time between two messages outside of bursts, and between two bursts. */
const INTERVAL_MS = { min: 300, factor: 8 };
const BURST_MS = 50_000;
const BURST_MAX = 120;
/** Lengths of runs of bad messages. */
const RUNS = [2, 5, 12, 30, 100, 100, 140, 270];
const EXPIRY_SECONDS_MAX = 10;

export class Sensor {
  readonly publisher: SimPublisher;
  readonly traffic: SimTraffic;
  /** True if some of its messages expire. */
  readonly hasExpiry: boolean;
  /** The IDs of the bad messages. */
  readonly bad = new Set<string>();
  readonly #deps: SimClientDeps;
  /** Whether each message of the bursts in progress is bad. */
  readonly #pendingBad: boolean[] = [];
  /** Fraction of the messages outside of bursts that are bad. */
  readonly #badPart: number;
  #isBursting = false;

  /** `mayExpire`: with MQTT 5, some messages expire. */
  constructor(deps: SimClientDeps, traffic: SimTraffic, mayExpire: boolean) {
    const { random } = deps;
    this.#deps = deps;
    this.traffic = traffic;
    this.hasExpiry = mayExpire && deps.mqtt5 != null;
    this.#badPart = random.oneOf([0, 0.02, 0.1]);
    const intervalMs = INTERVAL_MS.min * INTERVAL_MS.factor ** random.unit();
    this.publisher = new SimPublisher(deps, traffic, intervalMs, (id) => this.#label(id, random));
  }

  startBursts(): void {
    this.#isBursting = true;
    this.#burst(0, FIRST_MESSAGES);
    this.#scheduleBurst();
  }

  stopBursts(): void {
    this.#isBursting = false;
  }

  /** Publishes a run of bad messages, followed by good ones. */
  publishBadRun(): void {
    const { random } = this.#deps;
    this.#burst(random.oneOf(RUNS), 1 + random.below(SENSOR_TOPICS.length));
  }

  #scheduleBurst(): void {
    const { clock, random } = this.#deps;
    clock.after(random.unit() * 2 * BURST_MS, () => {
      if (!this.#isBursting) return;
      if (random.chance(0.35)) this.publishBadRun();
      else this.#burst(0, 1 + random.below(BURST_MAX));
      this.#scheduleBurst();
    });
  }

  #burst(bad: number, good: number): void {
    this.#pendingBad.push(...Array.from({ length: bad + good }, (_, n) => n < bad));
    this.publisher.burst(bad + good);
  }

  #label(id: string, random: SimRandom): MessageLabel {
    if (this.#pendingBad.shift() ?? random.chance(this.#badPart)) this.bad.add(id);
    const topic = `${ROOT}/${random.oneOf(SENSOR_TOPICS)}`;
    const expires = this.hasExpiry && random.chance(0.3);
    return expires ? { topic, expirySeconds: 1 + random.below(EXPIRY_SECONDS_MAX) } : { topic };
  }
}
