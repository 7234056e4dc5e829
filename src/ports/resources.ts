/** The resources that the machine has left for this server, as far as it reports them. */

/** Files and connections of this process. */
export type OpenFiles = Readonly<{ open: number; max: number }>;

/** The space on the disk of a store, in bytes. */
export type DiskSpace = Readonly<{
  /** The directory of the store. */
  place: string;
  /** Free on the disk, for anything that is stored. */
  free: number;
  /** Free within the files of the state, which never shrink. Only the state can use it. */
  reusable: number;
  /** Size of the disk. */
  total: number;
}>;
