/** Writes a server's log to standard output and to a rotating file, as text or as JSON. */
export { openConsoleLog, openServerLog, type ServerLog, type ServerLogOptions } from './server-log.ts';
export { setNonBlocking } from './non-blocking-output.ts';
export { rotatingFile } from './rotating-file.ts';
