/**
 * The expressions of a selector and their values. Null is unknown: the result of a missing field, of arithmetic
 * without numbers, and of an integer division by zero. Source: Jakarta Messaging 3.1 §3.8.1.1, §3.8.1.2.
 */

/** The value of a field that exists but can't be compared, such as binary data. */
export const OPAQUE = Symbol('opaque');

/** Integers are `bigint`, and floating-point numbers `number`. */
export type SelectorValue = null | boolean | string | bigint | number | typeof OPAQUE;

/** Returns the value of a message's header field or property; null if it has none of this name. */
export type SelectorFields = (name: string) => SelectorValue;

/** The fields by which a requester selects its reply. */
export const ID_FIELDS = ['JMSCorrelationID', 'JMSMessageID'] as const;

/** The condition that a field has one of these texts. */
type TextList = Readonly<{ name: string; texts: Set<string> }>;

export type Expression = Readonly<{
  /** `field`: the type depends on the message. */
  type: 'condition' | 'number' | 'text' | 'field';
  evaluate: (fields: SelectorFields) => SelectorValue;
  /** Set if the expression is just a name, a text, a number, or the test of a list. */
  name?: string;
  text?: string | undefined;
  number?: bigint | number | undefined;
  list?: TextList;
  /** The expression is true only if all of these are. */
  keys?: readonly SelectorKey[] | undefined;
}>;

/** A condition that an index can look up. It is true if one of its lists is. */
export type SelectorKey = readonly TextList[];

export const isIdKey = (key: SelectorKey): boolean =>
  key.every(({ name }) => ID_FIELDS.some((id) => id === name));

const bestKeyOf = ({ keys }: Expression): SelectorKey | undefined => keys?.find(isIdKey) ?? keys?.[0];

/** The result of comparing values of different types: false as in JMS, or unknown as in journal format 4. */
export type Unlike = false | null;

type Numeric = bigint | number;

const isNumeric = (value: SelectorValue): value is Numeric =>
  typeof value === 'bigint' || typeof value === 'number';

/** Returns the text under which a key has the value; null if no key has it. Equal numbers have the same one. */
export const keyTextOf = (value: SelectorValue): string | null =>
  typeof value === 'string' ? value : isNumeric(value) ? String(Number(value)) : null;

export const literal = (value: boolean | string | Numeric): Expression => ({
  type: typeof value === 'boolean' ? 'condition' : typeof value === 'string' ? 'text' : 'number',
  evaluate: () => value,
  text: typeof value === 'string' ? value : undefined,
  number: isNumeric(value) ? value : undefined,
});

export const field = (name: string): Expression => ({
  type: 'field',
  evaluate: (fields) => fields(name),
  name,
});

/** Reads a field's text as a number or as a truth value, if it is one. Any other expression stays as it is. */
export function converted(operand: Expression, to: Expression['type']): Expression {
  if (operand.type !== 'field' || (to !== 'number' && to !== 'condition')) return operand;
  const convert = (text: string): SelectorValue => {
    if (to === 'condition') return /^(?:true|false)$/i.test(text) ? text.length === 4 : text;
    if (/^[+-]?\d{1,19}$/.test(text)) return BigInt(text);
    return /^[+-]?\d{0,20}\.\d{1,20}(?:e[+-]?\d{1,3})?$/i.test(text) ? Number(text) : text;
  };
  return {
    type: 'field',
    evaluate: (fields) => {
      const value = operand.evaluate(fields);
      return typeof value === 'string' ? convert(value) : value;
    },
  };
}

export const not = (operand: Expression): Expression => ({
  type: 'condition',
  evaluate: (fields) => {
    const value = operand.evaluate(fields);
    return typeof value === 'boolean' ? !value : null;
  },
});

