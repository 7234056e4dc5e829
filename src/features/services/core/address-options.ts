/** Options for floating addresses (virtual IPs), which follow the active server. Profile section `addresses`. */
import { named, text, type ValuesOf } from '../../../base/index.ts';
import type { ServiceIssue } from './service-options.ts';

const addressOption = {
  address: text(
    '',
    'Address with the prefix length of its network, for example 10.0.0.10/24 or 2001:db8::10/64. Use the same address on both servers.',
  ),
  interface: text('', 'Network interface of this machine that gets the address, for example eth0.'),
} as const;

export const addressesOption = named(
  addressOption,
  'Addresses that only the active server has, so that clients need to know only one. docs/clients/listeners.md has an example.',
  { countMax: 16 },
);

export type Addresses = ValuesOf<typeof addressesOption>;

const BYTE = '(?:25[0-5]|2[0-4]\\d|1?\\d?\\d)';
const NETWORK = new RegExp(`^(?:${BYTE}\\.){3}${BYTE}/(?:3[0-2]|[12]?\\d)$`);
const NETWORK_6 = /^([\da-f:]+:[\da-f:.]*)\/(?:12[0-8]|1[01]\d|[1-9]?\d)$/i;

function isNetwork(text: string): boolean {
  const [, six] = NETWORK_6.exec(text) ?? [];
  return six === undefined ? NETWORK.test(text) : URL.canParse(`http://[${six}]`);
}

export const checkAddresses = (addresses: Addresses): ServiceIssue[] =>
  Object.entries(addresses).flatMap(([name, { address, interface: device }]) => [
    ...(isNetwork(address)
      ? []
      : [
          {
            path: ['addresses', name, 'address'],
            found: address,
            wanted: 'an IPv4 address such as 10.0.0.10/24, or an IPv6 address such as 2001:db8::10/64',
          },
        ]),
    ...(/^[\w.@-]{1,15}$/.test(device) && !device.startsWith('-')
      ? []
      : [{ path: ['addresses', name, 'interface'], found: device, wanted: 'an interface such as eth0' }]),
  ]);
