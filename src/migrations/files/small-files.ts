/** What earlier releases have left in a store's `version.json` and `identity.json`. Opening the store writes both anew. */

/** A store without `version.json`. */
export const UNVERSIONED_STORE = { program: '0.1.0', uses: { journal: 1, store: 1 } } as const;

/** Releases up to 0.8.0 put this in front of the identity's checksum, to keep 0.1.0 out of the store. */
const GUARD = 'needs a later release than 0.1.0, ';

export const withoutGuard = (checksum: string): string => checksum.replace(GUARD, '');
