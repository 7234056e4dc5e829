/**
 * Publishes the messages of operators, with the limits and refusals that apply to an MQTT 5 client. Every message goes
 * through the journal, even with QoS 0, so a result means that both servers have it. Source: PROTOCOL.md §2 Ack.
 */
import { bytesText, STEP_BYTES, turnsOf } from '../../../base/index.ts';
import {
  namedActor,
  NO_PROPERTIES,
  type MessageContent,
  type OpOutcome,
  type Qos,
  type Op,
} from '../../../core/broker/index.ts';
import {
  encodeMessageProperties,
  isUtf8,
  publishSize,
  type NamedProperties,
  type SessionLimits,
} from '../../../core/mqtt/index.ts';
import type { Admission, BrokerPlugin, ConnectionContext } from '../../connections/index.ts';
import { refusal, topicErrors, type TopicRefusal } from '../errors.ts';
import { nameRefusal, textRefusal, topicRefusal } from '../topic-refusals.ts';

export type OperatorMessage = Readonly<{
  topic: string;
  payload: Uint8Array;
  qos: Qos;
  isRetained: boolean;
  expirySeconds: number | null;
  properties: Readonly<NamedProperties>;
}>;

/** How long a message waits while the server accepts nothing from clients, and how often it checks. */
const [WAIT_MS_MAX, CHECK_MS] = [10_000, 5] as const;

type PublishOp = Extract<Op, { type: 'publish' }>;

const DELETION = {
  type: 'publish',
  from: null,
  payload: new Uint8Array(),
  qos: 0,
  isRetained: true,
  properties: NO_PROPERTIES,
  expiresAt: null,
} as const;

const notPublished = (why: string): TopicRefusal =>
  refusal('LS_TOPIC_PUBLISH', topicErrors.LS_TOPIC_PUBLISH(why));

export class OperatorPublisher implements BrokerPlugin {
  readonly inQuarantine = 'runs';
  readonly #context: ConnectionContext;
  readonly #admission: Admission;
  /** Each gives up waiting for a commit. */
  readonly #pending = new Set<() => void>();
  #isActive = false;

  constructor(context: ConnectionContext, admission: Admission) {
    this.#context = context;
    this.#admission = admission;
  }

  begin(): void {
    this.#isActive = true;
  }

