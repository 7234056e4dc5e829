/**
 * A wire: one direction of a simulated connection, as with TCP. Data arrives in order and with random delays. While
 * the path is blocked, everything waits and nothing is lost. Messages are lost only with the whole wire.
 */
import type { Clock } from '../../../base/index.ts';

export type WireDeps<Message> = Readonly<{
  clock: Clock;
  /** Random for each message. */
  latencyMs: () => number;
  isBlocked: () => boolean;
  arrived: (message: Message) => void;
  bytesOf: (message: Message) => number;
}>;

export class SimWire<Message> {
  readonly #deps: WireDeps<Message>;
  #messages: { message: Message; due: number; bytes: number }[] = [];

  constructor(deps: WireDeps<Message>) {
    this.#deps = deps;
  }

  /** Number of bytes on their way. */
  get bytes(): number {
    return this.#messages.reduce((sum, each) => sum + each.bytes, 0);
  }

  get messages(): number {
    return this.#messages.length;
  }

  put(message: Message): void {
    const { clock, latencyMs, bytesOf } = this.#deps;
    const ms = latencyMs();
    this.#messages.push({ message, due: clock.now() + ms, bytes: bytesOf(message) });
    clock.after(ms, this.#pump);
  }

  /** Called when the path may be open again. Waiting data arrives after one latency. */
  resume(): void {
    if (this.#messages.length > 0) this.#deps.clock.after(this.#deps.latencyMs(), this.#pump);
  }

  /** Removes all messages except for the first `kept`. */
  cutTo(kept: number): void {
    this.#messages = this.#messages.slice(0, kept);
  }

  readonly #pump = (): void => {
    while (!this.#deps.isBlocked()) {
      const first = this.#messages[0];
      if (first === undefined || first.due > this.#deps.clock.now()) return;
      this.#messages.shift();
      this.#deps.arrived(first.message);
    }
  };
}
