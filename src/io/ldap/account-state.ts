/**
 * Reads from an entry whether its account may log in. Source: [MS-ADTS] §2.2.16 and §3.1.1.4.5.17;
 * draft-behera-ldap-password-policy §5.3; RFC 2307 (shadowAccount).
 */
import type { DirectoryEntry } from '../../ports/index.ts';
import type { LdapEntry } from './ldap-entry.ts';

const DAY_MS = 86_400_000;
/** Windows counts units of 100 ns since 1601. */
const windowsTimeOf = (value: string): number => Date.UTC(1601, 0) + Number(value) / 10_000;

/** Reads a GeneralizedTime in UTC. */
const timeOf = (value: string): number =>
  Date.parse(value.replace(/^(\d{4})(\d\d)(\d\d)(\d\d)(\d\d)(\d\d)/, '$1-$2-$3T$4:$5:$6'));
const hasBit = (bit: number) => (value: string) => (Number(value) & bit) !== 0;

type Check = readonly [attribute: string, text: string, applies: (value: string, now: number) => boolean];

const DISABLED: readonly Check[] = [
  ['userAccountControl', 'is disabled', hasBit(0x2)],
  ['accountExpires', 'has expired', (value, now) => Number(value) > 0 && windowsTimeOf(value) <= now],
  ['nsAccountLock', 'is disabled', (value) => value.toLowerCase() === 'true'],
  ['pwdAccountLockedTime', 'is locked permanently', (value) => value.startsWith('00000101')],
  ['pwdEndTime', 'has expired', (value, now) => timeOf(value) <= now],
  ['shadowExpire', 'has expired', (value, now) => Number(value) >= 0 && Number(value) * DAY_MS <= now],
];

/** No administrator has decided these, and anyone can cause a lock with wrong passwords. */
const LOCKED: readonly Check[] = [
  ['msDS-User-Account-Control-Computed', 'is locked', hasBit(0x10)],
  ['msDS-User-Account-Control-Computed', 'has an expired password', hasBit(0x80_0000)],
  ['pwdAccountLockedTime', 'is locked', () => true],
  ['pwdReset', 'has a password that must be changed', (value) => value.toLowerCase() === 'true'],
];

const PASSWORD_TIMES = ['pwdLastSet', 'pwdChangedTime'];
const ENTRY_TIMES = ['entryCSN', 'modifyTimestamp'];
const FAILED_BINDS = ['badPwdCount', 'pwdFailureTime'];
/** The default of Windows (OldPasswordAllowedPeriod) and of Samba. */
const OLD_PASSWORD_MS = 3_600_000;

export const STATE_ATTRIBUTES = [
  ...new Set([...DISABLED, ...LOCKED].map(([attribute]) => attribute)),
  ...[PASSWORD_TIMES, ENTRY_TIMES, FAILED_BINDS].flat(),
];

export const passwordTimeOf = (entry: LdapEntry): string | undefined =>
  entry.first(...PASSWORD_TIMES) ?? undefined;

/** `passwordTime`: from before the bind, so that a reset just after it is noticed. */
export function passwordStateOf(
  entry: LdapEntry,
  passwordTime: string | undefined,
): Pick<DirectoryEntry, 'passwordVersion' | 'isVersionOfEntry' | 'oldPasswordUntil' | 'hasFailedBinds'> {
  const setAt = entry.first('pwdLastSet');
  return {
    passwordVersion: passwordTime ?? entry.first(...ENTRY_TIMES) ?? '',
    isVersionOfEntry: passwordTime === undefined,
    oldPasswordUntil: setAt === null ? undefined : windowsTimeOf(setAt) + OLD_PASSWORD_MS,
    hasFailedBinds: (entry.first(...FAILED_BINDS) ?? '0') !== '0',
  };
}

export const whyDisabled = (entry: LdapEntry, now: number): string | null =>
  firstReason(DISABLED, entry, now);
export const whyLocked = (entry: LdapEntry, now: number): string | null => firstReason(LOCKED, entry, now);

/** Returns null if no check applies. `now`: the wall clock. */
function firstReason(checks: readonly Check[], entry: LdapEntry, now: number): string | null {
  for (const [attribute, text, applies] of checks)
    if (entry.all(attribute).some((value) => applies(value, now)))
      return `${entry.dn} ${text} (${attribute}). Ask the directory's administrator`;
  return null;
}
