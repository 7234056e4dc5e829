/** Plugs the forwards into a server: its queues, its journal and its connections. */
import { required } from '../../../base/index.ts';
import type { DeclaredQueue } from '../../../core/broker/index.ts';
import type { Forwards } from '../options.ts';
import { seq } from '../../../core/pair/index.ts';
import { epochAt } from '../../../core/replication/index.ts';
import type { Forwarding } from '../ports.ts';
import type { ConnectionContext } from '../../../runtime/connections/index.ts';
import type { PluginHost, ServerPlugin } from '../../../runtime/server/index.ts';
import { ForwardAdmin } from './forward-admin.ts';
import { ForwardManager, forwardQueues } from './forward-manager.ts';

export class ForwardsPlugin implements ServerPlugin {
  readonly #forwarding: Forwarding;
  readonly #hidesBodies: () => boolean;
  #options: Forwards;
  #manager: ForwardManager | null = null;
  #admin: ForwardAdmin | null = null;

  constructor(options: Forwards, forwarding: Forwarding, hidesBodies = (): boolean => false) {
    this.#hidesBodies = hidesBodies;
    this.#options = options;
    this.#forwarding = forwarding;
  }

  get queues(): readonly DeclaredQueue[] {
    return forwardQueues(this.#options);
  }

  /** Replaces the forwards, whether this server is active or not. Resolves as `ForwardManager.changed`. */
  async change(options: Forwards): Promise<void> {
    this.#options = options;
    await this.#manager?.changed();
  }

  /** What operators see and do. Exists once the server is open. */
  get admin(): ForwardAdmin {
    return required(this.#admin, 'the forwards of an open server');
  }

  attach(context: ConnectionContext, host: PluginHost): ForwardManager {
    const { admission, broker, replication, metadata, log } = host;
    const epochOf = (at: number): number => epochAt(replication.replica.store.journal.epochs, seq(at));
    const forwards = new ForwardManager(
      {
        ...{ admission, broker, metadata, log },
        forwards: () => this.#options,
        redeclare: () => host.declarations.redeclare(),
        intake: host.intake,
        amqp: host.amqp,
        forwarding: this.#forwarding,
        hidesBodies: this.#hidesBodies,
        pair: host.pairLabel,
        pairId: () => replication.replica.store.identity.pairId ?? '',
        positionOf: ({ opId: { seq, index } }) => ({ epoch: epochOf(seq), seq, index }),
        claimAt: (at) =>
          replication.replica.store.journal.epochs.findLast(({ firstSeq }) => firstSeq <= at)?.claimId ?? '',
        epochs: () => {
          const { journal, identity } = replication.replica.store;
          return { current: journal.last.epoch, forced: identity.recordSeen?.forced.at(-1)?.epoch ?? 0 };
        },
        ensureQueue: (name) => host.ensureQueue(name) === null,
        disk: () => replication.disk,
        spaceFor: (size) => host.broker.space.spaceFor(size),
      },
      context,
    );
    this.#manager = forwards;
    this.#admin = new ForwardAdmin(forwards, host.drops, host.isActiveInQuarantine);
    return forwards;
  }
}
