/** Time as this process sees it. `now` is the monotonic clock, so a change of the date does not affect it. */
import { performance } from 'node:perf_hooks';
import type { Cancel, Clock } from '../../base/index.ts';
import { platform } from '../platform/index.ts';

/** setTimeout takes 31 bits, and fires immediately for longer times. */
const TIMER_MS_MAX = 0x7fff_ffff;

export class SystemClock implements Clock {
  now(): number {
    return performance.now();
  }

  idleMs(): number {
    return performance.nodeTiming.idleTime;
  }

  blockedMs(): number | null {
    const runnableMs = platform.runnableMs();
    return runnableMs === null ? null : this.now() - this.idleMs() - runnableMs;
  }

  wall(): number {
    return Date.now();
  }

  /** A pending timer keeps the process running. */
  after(ms: number, act: () => void): Cancel {
    const due = performance.now() + ms;
    let timer: NodeJS.Timeout;
    // setTimeout counts whole milliseconds and may fire a fraction early. The port promises that this does not happen.
    const arm = () => {
      // Time passes before this line too, and Node warns of a negative timeout.
      const left = Math.max(due - performance.now(), 0);
      timer = setTimeout(() => (performance.now() < due ? arm() : act()), Math.min(left, TIMER_MS_MAX));
    };
    arm();
    return () => clearTimeout(timer);
  }

  soon(act: () => void): void {
    setImmediate(act);
  }
}
