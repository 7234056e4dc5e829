/** Writes a server's log to standard output and to a rotating file, as text or as JSON. */
export { openConsole, type Console, type ConsoleOptions } from './console.ts';
export { neverWaitFor } from './patient-output.ts';
export { rotatingFile } from './rotating-file.ts';
