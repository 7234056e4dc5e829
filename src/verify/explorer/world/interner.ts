/**
 * Interns values: equal ones get the same number, so that worlds can be stored and compared as tuples of numbers.
 * Nested values are numbered first, and only once. If part of a value has changed, only the new part is processed.
 */
import { required } from '../../../base/index.ts';

/** Numbers for all nested values, of any type. */
class NestedInterner {
  readonly #byText = new Map<string, number>();
  /** Objects inside stored values. Those of a value that turns out to be known are soon removed. */
  readonly #known = new Map<object, number>();

  textOf(value: object): string {
    let text = Array.isArray(value) ? '[' : '{';
    for (const key in value) {
      // Plain values have only their own keys, and only their contents matter.
      const inside: unknown = (value as Record<string, unknown>)[key];
      if (typeof inside === 'object' && inside !== null) text += `${key}:#${this.#numberOf(inside)},`;
      else text += typeof inside === 'string' ? `${key}:"${inside},` : `${key}:${String(inside)},`;
    }
    return text;
  }

  /** Remembers the objects inside this value, because they will be seen again. */
  keep(value: object): void {
    for (const inside of Object.values(value) as unknown[]) {
      if (typeof inside !== 'object' || inside === null || this.#known.has(inside)) continue;
      this.#known.set(inside, this.#numberOf(inside));
      this.keep(inside);
    }
  }

  #numberOf(value: object): number {
    const known = this.#known.get(value);
    if (known !== undefined) return known;
    const text = this.textOf(value);
    let number = this.#byText.get(text);
    if (number === undefined) {
      number = this.#byText.size;
      this.#byText.set(text, number);
    }
    return number;
  }
}

const nested = new NestedInterner();

export class Interner<T extends object> {
  readonly #values: T[] = [];
  readonly #byText = new Map<string, number>();
  /** The values themselves, because most parts of a world are the same as in the previous one. */
  readonly #known = new Map<T, number>();
  readonly #onNew: (value: T) => void;

  /** `onNew`: called once for each value, in the order of their numbers. */
  constructor(onNew: (value: T) => void = () => undefined) {
    this.#onNew = onNew;
  }

  get size(): number {
    return this.#values.length;
  }

  numberOf(value: T): number {
    const known = this.#known.get(value);
    if (known !== undefined) return known;
    const text = nested.textOf(value);
    let number = this.#byText.get(text);
    if (number === undefined) {
      number = this.#values.length;
      this.#values.push(value);
      this.#byText.set(text, number);
      this.#known.set(value, number);
      nested.keep(value);
      this.#onNew(value);
    }
    return number;
  }

  at(number: number): T {
    return required(this.#values[number], `number ${number} of a pool`);
  }
}
