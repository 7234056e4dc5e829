/** The addresses of the web consoles, in links and in the content security policy. */
import { hostname } from 'node:os';
import { expect, test, vi } from 'vitest';
import { newAuthority, serverCertificate } from '../../../src/io/certificates/index.ts';
import { parseWebAddress, type Profile } from '../../../src/profile/index.ts';
import { ownPageOf, policySourceOf } from '../../../src/server/web-addresses.ts';

const NAMES: Readonly<Record<string, string>> = { 'a.example.org': '10.0.0.1', 'b.example.org': '10.0.0.2' };
vi.mock('../../../src/io/side-process/index.ts', async (original) => ({
  ...(await original()),
  lookup: async (name: string) => (NAMES[name] === undefined ? [] : [{ address: NAMES[name], family: 4 }]),
}));
vi.mock('node:os', async (original) => ({
  ...(await original()),
  networkInterfaces: () => ({ eth0: [{ address: '10.0.0.1' }, { address: 'fd00::1' }] }),
}));

const authority = newAuthority('test');

test.each([
  ['the addresses from init', '0.0.0.0', ['10.0.0.2', '10.0.0.10', '10.0.0.1'], '10.0.0.1'],
  ['IPv6 addresses', '::', ['fd00::2', 'fd00::1'], '[fd00::1]'],
  ['the names of both servers', '0.0.0.0', ['b.example.org', 'a.example.org'], 'a.example.org'],
  ['a name for web.host', '10.0.0.1', ['b.example.org', 'a.example.org'], 'a.example.org'],
  ['web.host itself', '10.0.0.1', ['a.example.org', '10.0.0.1'], '10.0.0.1'],
  ['a name that the server does not know', '0.0.0.0', ['localhost', 'c.example.org'], 'c.example.org'],
  ["the machine's name", '0.0.0.0', ['10.0.0.1', hostname()], hostname()],
  ['only the other server', '10.0.0.1', ['b.example.org'], '10.0.0.1'],
])('the link follows a certificate with %s', async (_, host, names, wanted) => {
  const profile = {
    web: { host, port: 8380, address: '' },
    peer: { host: '10.0.0.2', clientHost: '' },
    addresses: { plant: { address: '10.0.0.10/24' } },
  } as unknown as Profile; // No other key is used.
  const { certificate } = serverCertificate(authority, 'test', names);
  expect(await ownPageOf(profile, certificate)).toBe(`https://${wanted}:8380`);
});

test.each([
  ['srv-a', 'https://srv-a:8380'],
  ['[fd00::1]:443/', 'https://[fd00::1]:443'],
  ['https://Example.org/', 'https://example.org'],
  ['example.org/broker/', 'https://example.org/broker'],
  ['http://localhost:8080/a/b', 'http://localhost:8080/a/b'],
])('web.address %s', (typed, wanted) => {
  expect(parseWebAddress(typed, 8380)).toBe(wanted);
});

test.each(['http://example.org', 'https://ann:secret@example.org', 'https://example.org/?a', 'ftp://a/b'])(
  'web.address %s is refused',
  (typed) => expect(() => parseWebAddress(typed, 8380)).toThrow(),
);

test('the policy names the other server as closely as its syntax allows', () => {
  const addresses = ['https://srv-b:8380/broker', 'https://[fd00::2]:8380', 'https://srv_b:443', ''];
  expect(addresses.map(policySourceOf)).toEqual(['https://srv-b:8380', 'https://*:8380', 'https://*', '']);
});
