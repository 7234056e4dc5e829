/** An entry that a search has returned. Servers spell the names of attributes as they like. */
import type { Entry } from 'ldapts';

export class LdapEntry {
  readonly dn: string;
  readonly #values: ReadonlyMap<string, readonly (string | Buffer)[]>;

  constructor(entry: Entry) {
    this.dn = entry.dn;
    this.#values = new Map(
      Object.entries(entry).map(([name, value]) => [name.toLowerCase(), [value].flat()]),
    );
  }

  /** Returns binary values in hexadecimal. */
  all(attribute: string): string[] {
    const values = this.#values.get(attribute.toLowerCase()) ?? [];
    return values.map((value) => (typeof value === 'string' ? value : value.toString('hex')));
  }

  /** Returns the first value of the first attribute that has one. */
  first(...attributes: readonly string[]): string | null {
    return attributes.flatMap((attribute) => this.all(attribute))[0] ?? null;
  }
}
