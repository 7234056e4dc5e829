/**
 * Validates values that came from outside. A validator accepts any value, never throws, and reads only
 * the fields that it knows.
 */

export type Validator = (value: unknown) => boolean;

export const isString: Validator = (value) => typeof value === 'string';
export const isBoolean: Validator = (value) => typeof value === 'boolean';
export const isNumber: Validator = (value) => Number.isFinite(value);
export const isBytes: Validator = (value) => value instanceof Uint8Array;
/** An integer from 0 to 2^53 - 1. */
export const isUnsignedInteger: Validator = (value) => Number.isSafeInteger(value) && (value as number) >= 0; // an integer is a number

export const is =
  (...allowed: readonly (string | number)[]): Validator =>
  (value) =>
    allowed.some((each) => each === value);

export const orNull =
  (check: Validator): Validator =>
  (value) =>
    value === null || check(value);

/** For fields that may be missing. */
export const orAbsent =
  (check: Validator): Validator =>
  (value) =>
    value === undefined || check(value);

export const arrayOf =
  (check: Validator): Validator =>
  (value) =>
    Array.isArray(value) && value.every(check);

export const isObject = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

/** An object with any keys, whose values all have the shape. */
export const mapOf =
  (check: Validator): Validator =>
  (value) =>
    isObject(value) && Object.values(value).every(check);

export type Fields<T> = Readonly<{ [K in keyof T]-?: Validator }>;

/**
 * An object with these fields; others are ignored. A field that is added to `T` and forgotten here does not
 * compile.
 */
export function shape<T>(fields: Fields<T>): (value: unknown) => value is T {
  const checks = Object.entries<Validator>(fields);
  return (value): value is T => isObject(value) && checks.every(([name, check]) => check(value[name]));
}

/** An object whose field `tag` names one of the shapes. */
export function tagged(
  tag: string,
  shapes: Readonly<Record<string, Readonly<Record<string, Validator>>>>,
): Validator {
  const checks = new Map(Object.entries(shapes).map(([name, fields]) => [name, shape(fields)]));
  return (value) => {
    if (!isObject(value)) return false;
    const name = value[tag];
    return typeof name === 'string' && checks.get(name)?.(value) === true;
  };
}
