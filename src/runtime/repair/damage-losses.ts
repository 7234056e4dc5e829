/** Counts the damaged messages that the pair has given up, until an operator confirms the loss. Both servers keep this. */
import type { Op } from '../../core/broker/index.ts';
import type { ReplicatedMetadata } from '../metadata/index.ts';
import type { DamageLoss } from '../../reports/index.ts';

const NOTE = 'damage losses';
const NAMES_MAX = 20;

export class DamageLosses {
  readonly #metadata: ReplicatedMetadata;

  constructor(metadata: ReplicatedMetadata) {
    this.#metadata = metadata;
  }

  get unconfirmed(): readonly DamageLoss[] {
    return JSON.parse(this.#metadata.read(NOTE) ?? '[]') as DamageLoss[]; // From `operationAdding`.
  }

  /** Returns the operation to propose together with the removal of these messages. */
  operationAdding(losses: readonly DamageLoss[]): Op {
    const counts = new Map<string, number>();
    for (const { name, messages } of [...this.unconfirmed, ...losses]) {
      const shown = counts.has(name) || counts.size < NAMES_MAX ? name : 'other queues and sessions';
      if (messages > 0) counts.set(shown, (counts.get(shown) ?? 0) + messages);
    }
    return this.#metadata.operation(
      NOTE,
      JSON.stringify(Array.from(counts, ([name, messages]) => ({ name, messages }))),
      null,
    );
  }

  /** Never resolves if this server stops being active first. */
  confirm(): Promise<void> {
    return new Promise((resolve) => this.#metadata.write(NOTE, '', null, resolve));
  }
}
