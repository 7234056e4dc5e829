/**
 * The endpoint of a destination that is another simulated pair, with faults of its own. Its queue is small, and fills up
 * during an outage, because its consumer leaves. It refuses the bad messages.
 */
import { SERVERS, type ServerName } from '../../../base/index.ts';
import type { Forwarding } from '../../../features/forwards/ports.ts';
import type { StreamEvents } from '../../../ports/index.ts';
import { queuesFrom } from '../../../runtime/queues/index.ts';
import type { ServerCore } from '../../../runtime/server/index.ts';
import { idOfStored } from '../clients/queue-log.ts';
import { FaultInjector, type FaultName } from '../faults/index.ts';
import { FailoverConnection, IDLE_TIMEOUT_MS } from '../jms/failover-connection.ts';
import { JmsLog } from '../jms/jms-log.ts';
import { Prefetcher } from '../jms/prefetcher.ts';
import { defaultAmqp, SimPair } from '../pair/sim-pair.ts';
import type { LocalClock } from '../time/local-clock.ts';
import type { SimRandom } from '../time/sim-random.ts';
import type { SimDestination } from './destination.ts';
import { dialFrom, UNREACHABLE, type EndpointDeps, type SimEndpoint } from './endpoint.ts';
import { MemoryStream } from './memory-stream.ts';
import { REMOTE_QUEUE } from './plan.ts';
import { QueueArrivals } from './queue-arrivals.ts';

const FAULTS: readonly FaultName[] = [
  ...(['crash', 'powerLoss', 'powerLossOfBoth', 'freezeProcess', 'freezeMachine', 'switchover'] as const),
  ...(['cut', 'slowDisk', 'clientsCutOff', 'clientsCutOneWay'] as const),
];
const FAULT_MEANS_MS = [3_000, 8_000, 20_000];

export class PairEndpoint implements SimEndpoint {
  /** Only the other endpoints count this. */
  readonly inFlight = 0;
  readonly #pair: SimPair;
  readonly #destination: SimDestination;
  readonly #faults: FaultInjector;
  readonly #consumer: FailoverConnection;
  readonly #streams = new Set<MemoryStream>();

  constructor(
    { clock, random, report, note, plant }: EndpointDeps,
    destination: SimDestination,
    credit: number,
  ) {
    const arrivals = new QueueArrivals(REMOTE_QUEUE);
    const pair = new SimPair({
      clock,
      seed: random.below(2 ** 32),
      amqp: { ...defaultAmqp, credit, idleTimeout: IDLE_TIMEOUT_MS },
      queues: queuesFrom({
        [REMOTE_QUEUE]: { from: [], messagesMax: random.oneOf([5, 50]), failuresMax: 0 },
      }),
      plant: {
        opened: (server) => {
          this.#refuseBadMessages(server);
          plant.openedAtDestination?.(server);
        },
      },
      events: {
        onLog: ({ level, text }) => level !== 'debug' && note(`the other pair's ${text}`),
        onTransition: () => undefined,
        onCommit: ({ broker }) => {
          const ids = arrivals.update(broker);
          for (const id of ids) destination.store({ id, topic: '' });
          if (ids.length === 0) return;
          this.#faults.onTransition();
          if (destination.losesResponse()) this.disconnect();
        },
        onExit: (_, why) => fail(why),
      },
    });
    this.#pair = pair;
    this.#destination = destination;
    this.#consumer = this.#createConsumer(random);
    this.#faults = new FaultInjector(
      {
        pair,
        clients: [],
        consumers: [],
        willClients: [],
        orders: null,
        away: new Set(),
        publishLarge: nothing,
      },
      { random, only: FAULTS, meanMs: random.oneOf(FAULT_MEANS_MS) },
      (text) => report(`the other pair: ${text}`),
    );
  }

  startFaults(): void {
    for (const name of SERVERS) this.#pair.machines[name].start();
    this.#consumer.start();
    this.#faults.start();
  }

  stopFaults(): void {
    this.#faults.stop();
  }

  port(process: LocalClock): Pick<Forwarding, 'dial'> {
    return dialFrom(process, async ({ address }, events) => {
      const name = address.endsWith('primary') ? 'primary' : 'secondary';
      if (this.#destination.outage === 'unreachable' || !this.#pair.machines[name].port.isBound)
        return UNREACHABLE;
      return MemoryStream.connect(this.#pair.clock, events, (stream) => this.#relay(stream, name));
    });
  }

  disconnect(): void {
    for (const stream of this.#streams) stream.destroy();
  }

  changed(): void {
    this.#consumer.leave();
  }

  #relay(stream: MemoryStream, name: ServerName): StreamEvents {
    const socket = this.#pair.machines[name].port.connect(
      { data: (bytes) => stream.write(bytes), closed: () => stream.end() },
      'amqp',
    );
    this.#streams.add(stream);
    return {
      data: (bytes) => socket.send(bytes),
      drained: nothing,
      ended: nothing,
      closed: () => {
        this.#streams.delete(stream);
        socket.close();
      },
    };
  }

  #refuseBadMessages({ admission }: ServerCore): void {
    const admit = admission.admit.bind(admission);
    admission.admit = (content, ...rest) =>
      this.#destination.isBad(idOfStored(content))
        ? { reason: 'tooLarge', why: 'it is bad' }
        : admit(content, ...rest);
  }

  #createConsumer(random: SimRandom): FailoverConnection {
    const { clock, primary, secondary } = this.#pair;
    const log = new JmsLog({ note: nothing, onDelivery: nothing, reportViolation: fail });
    const ports = { primary: primary.port, secondary: secondary.port };
    return new FailoverConnection({ clientId: 'clerk', clock, random, ports, log }, (session) => {
      if (this.#destination.outage !== null) return;
      const link = new Prefetcher(session, { name: 'clerk', source: { address: REMOTE_QUEUE } });
      const consume = (): void =>
        link.next(({ id }) => {
          session.client.settle(id);
          consume();
        });
      consume();
    });
  }
}

const nothing = (): void => undefined;

function fail(why: string): never {
  throw new Error(`the other pair has failed: ${why}`);
}
