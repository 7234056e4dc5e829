/** Defines the error for settings that were not saved, with a code of docs/reference/errors.md. */
import { CodedError } from '../../base/index.ts';
import { isFatalIssue, type ProfileIssue } from '../../profile/index.ts';

export class SaveError extends CodedError<string> {
  override name = 'SaveError';
}

/** Returns null if a server would start despite these errors. */
export function saveErrorFor(issues: readonly ProfileIssue[]): SaveError | null {
  const [first, ...more] = issues.filter(isFatalIssue);
  if (first === undefined) return null;
  const code = more.length === 0 ? first.code : 'LS_PROFILE_REFUSED';
  // Both servers report a value that both would get.
  return new SaveError(code, [...new Set([first, ...more].map(({ text }) => text))].join('; '));
}
