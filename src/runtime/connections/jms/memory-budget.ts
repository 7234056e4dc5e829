/** The memory budget of one connection, for its open transactions and its unfinished messages. */
import type { JmsContext } from './context.ts';

export class MemoryBudget {
  readonly #context: Pick<JmsContext, 'amqp' | 'unfinished'>;
  #bytes = 0;

  constructor(context: Pick<JmsContext, 'amqp' | 'unfinished'>) {
    this.#context = context;
  }

  /** Returns null, or else the limit that was reached. `part`: how much of each limit may be in use afterwards. */
  take(bytes: number, part = 1): string | null {
    const { amqp, unfinished } = this.#context;
    const key = amqp.messageSizeMax > amqp.transactionSizeMax ? 'messageSizeMax' : 'transactionSizeMax';
    if (this.#bytes + bytes > part * amqp[key]) return `amqp.${key} is ${amqp[key]}`;
    if (unfinished.bytes + bytes > part * amqp.unfinishedSizeMax)
      return `amqp.unfinishedSizeMax is ${amqp.unfinishedSizeMax}`;
    this.#bytes += bytes;
    unfinished.bytes += bytes;
    return null;
  }

  giveBack(bytes: number): void {
    this.#bytes -= bytes;
    this.#context.unfinished.bytes -= bytes;
  }
}
