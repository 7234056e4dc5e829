import { expect, test } from 'vitest';
import { floatingAddressFindings, whyNoResets } from '../../../src/server/doctor/floating-address-checks.ts';

const address = { name: 'clients', address: '10.0.0.9', interface: 'eth0', is: 'gone', why: '' };
const system = (whyNot: string | null = null, isStrict = false) => ({
  whyNoTickleAcks: async () => whyNot,
  isConntrackStrict: async () => isStrict,
});

test('a server that can take the address and send resets reports no problem', async () => {
  expect(await whyNoResets([address], system())).toBe(null);
  expect(await floatingAddressFindings([address], system())).toMatchObject([{ gravity: 'fine' }]);
});

test.each([
  ['a missing capability', address, system('it lacks CAP_NET_RAW'), /CAP_NET_RAW/],
  ['a strict firewall', address, system(null, true), /nf_conntrack_tcp_loose=1/],
  ['an address that fails', { ...address, is: 'failed', why: 'no eth0' }, system(), /10\.0\.0\.9.*no eth0/i],
])('%s is named by doctor and by the predicted wait', async (_, state, of, cause) => {
  expect(await whyNoResets([state], of)).toMatch(cause);
  const problems = (await floatingAddressFindings([state], of)).filter(({ gravity }) => gravity !== 'fine');
  expect(JSON.stringify(problems)).toMatch(cause);
});

test('doctor names another machine that answers at the address', async () => {
  const state = { ...address, is: 'here', why: 'another machine has it too' };
  expect(JSON.stringify(await floatingAddressFindings([state], system()))).toMatch(
    /may not reach this server at 10\.0\.0\.9.*another machine has it too/i,
  );
});
