/**
 * The secret that a member shares with `lockstep` on the same machine. It is a file in the member's store,
 * and any user who can read it may give commands.
 */
import { randomBytes } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Profile } from './sections.ts';

const fileOf = ({ store }: Profile): string => join(store.path, 'member.key');

/** Throws if the member has never run or belongs to another user. */
export const memberKey = (profile: Profile): string => readFileSync(fileOf(profile), 'utf8');

/** Returns the key for the member itself, and creates it if necessary. The store must exist. */
export function ownMemberKey(profile: Profile): string {
  try {
    return memberKey(profile);
  } catch {
    const key = randomBytes(24).toString('base64url');
    writeFileSync(fileOf(profile), key, { mode: 0o600 });
    return key;
  }
}
