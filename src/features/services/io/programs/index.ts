/**
 * Programs that run beside the server, each isolated so that none of its processes survives. The warden, a process
 * of its own, manages them.
 */
export { WardenPrograms, wardenProgram } from './warden-programs.ts';
export { whyNoUser, whyNotRunnable } from './runnable.ts';
