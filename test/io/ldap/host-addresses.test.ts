/** The addresses of a directory server, with a slow resolver. */
import { expect, test, vi } from 'vitest';
import { HostAddresses } from '../../../src/io/ldap/host-addresses.ts';
import { SimClock } from '../../../src/verify/simulator/time/sim-clock.ts';

const lookup = vi.hoisted(() => vi.fn());
vi.mock('../../../src/io/side-process/index.ts', () => ({ lookup }));

test('only the first connection waits for the name servers, and later ones follow a new address', async () => {
  const clock = new SimClock();
  const addresses = new HostAddresses('ldaps://dc2.example', clock);
  const slowly = (address: string) => () =>
    new Promise((resolve) => clock.after(5_000, () => resolve([{ address }])));
  lookup
    .mockImplementationOnce(slowly('old'))
    .mockImplementationOnce(slowly('new'))
    .mockRejectedValue(new Error('EAI_AGAIN'));
  const first = addresses.get();
  await clock.run(6_000);
  expect([await first, await addresses.get()].flat()).toEqual([{ address: 'old' }, { address: 'old' }]);
  await clock.run(6_000);
  expect(await addresses.get()).toEqual([{ address: 'new' }]);
});
