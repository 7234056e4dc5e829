/** Shows AMQP values as JSON or as plain text. The result is at most six times as long as the encoded value, plus a little for each value. */
import { amqpIdText } from './message.ts';
import type { AmqpValue } from './value.ts';

/** Integers keep all their digits. Binary values are in base64, and timestamps in ms since 1970. */
export function valueJson(value: AmqpValue): string {
  if (value === null || typeof value !== 'object') return JSON.stringify(value);
  switch (value.type) {
    case 'described':
      return valueJson(value.value);
    case 'list':
    case 'array':
      return `[${value.value.map(valueJson).join(',')}]`;
    case 'map':
      // As a key, a list would be quoted once more at each level of nesting.
      return value.value.some(([key]) => isCompound(key))
        ? `[${value.value.map(([key, item]) => `[${valueJson(key)},${valueJson(item)}]`).join(',')}]`
        : `{${value.value.map(([key, item]) => `${JSON.stringify(valueText(key))}:${valueJson(item)}`).join(',')}}`;
    default: {
      const isNumber =
        typeof value.value === 'bigint' || (value.type !== 'char' && Number.isFinite(value.value));
      return isNumber ? valueText(value) : JSON.stringify(valueText(value));
    }
  }
}

/** Like `valueJson`, but a single value has no quotation marks. */
export function valueText(value: AmqpValue): string {
  if (value === null || typeof value !== 'object') return String(value);
  switch (value.type) {
    case 'described':
    case 'list':
    case 'array':
    case 'map':
      return valueJson(value);
    case 'char':
      return String.fromCodePoint(value.value);
    case 'float':
      return floatText(value.value);
    case 'uuid':
      return amqpIdText(value) ?? '';
    default:
      return Buffer.isBuffer(value.value) ? value.value.toString('base64') : String(value.value);
  }
}

const isCompound = (value: AmqpValue): boolean =>
  typeof value === 'object' && value !== null && ['described', 'list', 'array', 'map'].includes(value.type);

/** Returns few digits that give the same `float` again: 1.1, and not 1.100000023841858. */
function floatText(value: number): string {
  for (let digits = 6; digits < 9; digits += 1) {
    const short = Number(value.toPrecision(digits));
    if (Math.fround(short) === value) return String(short);
  }
  return String(Number(value.toPrecision(9)));
}
