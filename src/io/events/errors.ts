/** Defines the errors of the event file. */

export const eventFileErrors = {
  LS_EVENTS_FILE: (file: string, why: string) =>
    `events can't be written to ${file} (${why}), so the event log is incomplete. The server keeps running. Check the disk of store.path`,
} as const;
