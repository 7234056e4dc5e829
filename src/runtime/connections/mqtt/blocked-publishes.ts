/**
 * The publishes of a client that are blocked until there is disk space, in order. They are not acknowledged, so the
 * client still has them.
 */
import { ownCopy } from '../../../base/index.ts';
import type { Packet } from '../../../core/mqtt/index.ts';

type Message = Extract<Packet, { type: 'publish' }>;

/**
 * Limit for all clients together. Above it, each client can still add one message, and is then no longer
 * read.
 */
const ALL_BYTES_MAX = 64 * 1024 * 1024;
/** Memory for a message in addition to its payload. */
const MESSAGE_BYTES = 256;

export class BlockedPublishes {
  readonly #all: { bytes: number };
  readonly #options: Readonly<{ backlogSizeMax: number }>;
  #messages: Message[] = [];
  #taken = 0;
  #bytes = 0;

  constructor(all: { bytes: number }, options: Readonly<{ backlogSizeMax: number }>) {
    this.#all = all;
    this.#options = options;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get isEmpty(): boolean {
    return this.#taken === this.#messages.length;
  }

  /** Nothing more may be read from this client. */
  get isFull(): boolean {
    return !this.isEmpty && (this.#bytes >= this.#options.backlogSizeMax || this.#all.bytes >= ALL_BYTES_MAX);
  }

  add(message: Message): void {
    // A view would keep all bytes that arrived with it in memory.
    const [payload, properties] = [ownCopy(message.payload), ownCopy(message.properties)];
    this.#messages.push({ ...message, payload, properties });
    this.#count(message, 1);
  }

  /** Returns the oldest message; null if there is none. */
  take(): Message | null {
    const message = this.#messages[this.#taken] ?? null;
    if (message === null) return null;
    this.#taken += 1;
    this.#count(message, -1);
    if (this.isEmpty) this.clear();
    return message;
  }

  clear(): void {
    this.#all.bytes -= this.#bytes;
    this.#bytes = 0;
    this.#messages = [];
    this.#taken = 0;
  }

  #count({ payload }: Message, sign: 1 | -1): void {
    const bytes = sign * (payload.length + MESSAGE_BYTES);
    this.#bytes += bytes;
    this.#all.bytes += bytes;
  }
}
