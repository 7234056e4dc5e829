/** The AMQP protocol in one server: the data that its connections share, and what concerns all of them. */
import type { AmqpConnection } from '../../../core/amqp/index.ts';
import { accessErrors, describeClient } from '../../access/index.ts';
import { FormatGate, type FeatureFormats } from '../../format-gate.ts';
import type { Connection } from '../connection.ts';
import type { ConnectionContext } from '../connection-context.ts';
import type { Protocol, ProtocolHandler } from '../protocol-handler.ts';
import { AmqpHandler, type AmqpHandlerDeps } from './amqp-handler.ts';
import type { AmqpClient, AmqpService } from './amqp-service.ts';
import { Containers } from './containers.ts';
import type { AmqpContext } from './context.ts';
import { amqpConnectionErrors } from './errors.ts';
import { LiteralWarnings } from './literal-warnings.ts';

export type AmqpProtocolDeps = Pick<
  AmqpContext,
  'options' | 'amqp' | 'admission' | 'destinations' | 'intake'
> &
  Pick<AmqpHandlerDeps, 'containerId' | 'version' | 'peerReference'> &
  Readonly<{
    /** False if this server has no AMQP listener. Its stores then keep their format. */
    isEnabled: boolean;
    formats: FeatureFormats;
  }>;

export class AmqpProtocol implements Protocol, AmqpService {
  readonly isEnabled: boolean;
  readonly #context: AmqpContext;
  readonly #handlerDeps: AmqpHandlerDeps;
  readonly #gate: FormatGate;
  readonly #formats: FeatureFormats;
  #isOpen = false;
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
    this.isEnabled = deps.isEnabled;
    this.#context = context;
    this.#formats = formats;
    this.#gate = new FormatGate({
      ...common,
      formats,
      feature: () => 'amqp',
      warning: (whyNot) => ({ code: 'LS_AMQP_WAITS', text: amqpConnectionErrors.LS_AMQP_WAITS(whyNot) }),
      onRefused: () => this.#readWaiting(),
    });
    this.#handlerDeps = {
      ...{ context, waiting, containerId, version, peerReference },
      containers: this.#containers,
      gate: this,
      onOutput: (engine) => this.#onOutput(engine),
    };
  }

  get isOpen(): boolean {
    return this.#isOpen;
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
    if (!this.isEnabled) return;
    if (this.#formats.has('amqp')) this.#open();
    else void this.#gate.open(() => this.#open());
  }

  #open(): void {
    this.#gate.clear('AMQP clients are now served');
    this.#isOpen = true;
    this.#readWaiting();
  }

  #readWaiting(): void {
    const { waiting } = this.#handlerDeps;
    // The other plugins must know of the claim before a client is read.
    this.#context.clock.soon(() => {
      for (const connection of [...waiting]) connection.read();
      if (this.#isOpen) waiting.clear();
    });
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
    this.#isOpen = false;
    this.#gate.clear();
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
