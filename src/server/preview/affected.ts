/** Counts those whom one effect concerns, and names the first of them. */
import { countText, countWithNoun, visibleText, type SlicedWork } from '../../base/index.ts';
import type { Connection } from '../../runtime/connections/index.ts';

const NAMED_MAX = 10;
const NAME_LENGTH_MAX = 200;
const FILTERS_NAMED_MAX = 3;
const CHECK_STEPS = 5;

export const quoted = (name: string): string => visibleText(JSON.stringify(name.slice(0, NAME_LENGTH_MAX)));

export const clientText = ({ clientId, user }: Readonly<{ clientId: string; user: string | null }>): string =>
  `${quoted(clientId)}${user === null ? '' : ` of user ${quoted(user)}`}`;

/** Returns a text like `"van" ("a/#", "b")`. */
export const withFilters = (name: string, filters: readonly string[]): string =>
  `${name} (${filters
    .slice(0, FILTERS_NAMED_MAX)
    .map((filter) => quoted(filter))
    .join(', ')}${filters.length > FILTERS_NAMED_MAX ? ', …' : ''})`;

export const withMessages = (name: string, messages: number): string =>
  `${quoted(name)} (${countWithNoun(messages, 'message')})`;

export class Affected {
  readonly #names: string[] = [];
  #count = 0;
  #messages = 0;

  add(name: string, messages = 0): void {
    this.#count += 1;
    this.#messages += messages;
    if (this.#names.length < NAMED_MAX) this.#names.push(name);
  }

  get messages(): string {
    return countWithNoun(this.#messages, 'message');
  }

  /** Returns a text like `2 clients will be disconnected: "a", "b"`, or none if nobody is concerned. */
  texts(noun: string | readonly [one: string, many: string], predicate: string): string[] {
    if (this.#count === 0) return [];
    const more = this.#count - this.#names.length;
    const names = `${this.#names.join(', ')}${more > 0 ? ` and ${countText(more)} more` : ''}`;
    const [one, many] = typeof noun === 'string' ? [noun] : noun;
    return [`${countWithNoun(this.#count, one, many)} ${predicate}: ${names}`];
  }
}

/** `concerns`: returns true, or a detail for the client's name, if the effect concerns it. */
export type ClientCheck<C> = Readonly<{ predicate: string; concerns: (client: C) => boolean | string }>;

/** Returns a text for each check that concerns a connected client. `checks`: false for one whose setting has not changed. */
export function* checkClients<C>(
  clients: Iterable<C>,
  connectionOf: (client: C) => Pick<Connection, 'identity' | 'session'>,
  checks: readonly (ClientCheck<C> | false)[],
): SlicedWork<string[]> {
  const due = checks.flatMap((check) => (check === false ? [] : [{ ...check, found: new Affected() }]));
  for (const client of due.length === 0 ? [] : clients) {
    const { identity, session } = connectionOf(client);
    if (identity === null) continue;
    for (const { concerns, found } of due) {
      const detail = concerns(client);
      if (detail !== false) found.add(`${clientText(identity)}${detail === true ? '' : ` (${detail})`}`);
    }
    yield CHECK_STEPS * due.length + (session?.subscriptions.size ?? 0);
  }
  return due.flatMap(({ predicate, found }) => found.texts('connected client', predicate));
}
