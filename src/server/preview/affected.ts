/** Counts those whom one effect concerns, and names the first of them. */
import { countText, countWithNoun, visibleText } from '../../base/index.ts';

const NAMED_MAX = 10;
const NAME_LENGTH_MAX = 200;

export const quoted = (name: string): string => visibleText(JSON.stringify(name.slice(0, NAME_LENGTH_MAX)));

export const clientText = ({ clientId, user }: Readonly<{ clientId: string; user: string | null }>): string =>
  `${quoted(clientId)}${user === null ? '' : ` of user ${quoted(user)}`}`;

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