export const junction = (operator: 'AND' | 'OR', left: Expression, right: Expression): Expression => {
  const decisive = operator === 'OR';
  const [first, second] = [bestKeyOf(left), bestKeyOf(right)];
  return {
    type: 'condition',
    evaluate: (fields) => {
      const a = left.evaluate(fields);
      if (a === decisive) return decisive;
      const b = right.evaluate(fields);
      return b === decisive || (a === b && b === !decisive) ? b : null;
    },
    keys: decisive
      ? first && second && [[...first, ...second]]
      : [...(left.keys ?? []), ...(right.keys ?? [])],
  };
};

export const isNull = (operand: Expression): Expression => ({
  type: 'condition',
  evaluate: (fields) => operand.evaluate(fields) === null,
});

/** For LIKE and IN. */
export const textTest = (
  operand: Expression,
  test: (text: string) => boolean,
  unlike: Unlike,
): Expression => ({
  type: 'condition',
  evaluate: (fields) => {
    const value = operand.evaluate(fields);
    return typeof value === 'string' ? test(value) : value === null ? null : unlike;
  },
});

/** For IN, and for `=` between a name and a text. */
export function listTest(operand: Expression, texts: Set<string>, unlike: Unlike): Expression {
  const { type, evaluate } = textTest(operand, (text) => texts.has(text), unlike);
  if (operand.name === undefined) return { type, evaluate };
  const list = { name: operand.name, texts };
  return { type, evaluate, list, keys: [[list]] };
}

const COMPARISONS = {
  '=': (a, b) => a === b,
  '<>': (a, b) => a !== b,
  '<': (a, b) => a < b,
  '<=': (a, b) => a <= b,
  '>': (a, b) => a > b,
  '>=': (a, b) => a >= b,
} as const satisfies Record<string, (a: Numeric, b: Numeric) => boolean>;

type Comparison = keyof typeof COMPARISONS;

export const comparison = (
  operator: Comparison,
  left: Expression,
  right: Expression,
  unlike: Unlike,
): Expression => {
  const compare = COMPARISONS[operator];
  const isEquality = operator === '=' || operator === '<>';
  const [name, text] = [left.name ?? right.name, keyTextOf(left.number ?? right.number ?? null)];
  // The index of IDs has only texts.
  const key =
    operator === '=' && name !== undefined && text !== null ? [{ name, texts: new Set([text]) }] : null;
  return {
    type: 'condition',
    keys: key === null || isIdKey(key) ? undefined : [key],
    evaluate: (fields) => {
      const a = left.evaluate(fields);
      const b = right.evaluate(fields);
      if (isNumeric(a) && isNumeric(b))
        return typeof a === typeof b ? compare(a, b) : compare(Number(a), Number(b));
      if (a === null || b === null) return null;
      if (typeof a !== typeof b) return unlike;
      if (!isEquality || a === OPAQUE) return null;
      return (a === b) === (operator === '=');
    },
  };
};

const ARITHMETIC = {
  '+': { exact: (a, b) => a + b, approximate: (a, b) => a + b },
  '-': { exact: (a, b) => a - b, approximate: (a, b) => a - b },
  '*': { exact: (a, b) => a * b, approximate: (a, b) => a * b },
  '/': { exact: (a, b) => (b === 0n ? null : a / b), approximate: (a, b) => a / b },
  '%': { exact: (a, b) => (b === 0n ? null : a % b), approximate: (a, b) => a % b },
} as const satisfies Record<
  string,
  { exact: (a: bigint, b: bigint) => bigint | null; approximate: (a: number, b: number) => number }
>;

/** Integers wrap around like Java's `long`, so they never grow. */
export const arithmetic = (
  operator: keyof typeof ARITHMETIC,
  left: Expression,
  right: Expression,
): Expression => {
  const { exact, approximate } = ARITHMETIC[operator];
  return {
    type: 'number',
    evaluate: (fields) => {
      const a = left.evaluate(fields);
      const b = right.evaluate(fields);
      if (!isNumeric(a) || !isNumeric(b)) return null;
      if (typeof a !== 'bigint' || typeof b !== 'bigint') return approximate(Number(a), Number(b));
      const result = exact(a, b);
      return result === null ? null : BigInt.asIntN(64, result);
    },
  };
};
