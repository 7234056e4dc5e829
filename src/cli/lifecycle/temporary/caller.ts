/** Notices that the program which started this process has ended. No signal says so if that program is killed. */
import { platform } from '../../../io/platform/index.ts';

const POLL_MS = 250;

/** Programs that only start a command for their own caller, and would outlive that caller. */
const WRAPPER = /^(?:npm exec|(?:\S*\/)?(?:ba|da)?sh -c) /;

const hasEnded = (pid: number): boolean => platform.commandOf(pid) === '';

/** Calls `onEnd` once. Does not keep this process running. */
export function watchCaller(onEnd: () => void): void {
  const parent = process.ppid;
  // The processes of another user may be hidden.
  const watched = withCallers(parent).filter((pid) => !hasEnded(pid));
  const timer = setInterval(() => {
    if (process.ppid === parent && !watched.some(hasEnded)) return;
    clearInterval(timer);
    onEnd();
  }, POLL_MS).unref();
}

/** Returns the process and its ancestors, up to the first that is no wrapper. */
function withCallers(pid: number): number[] {
  const parent = WRAPPER.test(platform.commandOf(pid) ?? '') ? platform.parentOf(pid) : null;
  return parent === null ? [pid] : [pid, ...withCallers(parent)];
}
