/** The memory budget of one connection, for its open transactions and its unfinished messages. */
import type { TransferBudget } from '../../../core/amqp/index.ts';
import type { AmqpContext } from './context.ts';

export class MemoryBudget implements TransferBudget {
  readonly #context: Pick<AmqpContext, 'amqp' | 'unfinished'>;
  #bytes = 0;

  constructor(context: Pick<AmqpContext, 'amqp' | 'unfinished'>) {
    this.#context = context;
  }

  take(bytes: number): string | null {
    const { amqp, unfinished } = this.#context;
    const key = amqp.messageSizeMax > amqp.transactionSizeMax ? 'messageSizeMax' : 'transactionSizeMax';
    if (this.#bytes + bytes > amqp[key]) return `amqp.${key} is ${amqp[key]}`;
    if (unfinished.bytes + bytes > amqp.unfinishedSizeMax)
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
