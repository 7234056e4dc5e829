/** Handles signals: the first one stops a process cleanly, a later one immediately, and SIGHUP reloads files. */
import { isatty } from 'node:tty';
import { platform } from '../../io/platform/index.ts';

/** `npm` forwards Ctrl-C, so it arrives twice in quick succession. */
const DEBOUNCE_MS = 1_000;

export const STOP_SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

/** Returns a function that removes the handlers. */
export function onSignals(
  signals: readonly NodeJS.Signals[],
  onFirst: (signal: NodeJS.Signals) => void,
  onRepeat: () => void,
): () => void {
  let at: number | null = null;
  const onSignal = (signal: NodeJS.Signals): void => {
    const now = performance.now();
    if (at === null) {
      at = now;
      onFirst(signal);
    } else if (now - at > DEBOUNCE_MS) {
      onRepeat();
    }
  };
  for (const signal of signals) process.on(signal, onSignal);
  platform.forwardStopRequests();
  return () => {
    for (const signal of signals) process.off(signal, onSignal);
  };
}

/**
 * Calls `reload` on SIGHUP, as is usual for daemons. In a terminal, SIGHUP means that the terminal was closed, so
 * it stops the process instead.
 */
export function onReloadSignal(reload: (signal: string) => void): void {
  if (!isInTerminal()) process.on('SIGHUP', reload);
}

/** Returns the signals that stop a server. */
export const stopSignals = (): readonly NodeJS.Signals[] =>
  isInTerminal() ? STOP_SIGNALS : ['SIGINT', 'SIGTERM'];

const isInTerminal = (): boolean => isatty(0) || isatty(1);
