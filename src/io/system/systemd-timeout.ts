/**
 * Asks systemd for more time than `TimeoutStopSec`, after which it would kill this process.
 * Source: sd_notify(3), systemd-notify(1).
 */
import { execFile } from 'node:child_process';

/** `ms` counts from now on. Does nothing if systemd has not started this process. */
export function extendSystemdTimeout(ms: number): void {
  if (process.env['NOTIFY_SOCKET'] === undefined) return;
  // A system without this program has no systemd either.
  execFile('systemd-notify', [`EXTEND_TIMEOUT_USEC=${Math.ceil(ms) * 1_000}`], () => undefined);
}
