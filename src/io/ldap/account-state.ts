/**
 * Reads from an entry whether its account may log in. Source: [MS-ADTS] §2.2.16 and §3.1.1.4.5.17;
 * draft-behera-ldap-password-policy §5.3; RFC 2307 (shadowAccount).
 */
import type { LdapEntry } from './ldap-entry.ts';

const DAY_MS = 86_400_000;
/** Windows counts units of 100 ns since 1601. */
const WINDOWS_EPOCH_MS = Date.UTC(1601, 0);

/** Reads a GeneralizedTime in UTC. */
const timeOf = (value: string): number =>
  Date.parse(value.replace(/^(\d{4})(\d\d)(\d\d)(\d\d)(\d\d)(\d\d)/, '$1-$2-$3T$4:$5:$6'));
const hasBit = (bit: number) => (value: string) => (Number(value) & bit) !== 0;

const CHECKS: readonly (readonly [
  attribute: string,
  text: string,
  applies: (value: string, now: number) => boolean,
])[] = [
  ['userAccountControl', 'is disabled', hasBit(0x2)],
  ['msDS-User-Account-Control-Computed', 'is locked', hasBit(0x10)],
  ['msDS-User-Account-Control-Computed', 'has an expired password', hasBit(0x80_0000)],
  [
    'accountExpires',
    'has expired',
    (value, now) => Number(value) > 0 && WINDOWS_EPOCH_MS + Number(value) / 10_000 <= now,
  ],
  ['nsAccountLock', 'is disabled', (value) => value.toLowerCase() === 'true'],
  ['pwdAccountLockedTime', 'is locked', () => true],
  ['pwdEndTime', 'has expired', (value, now) => timeOf(value) <= now],
  ['shadowExpire', 'has expired', (value, now) => Number(value) >= 0 && Number(value) * DAY_MS <= now],
];

export const STATE_ATTRIBUTES = [...new Set(CHECKS.map(([attribute]) => attribute))];

/** Returns null if the account may log in. `now`: the wall clock. */
export function whyDisabled(entry: LdapEntry, now: number): string | null {
  for (const [attribute, text, applies] of CHECKS)
    if (entry.all(attribute).some((value) => applies(value, now)))
      return `${entry.dn} ${text} (${attribute}). Ask the directory's administrator`;
  return null;
}
