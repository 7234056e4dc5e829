/** The endpoint of a destination that is an MQTT broker. */
import type { Clock } from '../../../base/index.ts';
import { REASON, type ProtocolLevel } from '../../../core/mqtt/index.ts';
import type { Forwarding } from '../../../features/forwards/ports.ts';
import type { LocalClock } from '../time/local-clock.ts';
import { arrivalOf, type SimDestination, type DestinationResponse } from './destination.ts';
import { dialFrom, type SimEndpoint } from './endpoint.ts';
import { SimRemoteBroker, type PublishReaction } from './sim-remote-broker.ts';

export type MqttEndpointSettings = Readonly<{
  /** The newest version that it knows. */
  level: ProtocolLevel;
  /** Its limit for messages in flight. Only MQTT 5 can announce it. */
  receiveMax: number;
  answersAfterMs: number;
}>;

type PublishReactions = Readonly<Record<DestinationResponse, PublishReaction>>;

const MQTT5: PublishReactions = {
  accept: REASON.success,
  busy: REASON.quotaExceeded,
  unavailable: REASON.quotaExceeded,
  silence: 'silence',
  refuse: REASON.notAuthorized,
  unclear: REASON.unspecifiedError,
  close: 'close',
};

/** Its acknowledgements have no reason codes. */
const MQTT311: PublishReactions = {
  ...MQTT5,
  busy: 'silence',
  unavailable: 'silence',
  refuse: 'close',
  unclear: 'close',
};

export class MqttEndpoint implements SimEndpoint {
  readonly #broker: SimRemoteBroker;
  readonly #destination: SimDestination;
  readonly #settings: MqttEndpointSettings;

  constructor(clock: Clock, destination: SimDestination, settings: MqttEndpointSettings) {
    const broker = new SimRemoteBroker(clock);
    const reactions = settings.level === 5 ? MQTT5 : MQTT311;
    this.#broker = broker;
    this.#destination = destination;
    this.#settings = settings;
    broker.level = settings.level;
    broker.ackDelayMs = settings.answersAfterMs;
    broker.receivedMax = settings.receiveMax;
    broker.onPublish = ({ topic, payload }) => reactions[destination.respond(arrivalOf(topic, payload))];
    broker.stored = ({ topic, payload }) => destination.store(arrivalOf(topic, payload));
    broker.releasedLater = ({ topic, payload }) => destination.mayRepeat.add(arrivalOf(topic, payload).id);
    broker.losesResponse = () => destination.losesResponse();
    this.changed();
  }

  get inFlight(): number {
    return this.#broker.inFlight;
  }

  port(process: LocalClock): Pick<Forwarding, 'dial'> {
    return dialFrom(process, this.#broker.dial);
  }

  disconnect(): void {
    this.#broker.disconnect();
  }

  changed(): void {
    const broker = this.#broker;
    const { outage } = this.#destination;
    const isFrozen = outage === 'silence' || outage === 'unreachable';
    // A connection can't continue after bytes that were not read.
    if ((broker.isFrozen && !isFrozen) || outage === 'unauthorised') broker.disconnect();
    broker.isFrozen = isFrozen;
    broker.isReachable = outage !== 'unreachable';
    broker.connack =
      outage === 'unauthorised' ? REASON.notAuthorized : { receiveMax: this.#settings.receiveMax };
  }
}
