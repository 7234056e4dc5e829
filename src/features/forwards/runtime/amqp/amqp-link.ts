/**
 * The link of a forward to an AMQP broker. Sending and fetching have a connection each, so that neither holds up the
 * other: a broker that is short of space stops reading from a connection that sends. The link ends when all have failed.
 */
import { turnsOf, type Cancel } from '../../../../base/index.ts';
import type { IncomingLink, OutgoingLink } from '../../../../core/amqp/index.ts';
import type { QueuedMessage } from '../../../../core/broker/index.ts';
import type { AmqpOptions } from '../../../../runtime/connections/index.ts';
import { fetchQueueOf, type ForwardFailure } from '../../core/index.ts';
import type { Forwarding } from '../../ports.ts';
import type { ForwardLink, ForwardLinkDeps, LinkOpener } from '../forward-link.ts';
import { retryBackoffMs } from '../retry-backoff.ts';
import { AmqpBrokerConnection } from './amqp-connection.ts';
import { AmqpFetcher, type AmqpFetcherDeps } from './amqp-fetcher.ts';
import { AmqpSender, type AmqpSenderDeps } from './amqp-sender.ts';
import { fetchRequest, sendRequest, type AttachRequest } from './attach-requests.ts';
import { queueTestFor } from './test-connection.ts';

export type AmqpLinkDeps = Pick<AmqpFetcherDeps, 'context' | 'admission' | 'intake'> &
  Readonly<{ forwarding: Pick<Forwarding, 'dial' | 'credentials'>; amqp: AmqpOptions }>;

/** The sender or the fetcher. */
type Endpoint = Pick<AmqpSender, 'drain' | 'end'> & Partial<Pick<AmqpSender, 'deliver'>>;

type Direction = {
  readonly request: AttachRequest;
  readonly containerId: () => string;
  /** The link has the role that `request` asks for. */
  readonly start: (connection: AmqpBrokerConnection, link: IncomingLink | OutgoingLink) => Endpoint;
  /** Shows why this direction is down while the other works. */
  readonly report: (failure: ForwardFailure | null) => void;
  connection?: AmqpBrokerConnection | undefined;
  endpoint?: Endpoint | undefined;
  /** Absent since its link was last attached. */
  failure?: ForwardFailure | undefined;
  failures: number;
  cancelRetry?: Cancel;
};

/** Returns the opener for the links of one forward. */
export function amqpLinkOpener(amqpDeps: AmqpLinkDeps): LinkOpener {
  const timeouts = { count: 0 };
  return (deps) => new AmqpForwardLink(deps, amqpDeps, directionsOf(deps, amqpDeps, timeouts));
}

function directionsOf(
  link: ForwardLinkDeps,
  deps: AmqpLinkDeps,
  timeouts: AmqpSenderDeps['timeouts'],
): Direction[] {
  const { target, pair, random, marks } = link;
  const { topicNames, plainAddress, messageSizeMax } = deps.amqp;
  const { clock, broker } = deps.context;
  const shared = { link, naming: { topicNames, plainAddress, topicPrefix: '' } };
  const turns = turnsOf(clock);
  const testDeps = { ...link, turns, forwarding: deps.forwarding };
  const container = `lockstep-${pair}-${target.name}`;
  const queue = fetchQueueOf(target.forward);
  const directions: Direction[] = [];
  if (target.forward.from.length > 0)
    directions.push({
      request: sendRequest(target, marks.sender),
      // Release 0.4.0 drops a message whose ID it has had from the same container, although it may be another message.
      containerId: () => `${container}-${random.id().slice(0, 8)}`,
      start: (connection, outgoing) =>
        new AmqpSender(
          {
            ...shared,
            connection,
            timeouts,
            turns,
            headers: broker.headers,
            testQueue: queueTestFor(testDeps, connection),
          },
          outgoing as OutgoingLink<QueuedMessage>,
        ),
      report: link.onBlocked,
      failures: 0,
    });
  if (queue !== null)
    directions.push({
      request: fetchRequest(target),
      // The same for both servers, so that the broker takes its messages back from a connection that is half open.
      containerId: () => container,
      start: (connection, incoming) =>
        new AmqpFetcher({ ...deps, ...shared, connection, queue, messageSizeMax }, incoming as IncomingLink),
      report: link.onSubscribed,
      failures: 0,
    });
  return directions;
}

class AmqpForwardLink implements ForwardLink {
  readonly #deps: ForwardLinkDeps;
  readonly #amqpDeps: AmqpLinkDeps;
  readonly #directions: readonly Direction[];
  #isConnected = false;
  #drained: Promise<unknown> | null = null;

  constructor(deps: ForwardLinkDeps, amqpDeps: AmqpLinkDeps, directions: readonly Direction[]) {
    this.#deps = deps;
    this.#amqpDeps = amqpDeps;
    this.#directions = directions;
    for (const direction of directions) this.#connect(direction);
  }

  deliver(): void {
    for (const { endpoint } of this.#directions) endpoint?.deliver?.();
  }

  async drain(): Promise<void> {
    const drainOne = async (direction: Direction): Promise<void> => {
      const { endpoint } = direction;
      if (endpoint === undefined) stop(direction, null);
      else await new Promise<void>((resolve) => endpoint.drain(resolve));
    };
    await (this.#drained ??= Promise.all(this.#directions.map(drainOne)));
  }

  close(): void {
    for (const direction of this.#directions) stop(direction, null);
  }

  #connect(direction: Direction): void {
    const { target, clock, onError, onConnected } = this.#deps;
    const { forwarding, context } = this.#amqpDeps;
    const { request, containerId, start, report } = direction;
    const connection: AmqpBrokerConnection = new AmqpBrokerConnection(
      { target, clock, forwarding, request, turns: turnsOf(context.clock), containerId: containerId() },
      {
        onAttached: (link) => {
          if (!this.#isConnected) onConnected(false);
          this.#isConnected = true;
          if (direction.failure !== undefined) report(null);
          [direction.failure, direction.failures] = [undefined, 0];
          direction.endpoint = start(connection, link);
          for (const other of this.#directions) if (other.failure !== undefined) other.report(other.failure);
        },
        onIdle: () => direction.endpoint?.deliver?.(),
        onClosed: (failure) => this.#onClosed(direction, failure),
        onError,
      },
    );
    direction.connection = connection;
  }

  #onClosed(direction: Direction, cause: ForwardFailure): void {
    const { clock, random, onClosed } = this.#deps;
    direction.connection = undefined;
    const failure = stop(direction, cause);
    if (this.#drained !== null) return;
    if (failure === null) return this.#connect(direction);
    direction.failure = failure;
    if (this.#directions.every((one) => one.failure !== undefined)) {
      this.close();
      return onClosed(this.#directions[0]?.failure ?? failure);
    }
    if (this.#isConnected) direction.report(failure);
    direction.failures += 1;
    const ms = retryBackoffMs({ failures: direction.failures, addresses: 1, isSearching: true }, random);
    direction.cancelRetry = clock.after(ms, () => this.#connect(direction));
  }
}

/** Returns the same as `AmqpSender.end`. */
function stop(direction: Direction, failure: ForwardFailure | null): ForwardFailure | null {
  const { connection, endpoint, cancelRetry } = direction;
  direction.connection = direction.endpoint = undefined;
  cancelRetry?.();
  connection?.end();
  return endpoint === undefined ? failure : endpoint.end(failure);
}
