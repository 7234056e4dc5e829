/** What the clients of all protocols have in common. A body is a filler that ends with the number of its message. */
import type { Line } from './line.ts';

export const [QUEUE, TOPIC] = ['work', 'news'];
export const NUMBER_BYTES = 4;
export const FILLER = Buffer.alloc(15_000_000, 'x');

export type ClientOptions = Readonly<{ clientId: string; isQueue: boolean; size: number; prefetch: number }>;

/** `giveBack`: absent if the protocol can do that only by ending the connection. */
export type Delivery = Readonly<{ number: number; acknowledge: () => void; giveBack?: () => void }>;

/** A refusal closes the line. Promises then stay pending. */
export type Client = Readonly<{
  /** Resolves when the server has accepted the message. */
  send: (number: number) => Promise<unknown>;
  /** The subscription of a topic is durable. */
  subscribe: (onDelivery: (delivery: Delivery) => void) => Promise<unknown>;
  /** Starts a transaction for the next messages, and resolves with the function that commits it. */
  begin?: () => Promise<() => Promise<unknown>>;
}>;

export type LogIn = (line: Line, options: ClientOptions) => Promise<Client>;

/** Returns the parts of a body. All messages share the first one. */
export function bodyOf(number: number, size: number): Buffer[] {
  const end = Buffer.allocUnsafe(NUMBER_BYTES);
  end.writeUInt32BE(number);
  return [FILLER.subarray(0, size - NUMBER_BYTES), end];
}

export const numberIn = (body: Buffer): number => body.readUInt32BE(body.length - NUMBER_BYTES);

/** Requests that wait for their answers. Their IDs fit into 16 bits, and 0 is free for a login. */
export class Requests {
  readonly #waiting = new Map<number, () => void>();
  #lastId = 0;

  ask(write: (id: number) => void, id = (this.#lastId = (this.#lastId % 0xffff) + 1)): Promise<void> {
    return new Promise((resolve) => {
      this.#waiting.set(id, resolve);
      write(id);
    });
  }

  answer(id: number): void {
    this.#waiting.get(id)?.();
    this.#waiting.delete(id);
  }
}
