/** Defines the error for settings that were not saved, with a code of docs/reference/errors.md. */
import type { ApiRefusal } from '../../admin/index.ts';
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

/** After these, a part of the change may be in effect. */
const FAILURES: readonly string[] = ['LS_APPLY_UNCONFIRMED', 'LS_APPLY_SECRET_STOPPED'];

/** Returns the code and message of an error that has a code. Rethrows all others. */
export function refusalFromError(error: unknown): ApiRefusal {
  const code: unknown = Reflect.get(Object(error), 'code');
  if (!(error instanceof Error) || typeof code !== 'string' || !code.startsWith('LS_')) throw error;
  return { kind: FAILURES.includes(code) ? 'failed' : 'refused', code, why: error.message };
}
