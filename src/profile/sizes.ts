/** Formats sizes for a profile. */

const UNITS = { KiB: 1024, MiB: 1024 ** 2, GiB: 1024 ** 3 } as const;
/** Returns for example `64 MiB` for whole units, otherwise the number of bytes. */
export function profileSizeText(bytes: number): string {
  for (const unit of ['GiB', 'MiB', 'KiB'] as const)
    if (bytes !== 0 && bytes % UNITS[unit] === 0) return `${bytes / UNITS[unit]} ${unit}`;
  return String(bytes);
}
