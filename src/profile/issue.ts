/** Builds the report of one issue in a profile, without secrets. */
import type { ProfileIssue, ProfileErrorCode } from './errors.ts';
import { isRecord } from './parse-yaml.ts';
import { redactKey, redactCredentials } from './redact.ts';

export const profileIssue = (
  where: string,
  code: ProfileErrorCode,
  text: string,
  key?: string,
): ProfileIssue => ({
  where,
  code,
  text,
  key: key === undefined ? key : redactKey(key),
});

export function foundText(value: unknown): string {
  if (value === null || value === undefined) return 'nothing';
  if (Array.isArray(value)) return 'a list';
  if (isRecord(value)) {
    const count = Object.keys(value).length;
    return `a section with ${count} ${count === 1 ? 'key' : 'keys'}`;
  }
  const text = JSON.stringify(typeof value === 'string' ? redactCredentials(value) : value);
  return text.length > 80 ? `${text.slice(0, 77)}...` : text;
}
