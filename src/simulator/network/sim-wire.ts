/**
 * A wire: one direction of a simulated connection, as with TCP. Data arrives in order and with random delays. While
 * the path is blocked, everything waits and nothing is lost. Messages are lost only with the whole wire.
 */
import type { Clock } from '../../base/index.ts';

export type WireParts<Parcel> = Readonly<{
  clock: Clock;
  /** Random for each message. */
  latencyMs: () => number;
  isBarred: () => boolean;
  arrived: (parcel: Parcel) => void;
  bytesOf: (parcel: Parcel) => number;
}>;

export class SimWire<Parcel> {
  readonly #parts: WireParts<Parcel>;
  #parcels: { parcel: Parcel; due: number; bytes: number }[] = [];

  constructor(parts: WireParts<Parcel>) {
    this.#parts = parts;
  }

  /** Number of bytes on their way. */
  get bytes(): number {
    return this.#parcels.reduce((sum, each) => sum + each.bytes, 0);
  }

  get parcels(): number {
    return this.#parcels.length;
  }

  put(parcel: Parcel): void {
    const { clock, latencyMs, bytesOf } = this.#parts;
    const due = clock.now() + latencyMs();
    this.#parcels.push({ parcel, due, bytes: bytesOf(parcel) });
    clock.after(due - clock.now(), this.#pump);
  }

  /** Called when the path may be open again. Waiting data arrives after one latency. */
  resume(): void {
    if (this.#parcels.length > 0) this.#parts.clock.after(this.#parts.latencyMs(), this.#pump);
  }

  /** Removes all messages except for the first `kept`. */
  cutTo(kept: number): void {
    this.#parcels = this.#parcels.slice(0, kept);
  }

  readonly #pump = (): void => {
    while (!this.#parts.isBarred()) {
      const first = this.#parcels[0];
      if (first === undefined || first.due > this.#parts.clock.now()) return;
      this.#parcels.shift();
      this.#parts.arrived(first.parcel);
    }
  };
}
