/** Formats values of a profile for people, in a form that the profile also accepts. */
import { profileSizeText, type AnyOption } from '../base/index.ts';
import { isRecord } from './parse-yaml.ts';

const TIMES = { d: 86_400_000, h: 3_600_000, min: 60_000, s: 1_000 } as const;

/** Returns for example `64 MiB` or `2.5 s`. Lists show their words, and named things only their names. */
export function optionValueText(option: AnyOption, value: unknown): string {
  if (value === null || value === undefined) return '';
  if (Array.isArray(value)) return value.join(', ');
  if (isRecord(value)) return Object.keys(value).join(', ');
  if (option.kind === 'number' && typeof value === 'number') {
    if (option.unit === 'bytes') return profileSizeText(value);
    if (option.unit === 'ms') return timeText(value);
    if (option.unit === 's') return timeText(value * 1_000);
  }
  return typeof value === 'string' ? value : JSON.stringify(value);
}

export function timeText(ms: number): string {
  if (ms === 0) return '0';
  for (const unit of ['d', 'h', 'min', 's'] as const)
    if (ms % TIMES[unit] === 0) return `${ms / TIMES[unit]} ${unit}`;
  // More digits could also be read as thousands.
  return ms > TIMES.s && ms % 100 === 0 ? `${ms / TIMES.s} s` : `${ms} ms`;
}
