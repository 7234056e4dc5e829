/** The virtual host of a connection: it turns the client's names into those of the broker, and words them in errors. */
import { escapeName, exchangeName, prefixOfHost, writtenExchange, writtenName } from '../../../base/index.ts';
import type { Refusal } from '../jms/errors.ts';
import { failedPrecondition, inQuotes, refused } from './errors.ts';

type Kind = 'queue' | 'exchange';

export class VirtualHost {
  readonly prefix: string;
  readonly #name: string;

  constructor(name: string) {
    this.#name = name;
    this.prefix = prefixOfHost(name);
  }

  queue(written: string): string {
    return this.prefix + escapeName(written);
  }

  exchange(written: string): string {
    return exchangeName(this.prefix, written);
  }

  /** `name`, here and below: as in the broker. */
  describe(kind: Kind, name: string): string {
    return `${kind} ${inQuotes(kind === 'queue' ? writtenName(name) : writtenExchange(name))} in vhost ${inQuotes(this.#name)}`;
  }

  notFound(kind: Kind, name: string): Refusal {
    return refused('NOT_FOUND', `no ${this.describe(kind, name)}. Declare it first`);
  }

  inequivalent(
    kind: Kind,
    name: string,
    [term, received, current]: readonly [string, unknown, unknown],
  ): Refusal {
    const shown = (value: unknown): string =>
      value === undefined || value === null
        ? 'none'
        : inQuotes(typeof value === 'string' ? value : JSON.stringify(value));
    return failedPrecondition(
      `inequivalent arg '${term}' for ${this.describe(kind, name)}: received ${shown(received)} but current is ${shown(current)}`,
    );
  }
}
