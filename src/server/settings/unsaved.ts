/** Defines the error for settings that were not saved, with a code of docs/ERRORS.md. */
import { CodedFault } from '../../base/index.ts';
import { isRefused, type ProfileFault } from '../../profile/index.ts';

export class Unsaved extends CodedFault<string> {
  override name = 'Unsaved';
}

/** Returns null if a server would start despite these errors. */
export function wrongIn(faults: readonly ProfileFault[]): Unsaved | null {
  const [first, ...more] = faults.filter(isRefused);
  if (first === undefined) return null;
  const code = more.length === 0 ? first.code : 'LS_PROFILE_REFUSED';
  // Both servers report a value that both would get.
  return new Unsaved(code, [...new Set([first, ...more].map(({ text }) => text))].join('; '));
}
