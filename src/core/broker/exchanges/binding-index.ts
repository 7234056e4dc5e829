/** The bindings whose source is one exchange, and which of them a message matches. This is part of journal format 8. */
import { textIn, type Arguments } from '../../../base/index.ts';
import { valueJson, type AmqpValue } from '../../amqp/index.ts';
import type { Binding, ExchangeType } from '../operations/routing.ts';
import { TopicPatterns } from './topic-patterns.ts';

export type Headers = ReadonlyMap<string, AmqpValue>;

export const X_MATCH: readonly string[] = ['all', 'any', 'all-with-x', 'any-with-x'];

/** For each header, the values of arguments that it equals. A list or a table is stored as a text with its JSON. */
export type HeaderTexts = ReadonlyMap<string, readonly string[]>;

export const textsOf = (headers: Headers): HeaderTexts =>
  new Map(
    Array.from(headers, ([name, value]) => [
      name,
      ['null', valueJson(value), ...(typeof value === 'string' && /^[[{]/.test(value) ? [value] : [])],
    ]),
  );

function matchesHeaders(wanted: Arguments, headers: HeaderTexts): boolean {
  const mode = textIn(wanted, 'x-match') ?? 'all';
  const compared = wanted.filter(([name]) =>
    mode.endsWith('-x') ? name !== 'x-match' : !name.startsWith('x-'),
  );
  const matches = ([name, json]: Arguments[number]): boolean => headers.get(name)?.includes(json) === true;
  return mode.startsWith('any') ? compared.some(matches) : compared.every(matches);
}

export class BindingIndex {
  readonly all = new Set<Binding>();
  readonly #type: ExchangeType;
  readonly #byKey = new Map<string, Set<Binding>>();
  readonly #patterns = new TopicPatterns<Binding>();

  constructor(type: ExchangeType) {
    this.#type = type;
  }

  add(binding: Binding): void {
    const { key } = binding;
    this.all.add(binding);
    if (this.#type === 'topic') this.#patterns.add(key, binding);
    if (this.#type === 'direct')
      this.#byKey.set(key, (this.#byKey.get(key) ?? new Set<Binding>()).add(binding));
  }

  delete(binding: Binding): void {
    const { key } = binding;
    this.all.delete(binding);
    if (this.#type === 'topic') this.#patterns.delete(key, binding);
    const same = this.#byKey.get(key);
    if (same?.delete(binding) === true && same.size === 0) this.#byKey.delete(key);
  }

  /** Without `headers`, a headers exchange returns all its bindings. `budget`: as in `TopicPatterns.match`. */
  match(key: string, headers: HeaderTexts | null, budget: { left: number }): Iterable<Binding> {
    if (this.#type === 'direct') return this.#byKey.get(key) ?? [];
    if (this.#type === 'topic') return this.#patterns.match(key, budget);
    if (this.#type === 'fanout') return this.all;
    for (const binding of this.all) budget.left -= binding.arguments.length;
    return headers === null
      ? this.all
      : [...this.all].filter((one) => matchesHeaders(one.arguments, headers));
  }
}
