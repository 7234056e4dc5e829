/** The endpoint of a destination that is an MQTT broker. */
import { assert, type Clock } from '../../base/index.ts';
import { REASON, type Level } from '../../core/mqtt/index.ts';
import type { ByteStream, Forwarding, StreamEvents, Target } from '../../ports/index.ts';
import type { LocalClock } from '../time/local-clock.ts';
import { arrivalOf, type Destination, type Response } from './destination.ts';
import type { Endpoint } from './endpoint.ts';
import { FarBroker, type PublishReaction } from './far-broker.ts';
import { End } from './wire.ts';

export type MqttTerms = Readonly<{
  /** The newest version that it knows. */
  level: Level;
  /** Its limit for messages in flight. Only MQTT 5 can announce it. */
  receiveMax: number;
  answersAfterMs: number;
}>;

type Verdicts = Readonly<Record<Response, PublishReaction>>;

const MQTT5: Verdicts = {
  accept: REASON.success,
  busy: REASON.quotaExceeded,
  unavailable: REASON.quotaExceeded,
  silence: 'silence',
  refuse: REASON.notAuthorized,
  unclear: REASON.unspecifiedError,
  close: 'close',
};

/** Its acknowledgements have no reason codes. */
const MQTT311: Verdicts = {
  ...MQTT5,
  busy: 'silence',
  unavailable: 'silence',
  refuse: 'close',
  unclear: 'close',
};

export class MqttEndpoint implements Endpoint {
  readonly #broker: FarBroker;
  readonly #destination: Destination;
  readonly #terms: MqttTerms;

  constructor(clock: Clock, destination: Destination, terms: MqttTerms) {
    const broker = new FarBroker(clock);
    const verdicts = terms.level === 5 ? MQTT5 : MQTT311;
    this.#broker = broker;
    this.#destination = destination;
    this.#terms = terms;
    broker.level = terms.level;
    broker.answersAfterMs = terms.answersAfterMs;
    broker.receivedMax = terms.receiveMax;
    broker.judge = ({ topic, payload }) => verdicts[destination.respond(arrivalOf(topic, payload))];
    broker.stored = ({ topic, payload }) => destination.store(arrivalOf(topic, payload));
    broker.releasedLater = ({ topic, payload }) => destination.mayRepeat.add(arrivalOf(topic, payload).id);
    broker.losesAnswer = () => destination.losesAnswer();
    this.changed();
  }

  get inFlight(): number {
    return this.#broker.inFlight;
  }

  port(process: LocalClock): Pick<Forwarding, 'dial'> {
    return { dial: (target, events) => process.seen(this.#dial(process, target, events)) };
  }

  hangUp(): void {
    this.#broker.hangUp();
  }

  changed(): void {
    const broker = this.#broker;
    const { outage } = this.#destination;
    const isFrozen = outage === 'silence' || outage === 'unreachable';
    // A connection can't continue after bytes that were not read.
    if ((broker.isFrozen && !isFrozen) || outage === 'unauthorised') broker.hangUp();
    broker.isFrozen = isFrozen;
    broker.isReachable = outage !== 'unreachable';
    broker.welcome =
      outage === 'unauthorised' ? REASON.notAuthorized : { receiveMax: this.#terms.receiveMax };
  }

  /** A frozen process gets its events later, and may write to a connection that has closed meanwhile. */
  async #dial(process: LocalClock, target: Target, events: StreamEvents): ReturnType<Forwarding['dial']> {
    let isClosed = false;
    const end = await this.#broker.dial(target, {
      data: (bytes) => process.whenAwake(() => events.data(bytes)),
      drained: () => process.whenAwake(events.drained),
      ended: () => process.whenAwake(events.ended),
      closed: () =>
        process.whenAwake(() => {
          isClosed = true;
          events.closed();
        }),
    });
    if (!(end instanceof End)) return end;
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
  }
}
