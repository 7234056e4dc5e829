/**
 * Measures this server's memory, and acts before it runs out, whatever holds it. It first collects garbage, then raises the
 * `MemoryAlarm`, and then disconnects the clients that hold most. Source: docs/reference/limits.md, "Memory".
 */
import {
  bytesText,
  ThrottledWarnings,
  type AlarmStep,
  type Cancel,
  type Clock,
  type Log,
  type MemorySample,
} from '../../base/index.ts';
import type { Connections } from '../../runtime/connections/index.ts';
import { PROGRAM } from '../memory-plan.ts';
import type { MemoryAlarmReport, MemoryLimit } from '../../reports/index.ts';

/** In parts of the limit, for the process and for the heap. V8 collects a full heap by itself. */
const FILL = { clear: 0.75, raise: 0.85, disconnect: 0.92 } as const;
/** Below this part, the heap and the buffers don't explain a full process. The allocator keeps that memory, or other processes have it. */
const LIVE_FILL = 0.6;
/** After such a finding, the process must grow by this part for another alarm. */
const GROWTH = 0.02;
/** While less than this is free, garbage is collected whenever the buffers have grown by a part of the limit. */
const GARBAGE = { freeBytes: 256 * 1024 * 1024, freePart: 0.35, growthPart: 1 / 16 } as const;
/** The part of the memory that one round of disconnects should free. */
const FREED_PART = 1 / 16;
/** `patience`: the time that pausing gets to help. `round`: between collections, and between disconnects, during an alarm. */
const MS = { poll: 100, round: 500, patience: 3_000, reported: 60_000 } as const;
/**
 * Collections take at most this part of the time. A larger heap is left to V8, because one collection would delay the heartbeats.
 * But V8 does not collect a heap that has stopped growing, so one that keeps an alarm on is collected every `largeMs`.
 */
const COLLECTION = { timePart: 1 / 2, heapBytesMax: 1024 * 1024 * 1024, largeMs: 60_000 } as const;

export type MemoryWatchDeps = Readonly<{
  limit: MemoryLimit;
  sample: () => MemorySample;
  collect: () => void;
  connections: Pick<Connections, 'memoryAlarm' | 'disconnectLargest' | 'isOpen'>;
  clock: Clock;
  log: Log;
}>;

export class MemoryWatch {
  step: AlarmStep = 'off';
  readonly #deps: MemoryWatchDeps;
  readonly #warnings: ThrottledWarnings;
  readonly #counts = { alarms: 0, disconnects: 0 };
  /** When each step was last in force. */
  readonly #lastAt = { pausing: -Infinity, disconnecting: -Infinity };
  #raisedAt = 0;
  /** The last collection, the earliest time of the next one, and the least that the buffers have had since. */
  #collected = { at: -Infinity, nextAt: -Infinity, bytes: 0 };
  /** The size of the process that no alarm could lower; 0 if there is none. */
  #keptBytes = 0;
  #cancel: Cancel;

  constructor(deps: MemoryWatchDeps) {
    this.#deps = deps;
    this.#warnings = new ThrottledWarnings(deps.clock, deps.log);
    // It is called in the middle of a read or write, so it closes no connection.
    deps.connections.memoryAlarm.onTraffic = () => void this.#measure();
    this.#cancel = deps.clock.after(MS.poll, this.#poll);
  }

  close(): void {
    this.#cancel();
    this.#deps.connections.memoryAlarm.clear();
  }

