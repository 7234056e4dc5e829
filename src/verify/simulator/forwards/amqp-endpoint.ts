/** The endpoint of a destination that is another maker's AMQP broker. */
import type { Clock } from '../../../base/index.ts';
import {
  ACCEPTED,
  amqpError,
  CONDITION,
  NO_FIELDS,
  RELEASED,
  type IncomingDelivery,
  type IncomingLink,
} from '../../../core/amqp/index.ts';
import type { Forwarding } from '../../../features/forwards/ports.ts';
import { idOfAmqp } from '../clients/queue-log.ts';
import type { LocalClock } from '../time/local-clock.ts';
import type { SimDestination } from './destination.ts';
import { dialFrom, UNREACHABLE, type SimEndpoint } from './endpoint.ts';
import { SimAmqpBroker, type BrokerSide } from './sim-amqp-broker.ts';

export type AmqpEndpointSettings = Readonly<{ isPair: boolean; credit: number; answersAfterMs: number }>;

const OUTCOMES = {
  accept: ACCEPTED,
  busy: { type: 'rejected', error: amqpError(CONDITION.resourceLimitExceeded, 'the queue is full') },
  unavailable: RELEASED,
  refuse: { type: 'modified', isFailed: true, isUndeliverableHere: true, annotations: NO_FIELDS },
  invalid: { type: 'rejected', error: amqpError(CONDITION.notAllowed, 'not this message') },
} as const;

export class AmqpEndpoint implements SimEndpoint {
  inFlight = 0;
  readonly #broker: SimAmqpBroker;
  readonly #destination: SimDestination;

  constructor(clock: Clock, destination: SimDestination, settings: AmqpEndpointSettings) {
    this.#destination = destination;
    this.#broker = new SimAmqpBroker(clock, { incoming: (link, side) => this.#attach(link, side, settings) });
  }

  port(process: LocalClock): Pick<Forwarding, 'dial'> {
    return dialFrom(process, async (_, events) =>
      this.#destination.outage === 'unreachable' ? UNREACHABLE : this.#broker.connect(events),
    );
  }

  disconnect(): void {
    this.#broker.disconnect();
  }

  changed(): void {
    this.#broker.acceptsLogins = this.#destination.outage !== 'unauthorised';
    if (!this.#broker.acceptsLogins) this.disconnect();
  }

  #attach(link: IncomingLink, side: BrokerSide, { credit, answersAfterMs }: AmqpEndpointSettings): void {
    const destination = this.#destination;
    let unanswered = 0;
    const message = (delivery: IncomingDelivery): void => {
      unanswered += 1;
      this.inFlight = Math.max(this.inFlight, unanswered);
      const arrival = { id: idOfAmqp(delivery.payload), topic: '' };
      const response = destination.respond(arrival);
      if (response === 'silence') return;
      if (response === 'close') return side.drop();
      if (response === 'unclear') return link.close(amqpError(CONDITION.internalError, 'it has failed'));
      if (response === 'accept') destination.store(arrival);
      const isInvalid = response === 'refuse' && delivery.id % 2 === 0;
      side.later(answersAfterMs, () => {
        unanswered -= 1;
        if (destination.losesResponse()) side.drop();
        else link.settle(delivery, OUTCOMES[isInvalid ? 'invalid' : response]);
      });
    };
    if (link.accept({}, { message, detached: () => undefined })) link.setCapacity(credit);
  }
}
