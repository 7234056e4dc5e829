/** Defines the errors for paths and host names outside the store. */

export const sideProcessErrors = {
  LS_PLACE_SILENT: (what: string) =>
    `${what} is not responding. Tasks that need it are waiting; everything else continues. Check the file server or the name service behind it`,
} as const;
