/** How a server checks its store. Part of the profile section `store`. Source: PROTOCOL.md §2 Repair. */
import { milliseconds, size, type Options } from '../../base/index.ts';

const [MIB, DAY_MS] = [1024 * 1024, 86_400_000];

export const storeCheckOptions = {
  checkInterval: {
    ...milliseconds(
      DAY_MS,
      'Time between two checks of the whole store for damage. 0: only on command, and when a read meets damage.',
      { min: 0, max: 365 * DAY_MS },
    ),
    needsUnit: true,
  },
  checkRate: size(
    16 * MIB,
    'Maximum amount that a check reads from the disk in one second. During traffic, it reads a quarter of that.',
    {
      min: MIB,
      max: 4096 * MIB,
    },
  ),
} as const;

export type StoreCheckOptions = Options<typeof storeCheckOptions>;
