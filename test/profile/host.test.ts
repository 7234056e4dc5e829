/** Hosts as people type them. */
import { expect, test } from 'vitest';
import { addressBytes } from '../../src/io/certificates/index.ts';
import { parseHost } from '../../src/profile/host.ts';

test.each([
  [' 10.0.0.1/ ', '10.0.0.1'],
  ['SRV-A.Example.ORG.', 'srv-a.example.org'],
  ['[FD00:0:0::1]', 'fd00::1'],
  ['srv_a', 'srv_a'],
])('"%s" is %s', (typed, host) => expect(parseHost(typed)).toBe(host));

test.each([
  ['', /empty/],
  ['0.0.0.0', /all addresses/],
  ['10.0.0.256', /neither a host name nor an address/],
  ['10.0.0.1:1883', /more than a host/],
  ['mqtt://srv-a', /more than a host/],
  ['srv-a srv-b', /more than a host/],
  ['fe80::1%eth0', /the local link/],
  ['-a', /neither/],
])('"%s" gets a sentence', (typed, sentence) => expect(() => parseHost(typed)).toThrow(sentence));

test('an address in bytes', () => {
  expect(addressBytes('10.0.0.1').toString('hex')).toBe('0a000001');
  expect(addressBytes('fd00::1:2').toString('hex')).toBe('fd000000000000000000000000010002');
  expect(addressBytes('::').toString('hex')).toBe('0'.repeat(32));
});
