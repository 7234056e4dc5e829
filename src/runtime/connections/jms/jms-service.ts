/**
 * The JMS layer in one server: the broker's rules for all protocols but MQTT. This file has the data that their
 * connections share, and what concerns all of them. Nothing in this directory knows a protocol's frames.
 */
import type { MemoryUse } from '../../../reports/index.ts';
import { Conversions } from './conversions.ts';
import { required, type JmsProtocol } from '../../../base/index.ts';
import { accessErrors, describeClient } from '../../access/index.ts';
import type { Connection } from '../connection.ts';
import type { ConnectionContext } from '../connection-context.ts';
import type { ProtocolHandler } from '../protocol-handler.ts';
import type { Protocol } from '../protocol.ts';
import type { JmsClient } from './jms-client.ts';
import type { JmsHandlerDeps } from './jms-handler.ts';
import { Containers } from './containers.ts';
import type { JmsContext } from './context.ts';
import { LiteralWarnings } from './literal-warnings.ts';
import { ResourceManager } from './resource-manager.ts';

const BLOCKED_LISTED_MAX = 10;

/** A protocol on this layer. */
export type WireProtocol = Pick<
  Protocol,
  'createHandler' | 'delivered' | 'drain' | 'collectSends' | 'undrained' | 'end'
>;

export type JmsServiceDeps = Pick<
  JmsContext,
  'options' | 'amqp' | 'admission' | 'destinations' | 'intake' | 'memory'
> &
  Pick<JmsHandlerDeps, 'containerId' | 'version' | 'peerReference'> &
  Readonly<{
    /** False if this server has only MQTT listeners. */
    isEnabled: boolean;
    /** See `ResourceManager`. */
    forcedSeq: () => number;
    protocols: Readonly<Record<JmsProtocol, (deps: JmsHandlerDeps) => WireProtocol>>;
  }>;

export class JmsService implements Protocol {
  readonly isEnabled: boolean;
  readonly xa: ResourceManager;
  readonly #context: JmsContext;
  readonly #containers = new Containers();
  readonly #protocols: ReadonlyMap<string, WireProtocol>;

  constructor(deps: JmsServiceDeps, common: ConnectionContext) {
    const { options, amqp, destinations, containerId, version, peerReference } = deps;
    const context = {
      ...common,
      options,
      amqp,
      admission: deps.admission,
      destinations,
      intake: deps.intake,
      literalWarnings: new LiteralWarnings(common),
      conversions: new Conversions(),
      memory: deps.memory,
      paused: new Set<never>(),
      sendQueues: new Set<never>(),
    };
    this.isEnabled = deps.isEnabled;
    this.#context = context;
    this.xa = new ResourceManager(context, deps.forcedSeq);
    const handlerDeps = {
      context,
      containerId,
      version,
      peerReference,
      containers: this.#containers,
      xa: this.xa,
    };
    this.#protocols = new Map(
      Object.entries(deps.protocols).map(([name, create]) => [name, create(handlerDeps)]),
    );
  }

  /** The first of the clients that are not read, because too many of their messages wait. */
  get blockedClients(): Readonly<{ clientId: string; why: string }>[] {
    const blocked = [];
    for (const client of this.#context.sendQueues.size === 0 ? [] : this.clients()) {
      const why = client.whyNotRead();
      if (why !== null && blocked.push({ clientId: client.containerId, why }) === BLOCKED_LISTED_MAX) break;
    }
    return blocked;
  }

  /** That of messages or of links, whichever is nearer to its limit. */
  get memoryUse(): MemoryUse | null {
    const [messages, links] = [this.#context.memory.report(), this.#context.linkMemory.report()];
    const fill = (use: MemoryUse | null): number => (use === null ? 0 : use.bytes / use.bytesMax);
    return links !== null && fill(links) > fill(messages) ? { isForSubscriptions: true, ...links } : messages;
  }

  get size(): number {
    return this.#containers.size;
  }

  get counts(): Containers['counts'] {
    return this.#containers.counts;
  }

  /** Returns the connected clients. They can connect and leave during the iteration. */
  clients(): Iterable<JmsClient> {
    return this.#containers.all();
  }

  clientsOf(containerId: string): readonly JmsClient[] {
    return this.#containers.of(containerId);
  }

  createHandler(connection: Connection): ProtocolHandler {
    return required(
      this.#protocols.get(connection.listener.protocol),
      'the protocol of a listener',
    ).createHandler(connection);
  }

  delivered(): void {
    if (this.size > 0) for (const protocol of this.#protocols.values()) protocol.delivered?.();
  }

  async drain(): Promise<void> {
    await Promise.all(Array.from(this.#protocols.values(), async (protocol) => protocol.drain?.()));
  }

  async collectSends(): Promise<void> {
    await Promise.all(Array.from(this.#protocols.values(), async (protocol) => protocol.collectSends?.()));
  }

  undrained(): void {
    for (const protocol of this.#protocols.values()) protocol.undrained?.();
  }

  resumed(): void {
    for (const producer of this.#context.paused) producer.updateCredit();
  }

  end(): void {
    this.#context.conversions.clear();
    this.xa.open.clear();
    for (const protocol of this.#protocols.values()) protocol.end?.();
    for (const sends of this.#context.sendQueues) sends.drop('this server is no longer active');
  }

  /** Ends the links that the rules no longer allow, and suspends such durable subscriptions. Their messages stay. */
  *reviewAccess(warn: (code: string, text: string) => void): Generator<number> {
    const { broker, clientAdmission, destinations } = this.#context;
    const { access } = clientAdmission;
    for (const client of this.#containers.all()) yield* client.reviewAccess();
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
        destinations().subscriptions.suspend(queue);
      }
      yield 1;
    }
  }
}
