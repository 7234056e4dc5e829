/** The connections of another maker's AMQP broker, which keeps no positions. Its owner handles the links. */
import type { Clock } from '../../../base/index.ts';
import {
  AmqpConnection,
  NO_FIELDS,
  type AmqpLimits,
  type AmqpViolation,
  type IncomingLink,
  type OutgoingLink,
} from '../../../core/amqp/index.ts';
import type { StreamEvents } from '../../../ports/index.ts';
import { MemoryStream } from './memory-stream.ts';

const LIMITS: AmqpLimits = {
  ...{ frameSizeMax: 2_048, messageSizeMax: 1024 ** 2, idleTimeout: 5_000 },
  ...{ channelMax: 7, handleMax: 7, sessionsMax: 8, linksMax: 8 },
};

/** `later`: runs an action on the link, unless the connection has ended by then. */
export type BrokerSide = Readonly<{ later: (ms: number, action: () => void) => void; drop: () => void }>;

type LinkHandlers = Readonly<{
  incoming?: (link: IncomingLink, side: BrokerSide) => void;
  outgoing?: (link: OutgoingLink, side: BrokerSide) => void;
}>;

export class SimAmqpBroker {
  acceptsLogins = true;
  readonly #clock: Clock;
  readonly #links: LinkHandlers;
  readonly #streams = new Set<MemoryStream>();

  constructor(clock: Clock, links: LinkHandlers) {
    this.#clock = clock;
    this.#links = links;
  }

  connect(events: StreamEvents): MemoryStream {
    return MemoryStream.connect(this.#clock, events, (stream) => this.#accept(stream));
  }

  disconnect(): void {
    for (const stream of this.#streams) stream.destroy();
  }

  #accept(stream: MemoryStream): StreamEvents {
    const clock = this.#clock;
    const { incoming = refuse, outgoing = refuse } = this.#links;
    let heardAt = clock.now();
    const side: BrokerSide = {
      later: (ms, action) =>
        void clock.after(ms, () => {
          if (!stream.isOpen) return;
          action();
          connection.flush();
        }),
      drop: () => stream.destroy(),
    };
    const beat = (): void => {
      if (clock.now() - heardAt > 2 * LIMITS.idleTimeout) return side.drop();
      connection.heartbeat();
      side.later(Math.min(connection.heartbeatMs || Infinity, LIMITS.idleTimeout), beat);
    };
    const connection: AmqpConnection = new AmqpConnection({
      containerId: 'other',
      limits: LIMITS,
      budget: { take: () => null, giveBack: nothing },
      write: (bytes) => stream.write(bytes),
      handler: {
        saslMechanisms: () => ['ANONYMOUS'],
        saslInit: () => connection.saslOutcome(this.acceptsLogins ? 'ok' : 'auth'),
        saslResponse: nothing,
        open: () => {
          connection.open({ offered: [], properties: NO_FIELDS });
          beat();
        },
        incomingLink: (link) => incoming(link, side),
        outgoingLink: (link) => outgoing(link, side),
        transactionBroken: nothing,
        violated: failIfViolated,
        closed: failIfViolated,
      },
    });
    this.#streams.add(stream);
    return {
      data: (bytes) => {
        heardAt = clock.now();
        connection.receive(bytes);
        while (stream.isOpen && connection.step());
        connection.flush();
        if (connection.isClosed) stream.end();
      },
      drained: nothing,
      ended: nothing,
      closed: () => {
        this.#streams.delete(stream);
        connection.lose();
      },
    };
  }
}

const nothing = (): void => undefined;
const refuse = (link: IncomingLink | OutgoingLink): void => link.close(null);

function failIfViolated(violation: AmqpViolation | null): void {
  if (violation !== null) throw new Error(`a forward has violated AMQP: ${violation.message}`);
}
