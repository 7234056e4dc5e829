/**
 * For a server's helper processes. Ctrl-C in a terminal, and Ctrl-Break on Windows, signal every process there, but
 * the server decides when its helpers end.
 */
export function ignoreStopSignals(): void {
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGBREAK'] as const)
    process.on(signal, () => undefined);
}
