/**
 * Stores the trusted addresses, from which operators have logged in, so that they are still known after a restart. The
 * file is beside the stores.
 */
import { join } from 'node:path';
import * as z from 'zod';
import { openKeptFile } from './kept-file.ts';
import type { TrustedAddresses } from './login-rate-limiter.ts';

const schema = z.record(z.string(), z.array(z.string()));

export type TrustedAddressStore = Readonly<{
  trustedAddresses: TrustedAddresses;
  save: (trustedAddresses: TrustedAddresses) => void;
}>;

export function openTrustedAddresses(directory: string): TrustedAddressStore {
  const { initial, save } = openKeptFile<TrustedAddresses>(join(directory, 'operators.json'), schema);
  return { trustedAddresses: initial ?? {}, save: (trustedAddresses) => void save(trustedAddresses) };
}
