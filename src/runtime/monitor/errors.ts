/** Defines the errors of monitors. */

export const monitorErrors = {
  LS_CHECK_BUG: (name: string, why: string) =>
    `a bug keeps this server from checking its ${name} (${why}). It continues, and retries. Report this line`,
} as const;
