/** How the journal uses its disk. Profile section `journal`. Source: PROTOCOL.md §5. */
import { size, type Options } from '../../base/index.ts';

const MiB = 1024 * 1024;
/** The default of `retain` while the pair has an archive. */
export const RETAIN_FOR_ARCHIVE = 4096 * MiB;

export const journalOptions = {
  segmentSize: size(
    64 * MiB,
    'Size of one journal file. While one is filling up, the next one is prepared in the background. The journal is truncated by whole files; up to two of them are kept and reused.',
    { min: MiB, max: 1024 * MiB },
  ),
  retain: size(
    256 * MiB,
    'Size of the journal that is kept even though the state already contains it. A server that was away then gets only what it missed, without a full synchronisation, and an archive has no gap. With an archive, the default is 4 GiB. When the disk is nearly full, less is kept.',
    { min: 0, max: 1024 * 1024 * MiB },
  ),
} as const;

export type JournalOptions = Options<typeof journalOptions>;
