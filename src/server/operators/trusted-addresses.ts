/**
 * Stores the trusted addresses, from which operators have logged in, so that they are still known after a restart. The
 * file is beside the stores.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod';
import { writeDurably } from '../../io/side-process/index.ts';
import type { TrustedAddresses } from './login-rate-limiter.ts';

const schema = z.record(z.string(), z.array(z.string()));

export type TrustedAddressStore = Readonly<{
  trustedAddresses: TrustedAddresses;
  save: (trustedAddresses: TrustedAddresses) => void;
}>;

/** Treats a missing or damaged file as empty. Ignores write errors, because the disk has its own alerts. */
export function openTrustedAddresses(directory: string): TrustedAddressStore {
  const file = join(directory, 'operators.json');
  let last: Promise<unknown> = Promise.resolve();
  return {
    trustedAddresses: read(file),
    save: (trustedAddresses) => {
      last = last.then(() => writeDurably(file, JSON.stringify(trustedAddresses))).catch(() => undefined);
    },
  };
}

function read(file: string): TrustedAddresses {
  try {
    return schema.safeParse(JSON.parse(readFileSync(file, 'utf8'))).data ?? {};
  } catch {
    return {};
  }
}