  report(): MemoryAlarmReport {
    const { processBytes, heapBytes } = this.#deps.sample();
    const isRecent = (at: number): boolean => this.#deps.clock.now() - at < MS.reported;
    const { pausing, disconnecting } = this.#lastAt;
    const recent = isRecent(disconnecting) ? 'disconnecting' : isRecent(pausing) ? 'pausing' : 'off';
    return { step: this.step, recent, usedBytes: processBytes, heapBytes, ...this.#counts };
  }

  readonly #poll = (): void => {
    const { clock, limit, connections } = this.#deps;
    this.#cancel = clock.after(MS.poll, this.#poll);
    const { processBytes, heapBytes, bufferBytes } = this.#measure();
    if (this.step === 'off') return;
    const now = (this.#lastAt.pausing = clock.now());
    const [fill, heapFill] = [processBytes / limit.bytes, heapBytes / limit.heapBytes];
    const isLive = PROGRAM.bytes + heapBytes + bufferBytes >= LIVE_FILL * limit.bytes;
    const hasWaited = now - this.#raisedAt >= MS.patience;
    const isCritical = Math.max(fill, heapFill) >= FILL.disconnect;
    const isStuck = hasWaited && (isLive || heapFill >= FILL.clear);
    if (!connections.isOpen || Math.max(fill, heapFill) < FILL.clear) return this.#clear();
    if (now - this.#lastAt.disconnecting < MS.round) return;
    if ((isCritical || isStuck) && this.#disconnect(hasWaited && heapFill >= FILL.raise)) return;
    this.step = 'pausing';
    // What no client holds can't be freed by waiting, and the budgets still limit what they may add.
    if (!hasWaited || heapFill >= FILL.raise) return;
    this.#keptBytes = processBytes;
    this.#clear();
  };

  #measure(): MemorySample {
    const { limit, connections, clock } = this.#deps;
    const sample = this.#collectIfDue(this.#deps.sample());
    const { processBytes, heapBytes } = sample;
    connections.memoryAlarm.freeBytes = limit.bytes - processBytes;
    this.#keptBytes = Math.min(this.#keptBytes, processBytes);
    if (this.step !== 'off' || !this.#isShort(sample) || !connections.isOpen) return sample;
    this.step = 'pausing';
    this.#raisedAt = this.#lastAt.pausing = clock.now();
    this.#counts.alarms += 1;
    connections.memoryAlarm.raise();
    this.#warnings.warn(
      'LS_MEMORY_ALARM',
      `This server is nearly out of memory: it uses ${bytesText(processBytes)} of ${bytesText(limit.bytes)}, and its heap ${bytesText(heapBytes)} of ${bytesText(limit.heapBytes)}. Producers and new connections wait until some is free. If this repeats, give both servers more memory`,
    );
    return sample;
  }

  #isShort({ processBytes, heapBytes }: MemorySample): boolean {
    const { limit } = this.#deps;
    return (
      heapBytes >= FILL.raise * limit.heapBytes ||
      processBytes >= Math.max(FILL.raise * limit.bytes, this.#keptBytes + GROWTH * limit.bytes)
    );
  }

  #collectIfDue(sample: MemorySample): MemorySample {
    const { limit, clock, collect } = this.#deps;
    const [{ processBytes, heapBytes, bufferBytes }, now, last] = [sample, clock.now(), this.#collected];
    last.bytes = Math.min(last.bytes, bufferBytes);
    const isTight = limit.bytes - processBytes <= Math.max(GARBAGE.freeBytes, GARBAGE.freePart * limit.bytes);
    const hasGrown = isTight && bufferBytes - last.bytes >= GARBAGE.growthPart * limit.bytes;
    const isDue = hasGrown || (this.step === 'off' ? this.#isShort(sample) : now - last.at >= MS.round);
    // Near the end, the buffers must not outrun the collections.
    const hasTime = now >= last.nextAt || (hasGrown && processBytes >= FILL.clear * limit.bytes);
    const keepsAlarmOn =
      this.step !== 'off' && now - this.#raisedAt >= MS.patience && heapBytes >= FILL.raise * limit.heapBytes;
    const isAllowed =
      heapBytes <= COLLECTION.heapBytesMax || (keepsAlarmOn && now - last.at >= COLLECTION.largeMs);
    if (!isDue || !hasTime || !isAllowed) return sample;
    collect();
    const after = this.#deps.sample();
    const nextAt = now + (clock.now() - now) / COLLECTION.timePart;
    this.#collected = { at: now, nextAt, bytes: after.bufferBytes };
    return after;
  }

  /** Returns false if no client holds much. */
  #disconnect(isLastResort: boolean): boolean {
    const { connections, limit, clock } = this.#deps;
    const count = connections.disconnectLargest(FREED_PART * limit.bytes, isLastResort);
    if (count === 0) return false;
    this.step = 'disconnecting';
    this.#lastAt.disconnecting = clock.now();
    this.#counts.disconnects += count;
    return true;
  }

  #clear(): void {
    this.#deps.log.write({ level: 'info', text: 'The memory alarm has ended' });
    this.step = 'off';
    this.#deps.connections.memoryAlarm.clear();
  }
}
