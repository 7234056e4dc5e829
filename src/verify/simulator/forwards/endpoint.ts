/** The interface of an endpoint: a destination behind its protocol. */
import { assert } from '../../../base/index.ts';
import type { Forwarding } from '../../../features/forwards/ports.ts';
import type { ByteStream } from '../../../ports/index.ts';
import type { Plant } from '../pair/plant.ts';
import type { LocalClock } from '../time/local-clock.ts';
import type { SimClock } from '../time/sim-clock.ts';
import type { SimRandom } from '../time/sim-random.ts';
import { MemoryStream } from './memory-stream.ts';

export type EndpointDeps = Readonly<{
  clock: SimClock;
  random: SimRandom;
  plant: Plant;
  /** Adds a line to the story of the run. */
  report: (text: string) => void;
  /** Adds a detail to the trace. */
  note: (text: string) => void;
}>;

export interface SimEndpoint {
  /** The largest number of unconfirmed messages that a connection has had. */
  readonly inFlight: number;
  /** Returns the connections of one server process. */
  port(process: LocalClock): Partial<Pick<Forwarding, 'dial' | 'batchDestination'>>;
  /** Closes all connections. */
  disconnect(): void;
  /** Call this when an outage has started or ended. */
  changed?(): void;
  /** For an endpoint with further faults of its own. */
  startFaults?(): void;
  stopFaults?(): void;
}

export const UNREACHABLE = { kind: 'later', why: 'far does not answer', todo: '' } as const;

/** A frozen process gets its events later, and may write to a connection that has closed meanwhile. */
export function dialFrom(process: LocalClock, dial: Forwarding['dial']): Pick<Forwarding, 'dial'> {
  const connect: Forwarding['dial'] = async (target, events) => {
    let isClosed = false;
    const end = await dial(target, {
      data: (bytes) => process.whenAwake(() => events.data(bytes)),
      drained: () => process.whenAwake(events.drained),
      ended: () => process.whenAwake(events.ended),
      closed: () =>
        process.whenAwake(() => {
          isClosed = true;
          events.closed();
        }),
    });
    if (!(end instanceof MemoryStream)) return end;
    const { transport, remote, certificateName } = end;
    return {
      ...{ transport, remote, certificateName },
      write: (bytes) => {
        assert(!isClosed, 'a forward has written to a stream that is closed');
        if (end.isOpen) end.write(bytes);
      },
      backlog: () => end.backlog(),
      pause: () => end.pause(),
      resume: () => end.resume(),
      end: () => end.end(),
      destroy: () => end.destroy(),
    } satisfies ByteStream;
  };
  return { dial: (target, events) => process.deliver(connect(target, events)) };
}
