/**
 * The network route between one server and the witness. As with TCP, a connection keeps the order of its messages
 * and loses none: they wait while the route is blocked, even if their sender has given up.
 */
import type { Clock, ServerName } from '../../../base/index.ts';
import type { WitnessResponse, WitnessRequest } from '../../../core/witness/index.ts';

/** Null closes the connection. Nothing follows it in that direction. */
export type SimWitnessConnection = Readonly<{
  server: ServerName;
  request: (request: WitnessRequest | null) => void;
  respond: (response: WitnessResponse | null) => void;
}>;

type Direction = 'there' | 'back';

type WitnessRouteDeps = Readonly<{ clock: Clock; keeperClock: () => Clock; latencyMs: number }>;

export class WitnessRoute {
  slowness = 1;
  /** The next connection that carries a `set` is blocked from there on. */
  stallsAtSet = false;
  readonly #deps: WitnessRouteDeps;
  readonly #blocked = new Set<Direction>();
  /** Continues each direction of a connection whose next message waits. */
  #waiting: (() => void)[] = [];

  constructor(deps: WitnessRouteDeps) {
    this.#deps = deps;
  }

  block(directions: readonly Direction[]): void {
    for (const direction of directions) this.#blocked.add(direction);
  }

  unblock(): void {
    this.#blocked.clear();
    this.stallsAtSet = false;
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const proceed of waiting) proceed();
  }

  connect(
    server: ServerName,
    keeper: (response: WitnessResponse | null) => void,
    witness: (request: WitnessRequest | null) => void,
  ): SimWitnessConnection {
    const { clock, keeperClock } = this.#deps;
    const request = this.#pipe('there', clock, witness);
    return { server, request, respond: this.#pipe('back', keeperClock(), keeper) };
  }

  /**
   * Returns the sending end of one direction. `clock`: the clock of the receiver, which gets nothing while it is
   * frozen.
   */
  #pipe<T extends WitnessRequest | WitnessResponse>(
    direction: Direction,
    clock: Clock,
    receive: (message: T | null) => void,
  ): (message: T | null) => void {
    const queue: (T | null)[] = [];
    let isClosed = false;
    const carry = (): void => void clock.after(this.#deps.latencyMs * this.slowness, arrive);
    const arrive = (): void => {
      const isStalled = this.stallsAtSet && queue.some((message) => message?.type === 'set');
      if (isStalled) this.stallsAtSet = false;
      if (isStalled || this.#blocked.has(direction)) return void this.#waiting.push(carry);
      for (const message of queue.splice(0)) receive(message);
    };
    return (message) => {
      if (isClosed) return;
      isClosed = message === null;
      if (queue.push(message) === 1) carry();
    };
  }
}