  end(): void {
    this.#isActive = false;
    for (const giveUp of this.#pending) giveUp();
    this.#pending.clear();
  }

  /** `inactive`: nothing was proposed. `unconfirmed`: this server stopped being active before the commit. */
  async publish(
    message: OperatorMessage,
    limits: SessionLimits,
    operator = '',
  ): Promise<Readonly<{ kind: 'done'; isMatched: boolean }> | TopicRefusal | 'inactive' | 'unconfirmed'> {
    const obstacle = formRefusal(message) ?? (await this.#whenAccepting());
    if (obstacle !== null) return obstacle;
    const { topic: address, payload, qos, isRetained, expirySeconds } = message;
    const now = this.#context.pairClock.now();
    const expiresAt = expirySeconds === null ? null : now + expirySeconds * 1000;
    const content = {
      address,
      payload,
      qos,
      isRetained,
      properties: encodeMessageProperties(message.properties),
      expiresAt,
    };
    const why = whyNotAllowed(content, expirySeconds, limits);
    if (why !== null) return notPublished(why);
    const admitted = this.#admission.admit(content, '', now, true);
    if ('reason' in admitted) return notPublished(admitted.why);
    if (this.#context.spaceGate.isFullFor(admitted))
      return notPublished(this.#admission.whyRefused(admitted).why);
    const op: Op = { type: 'publish', from: null, ...admitted };
    this.#context.broker.trail?.attribute(op, { actor: namedActor('operator', operator) });
    const outcome = await this.#commit<OpOutcome>((done) => this.#context.propose(op, done));
    if (outcome === 'unconfirmed') return outcome;
    return outcome.type === 'published'
      ? { kind: 'done', isMatched: outcome.isMatched }
      : notPublished(this.#admission.whyRefused(admitted).why);
  }

  /**
   * Deletes retained messages as a client does: with an empty retained message for each. They have QoS 0, so they
   * don't fill the sessions of clients, and no full queue refuses them. It takes the first of `addresses`, as many as fit
   * into one entry, and returns their number. `note` returns the operations that store the count with that entry.
   */
  async deleteRetained(
    addresses: readonly string[],
    note: (deleted: number) => readonly Op[],
  ): Promise<number | TopicRefusal | 'inactive' | 'unconfirmed'> {
    const obstacle = await this.#whenAccepting();
    if (obstacle !== null) return obstacle;
    const [context, batch] = [this.#context, this.#deletions(addresses)];
    const decide = (): Op[] => {
      const ops = batch.filter(
        ({ address }) => context.broker.retainedTree.topic(address).item !== undefined,
      );
      return [...ops, ...note(ops.length)];
    };
    return this.#commit<number>((done) => {
      // The wait for a commit lets the server do other work.
      if (batch.length === 0) context.propose({ type: 'barrier' }, () => done(0));
      else context.proposeExclusive(decide, () => done(batch.length), batch[0]);
    });
  }

  /** No limit of clients applies, because a topic may be older than its limit. */
  #deletions(addresses: readonly string[]): PublishOp[] {
    const { broker, pairClock, clock } = this.#context;
    const ops: PublishOp[] = [];
    let steps = turnsOf(clock).pieceSteps;
    for (const address of addresses) {
      const op = {
        address,
        arrivedAt: broker.isRoutedToQueue(address) ? pairClock.now() : undefined,
        ...DELETION,
      };
      steps -= broker.costOf(op) + (broker.overflow.dropsFor(op, 0) ?? 0) + address.length / STEP_BYTES;
      if (steps < 0 && ops.length > 0) break;
      ops.push(op);
    }
    return ops;
  }

  /** Returns null as soon as the server accepts messages. */
  async #whenAccepting(): Promise<TopicRefusal | 'inactive' | null> {
    const { clock } = this.#context;
    const end = clock.now() + WAIT_MS_MAX;
    while (this.#isActive && this.#context.isThrottling()) {
      if (clock.now() >= end) return refusal('LS_TOPIC_BUSY', topicErrors.LS_TOPIC_BUSY(WAIT_MS_MAX / 1000));
      await new Promise<void>((resolve) => void clock.after(CHECK_MS, resolve));
    }
    return this.#isActive ? null : 'inactive';
  }

  #commit<T>(propose: (done: (result: T) => void) => void): Promise<T | 'unconfirmed'> {
    return new Promise((resolve) => {
      const giveUp = (): void => resolve('unconfirmed');
      if (!this.#isActive) return giveUp();
      this.#pending.add(giveUp);
      propose((result) => {
        this.#pending.delete(giveUp);
        resolve(result);
      });
    });
  }
}

/** Refuses what no valid PUBLISH could contain. */
function formRefusal({ topic, payload, properties }: OperatorMessage): TopicRefusal | null {
  const { isText, contentType, responseTopic, correlationData, user } = properties;
  const texts = [contentType ?? '', ...user.flatMap(({ name, value }) => [name, value])];
  const found =
    topicRefusal(topic) ??
    (responseTopic === null ? null : nameRefusal('the response topic', responseTopic)) ??
    texts.map((text) => textRefusal('a property', text)).find((one) => one !== null);
  if (found !== undefined) return found;
  if ((correlationData?.length ?? 0) > 0xffff)
    return notPublished('its correlation data has more than 65,535 bytes');
  return isText && !isUtf8(payload)
    ? notPublished('its payload is marked as UTF-8 but is not valid UTF-8')
    : null;
}

function whyNotAllowed(
  content: MessageContent,
  expirySeconds: number | null,
  limits: SessionLimits,
): string | null {
  const { qos, isRetained } = content;
  const { capabilities, packetSizeMax } = limits;
  if (qos > capabilities.qosMax) return `mqtt.qosMax is ${capabilities.qosMax}. Use a lower QoS`;
  if (isRetained && !capabilities.isRetainAvailable)
    return "mqtt.retainAvailable is false, so it can't be retained";
  const size = publishSize(5, content, {
    qos,
    isRetained,
    expirySeconds,
    packetId: 1,
    isDup: false,
    ids: [],
    alias: null,
  });
  return size > packetSizeMax
    ? `its packet would have ${size} bytes, and mqtt.packetSizeMax is ${bytesText(packetSizeMax)}`
    : null;
}
