/** How a feature with queues of its own, such as forwards, plugs into a server. */
import type { Log } from '../../base/index.ts';
import type { Broker, DeclaredQueue } from '../../core/broker/index.ts';
import type {
  Admission,
  AmqpOptions,
  BrokerPlugin,
  ConnectionContext,
  Destinations,
  Intake,
} from '../connections/index.ts';
import type { ReplicatedMetadata } from '../metadata/index.ts';
import type { QueueDeclarer, DropTotals } from '../queues/index.ts';
import type { Replication } from '../replication/index.ts';

export type PluginHost = Readonly<{
  broker: Broker;
  admission: Admission;
  intake: Intake;
  amqp: AmqpOptions;
  replication: Replication;
  metadata: ReplicatedMetadata;
  declarations: Pick<QueueDeclarer, 'redeclare'>;
  drops: Pick<DropTotals, 'of' | 'sinceActive' | 'countPurged' | 'forget' | 'onEnded'>;
  ensureQueue: Destinations['ensureQueue'];
  pairLabel: () => string;
  /** True while this server is active, and the pair is in quarantine. */
  isActiveInQuarantine: () => boolean;
  log: Log;
}>;

export interface AttachedPlugin extends BrokerPlugin {
  /** All queues are declared. Called each time this server has become active, and after each `redeclare`. */
  declared(): void;
}

export interface ServerPlugin {
  /**
   * The queues to declare while this server is active. A queue of the profile replaces one with the same name. After a
   * change, call `declarations.redeclare`.
   */
  readonly queues: readonly DeclaredQueue[];
  /** Called once, while the server opens. */
  attach(context: ConnectionContext, host: PluginHost): AttachedPlugin;
}
