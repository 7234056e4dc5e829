/** The AMQP protocol in one server: the data that its connections share, and what concerns all of them. */
import type { AmqpConnection } from '../../../core/amqp/index.ts';
import { accessErrors, describeClient } from '../../access/index.ts';
import type { Connection } from '../connection.ts';
import type { ConnectionContext } from '../connection-context.ts';
import type { Protocol, ProtocolHandler } from '../protocol-handler.ts';
import { AmqpHandler, type AmqpHandlerDeps } from './amqp-handler.ts';
import type { AmqpClient, AmqpService } from './amqp-service.ts';
import { Containers } from './containers.ts';
import type { AmqpContext } from './context.ts';
import { FormatGate, type AmqpFormats } from './format-gate.ts';
import { LiteralWarnings } from './literal-warnings.ts';

export type AmqpProtocolDeps = Pick<
  AmqpContext,
  'options' | 'amqp' | 'admission' | 'destinations' | 'intake'
> &
  Pick<AmqpHandlerDeps, 'containerId' | 'version' | 'peerReference'> &
  Readonly<{
    /** False if this server has no AMQP listener. Its stores then keep their format. */
    isEnabled: boolean;
    formats: AmqpFormats;
  }>;

export class AmqpProtocol implements Protocol, AmqpService {
  readonly isEnabled: boolean;
  readonly #context: AmqpContext;
  readonly #handlerDeps: AmqpHandlerDeps;
  readonly #gate: FormatGate;
  readonly #containers = new Containers();
  /** The engines whose output waits, so that all outcomes of one commit share their frames. */
  readonly #unflushed = new Set<AmqpConnection>();
  #isFlushScheduled = false;
  /** The entry after which the paused producers were last checked. */
  #checkedSeq = 0;

  constructor(deps: AmqpProtocolDeps, common: ConnectionContext) {
    const { options, amqp, destinations, formats, containerId, version, peerReference } = deps;
    const context = {
      ...common,
      options,
      amqp,
      admission: deps.admission,
      destinations,
      intake: deps.intake,
      literalWarnings: new LiteralWarnings(common),
      unfinished: { bytes: 0 },
      paused: new Set<never>(),
    };
    const waiting = new Set<Connection>();
    const wake = (): void => {
      for (const connection of [...waiting]) connection.read();
      if (this.#gate.isOpen) waiting.clear();
    };
    this.isEnabled = deps.isEnabled;
    this.#context = context;
    // The other plugins must know of the claim before a client is read.
    this.#gate = new FormatGate({ ...common, formats, onChange: () => common.clock.soon(wake) });
    this.#handlerDeps = {
      ...{ context, waiting, containerId, version, peerReference },
      containers: this.#containers,
      gate: this.#gate,
      onOutput: (engine) => this.#onOutput(engine),
    };
  }

  get whyNot(): string | null {
    return this.#gate.whyNot;
  }

  get size(): number {
    return this.#containers.size;
  }

  clients(): Iterable<AmqpClient> {
    return this.#containers.all();
  }

  clientsOf(containerId: string): readonly AmqpClient[] {
    return this.#containers.of(containerId);
  }

  createHandler(connection: Connection): ProtocolHandler {
    return new AmqpHandler(connection, this.#handlerDeps);
  }

  claimed(): void {
    if (this.isEnabled) this.#gate.claimed();
  }

  delivered(): void {
    // Only a commit makes space in a queue.
    if (this.#context.paused.size > 0 && this.#context.broker.appliedSeq !== this.#checkedSeq) this.resumed();
    if (this.#unflushed.size > 0) this.#flush();
  }

  resumed(): void {
    this.#checkedSeq = this.#context.broker.appliedSeq;
    for (const producer of this.#context.paused) producer.updateCredit();
  }

  end(): void {
    this.#gate.end();
  }

  /** Ends the links that the rules no longer allow, and suspends such durable subscriptions. Their messages stay. */
  *reviewAccess(warn: (code: string, text: string) => void): Generator<number> {
    const { broker, clientAdmission, destinations, deliverReady } = this.#context;
    const { access } = clientAdmission;
    for (const client of this.#containers.all()) yield* client.reviewAccess();
    if (this.size > 0) deliverReady();
    for (const { name } of broker.queues.all()) {
      // The queue may have changed since the review began.
      const queue = broker.queues.get(name);
      if (queue === null) continue;
      const { origin, terms, settings } = queue;
      const [filter] = settings.filters;
      if (origin !== 'subscription' || terms?.owner === undefined || filter === undefined) continue;
      // Other users may need a global subscription, and each of its links is checked.
      if (terms.subscription?.isGlobal === true) continue;
      const { user, container: clientId } = terms.owner;
      const identity = { type: 'admitted', user, clientId, loginMethod: { kind: 'none' } } as const;
      if (terms.isSuspended !== true && !access.maySubscribe(identity, filter)) {
        warn(
          'LS_ACCESS_UNSUBSCRIBED',
          accessErrors.LS_ACCESS_UNSUBSCRIBED(describeClient(user, clientId), filter),
        );
        destinations().suspend(queue);
      }
      yield 1;
    }
  }

  /** Most output is flushed sooner: after the frames of its client, or after a commit. */
  #onOutput(engine: AmqpConnection): void {
    this.#unflushed.add(engine);
    if (this.#isFlushScheduled) return;
    this.#isFlushScheduled = true;
    this.#context.clock.soon(() => {
      this.#isFlushScheduled = false;
      this.#flush();
    });
  }

  #flush(): void {
    for (const engine of this.#unflushed) engine.flush();
    this.#unflushed.clear();
  }
}
