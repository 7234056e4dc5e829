/** What the first release has left in a store's `version.json` and `identity.json`. Opening the store writes both anew. */

/** A store without `version.json`. */
export const UNVERSIONED_STORE = { program: '0.1.0', uses: { journal: 1, store: 1 } } as const;

/** 0.1.0 does not read `version.json`. With this in front of the identity's checksum, it leaves a newer store as it is. */
const GUARD = 'needs a later release than 0.1.0, ';

export const withGuard = (checksum: string, uses: Readonly<{ journal: number; store: number }>): string =>
  uses.journal === 1 && uses.store === 1 ? checksum : GUARD + checksum;

export const withoutGuard = (checksum: string): string => checksum.replace(GUARD, '');
