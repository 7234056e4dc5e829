/**
 * Defines the errors of the log and its file. An error of the file is written to stderr, because the log itself
 * has failed.
 */

export const logErrors = {
  LS_LOG_FILE: (file: string, why: string) =>
    `log lines can't be written to ${file} (${why}). The log continues without the file. Check log.file, its permissions and the free disk space`,
  LS_CONSOLE_HELD: (count: number) =>
    `${count} lines are missing here, because the output was not read: the terminal was paused, or the program reading the pipe was not responding. If log.file is set, that file has them`,
} as const;
