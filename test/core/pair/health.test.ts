/** Which lacks of the standby stop a switchover or a stop. Source: PROTOCOL.md §4. */
import { expect, test } from 'vitest';
import { lackedOnlyByStandby, worseForClients } from '../../../src/core/pair/index.ts';

const unmet = (needs: string) => needs.split(' ').map((need) => ({ need, why: '', remedy: '' }));

test.each([
  // The standby lacks, the active server lacks, what stops a switchover, and what stops a stop.
  ['networks', '', 'networks', 'networks'],
  ['certificates', 'certificates', undefined, undefined],
  ['certificates', 'cable', undefined, 'certificates'],
  ['certificates', 'networks', 'certificates', 'certificates'],
  ['networks addresses', 'networks', 'addresses', 'addresses'],
  ['ldap', 'listeners', 'ldap', 'ldap'],
  ['listeners', 'listeners', 'listeners', 'listeners'],
  ['listeners', 'room', undefined, 'listeners'],
  ['descriptors', 'ldap', undefined, undefined],
])('the standby lacks %s, and the active server "%s"', (standby, active, switchover, stop) => {
  expect(worseForClients(unmet(standby), unmet(active))?.need).toBe(switchover);
  expect(lackedOnlyByStandby(unmet(standby), unmet(active))?.need).toBe(stop);
});
