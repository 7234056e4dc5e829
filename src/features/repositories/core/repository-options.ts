/** The options for directories that are kept in sync on both servers. */
import { choice, list, milliseconds, named, path, size, text, type ValuesOf } from '../../../base/index.ts';

const MINUTE_MS = 60_000;
const DAY_MS = 24 * 60 * MINUTE_MS;
const GIB = 1024 ** 3;

const SYNC_KINDS = ['full', 'partial', 'none'] as const;
export type SyncKind = (typeof SYNC_KINDS)[number];

const repositoryOption = {
  path: path(
    '',
    'Directory on this server. It is created if it is missing. Its path may be different on the other server.',
  ),
  sync: choice(
    'full',
    SYNC_KINDS,
    'Kind of synchronisation. full: the directory on the standby becomes identical to that on the active server. partial: only entries that the standby never had are copied, each as a whole; nothing is changed or removed. none: nothing is copied.',
  ),
  ignore: list(
    'a pattern',
    'Files and directories that are not synchronised, for example "*.log" or "cache". Temporary files of editors and copy programs are always left out.',
    { countMax: 100 },
  ),
  swap: list(
    'a name from `swaps`',
    "Addresses to swap in text files when they are copied. Where a file on one server has that server's address, the copy has the address of the other server.",
    { countMax: 32 },
  ),
  swapIn: list(
    'a pattern',
    'Text files in which addresses are swapped. Empty: *.yaml, *.yml, *.xml, *.json, *.conf, *.cfg, *.ini, *.properties, *.sh and *.env.',
    { countMax: 100 },
  ),
} as const;

export const swapsOption = named(
  {
    primary: text('', 'Address of the primary: an IP address or a host name.'),
    secondary: text('', 'Address of the secondary.'),
  },
  'Addresses of the two servers, for files that are identical except for these addresses. A repository lists the ones it needs in `swap`.',
  { relation: 'same', countMax: 32 },
);

export const repositoriesOption = named(
  repositoryOption,
  'Directories that are kept in sync on both servers, for example scripts and configuration. docs/features/repositories.md shows how.',
  { countMax: 32 },
);

export const synchronisationOptions = {
  settleTime: milliseconds(
    1_000,
    'Time for which a file must stay unchanged before it is copied to the other server.',
    {
      min: 100,
      max: MINUTE_MS,
    },
  ),
  scanInterval: milliseconds(
    10 * MINUTE_MS,
    'Interval between full scans of each directory. They find changes that the operating system did not report.',
    { min: 1_000, max: DAY_MS },
  ),
  asideTime: milliseconds(
    7 * DAY_MS,
    'Time for which replaced and removed files are kept. `lockstep repository aside` lists them.',
    { min: 0, max: 365 * DAY_MS },
  ),
  asideSizeMax: size(
    GIB,
    'Maximum size of these files per directory. Files that someone changed on the standby are always kept for asideTime.',
    { min: 0, max: 1024 * GIB },
  ),
} as const;

export type RepositorySettings = ValuesOf<typeof repositoryOption>;
export type RepositoriesSettings = ValuesOf<typeof repositoriesOption>;
export type SwapsSettings = ValuesOf<typeof swapsOption>;
export type SynchronisationOptions = ValuesOf<typeof synchronisationOptions>;
