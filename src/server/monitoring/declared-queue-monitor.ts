/**
 * Monitors the queues that clients share, and reports those that fill up or have dead letters, and those that
 * have recovered. Both servers remember what was reported, so that a failover does not report it again.
 */
import type { Cancel, Clock } from '../../base/index.ts';
import {
  eventLine,
  parseEvents,
  endsCondition,
  type EventFields,
  type PairEvent,
} from '../../core/events/index.ts';
import { FULL_FROM, type QueueReport } from '../../core/verdict/index.ts';
import type { ReplicatedMetadata } from '../../runtime/metadata/index.ts';
import type { EventRecorder } from './event-recorder.ts';

const POLL_MS = 10_000;
const METADATA_KEY = 'named queues';
const RETENTION_MS = 30 * 86_400_000;
/** A level is reached when the queue is filled to `from`, and lasts until it is below `until`. */
const LEVELS = [
  { present: 'full', from: FULL_FROM, until: 0.75 },
  { present: 'half full', from: 0.5, until: 0.25 },
] as const;

type Fields = EventFields<'named-queue'>;
type Reported = PairEvent & Readonly<{ type: 'named-queue' }>;

export type DeclaredQueueMonitorDeps = Readonly<{
  queues: () => readonly QueueReport[];
  metadata: Pick<ReplicatedMetadata, 'read' | 'write'>;
  recorder: Pick<EventRecorder, 'emit' | 'inherit'>;
  clock: Clock;
}>;

export class DeclaredQueueMonitor {
  readonly #deps: DeclaredQueueMonitorDeps;
  #reported: readonly Reported[] = [];
  /** Null if this server is not active. */
  #timer: Cancel | null = null;

  constructor(deps: DeclaredQueueMonitorDeps) {
    this.#deps = deps;
  }

  /** Must be called after every step of the pair. */
  update(isServing: boolean): void {
    if (isServing === (this.#timer !== null)) return;
    const { metadata, recorder, clock } = this.#deps;
    this.#timer?.();
    this.#timer = isServing ? clock.after(POLL_MS, () => this.#poll()) : null;
    this.#reported = isServing ? parseEvents(metadata.read(METADATA_KEY) ?? '').filter(isQueueEvent) : [];
    recorder.inherit('named-queue', this.#reported);
  }

  #poll(): void {
    const { queues, metadata, recorder, clock } = this.#deps;
    const rows = new Map(queues().map((row) => [row.name, row]));
    const previousEvents = new Map(this.#reported.map((event) => [event.fields.queue, event]));
    const reported = [...new Set([...rows.keys(), ...previousEvents.keys()])].flatMap((queue) => {
      const previous = previousEvents.get(queue);
      const was = previous?.fields ?? { present: 'well', deadLetters: 0 };
      const fields = fieldsOf(queue, rows.get(queue), was.present);
      const isSame = fields.present === was.present && fields.deadLetters > 0 === was.deadLetters > 0;
      return isSame ? (previous ?? []) : recorder.emit({ type: 'named-queue', fields });
    });
    const before = this.#reported.map(eventLine).join('');
    this.#reported = reported.filter(isQueueEvent).filter((event) => !endsCondition(event));
    const text = this.#reported.map(eventLine).join('');
    if (text !== before) metadata.write(METADATA_KEY, text, RETENTION_MS, () => undefined);
    this.#timer = clock.after(POLL_MS, () => this.#poll());
  }
}

const isQueueEvent = (event: PairEvent): event is Reported => event.type === 'named-queue';

/** `row`: absent if the queue was removed. `was`: the level that was reported last. */
function fieldsOf(queue: string, row: QueueReport | undefined, was: string): Fields {
  const { fill = 0, messages = 0, readers = 0, deadLetters = 0 } = row ?? {};
  const highest = LEVELS.findIndex(({ present }) => present === was);
  const level = LEVELS.find(({ from, until }, n) => fill >= (highest >= 0 && n >= highest ? until : from));
  return { queue, present: level?.present ?? 'well', messages, readers, deadLetters };
}
