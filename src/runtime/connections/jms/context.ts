/** The context of a connection in the JMS layer: what it needs from the server, in addition to what every connection needs. */
import type { Admission } from '../admission.ts';
import type { ConnectionContext } from '../connection-context.ts';
import type { Destinations } from '../destinations.ts';
import type { Intake } from '../intake.ts';
import type { MqttOptions } from '../mqtt/options.ts';
import type { Conversions } from './conversions.ts';
import type { LiteralWarnings } from './literal-warnings.ts';
import type { SharedBudget } from '../memory-budget.ts';
import type { AmqpOptions } from './options.ts';

export interface JmsContext extends ConnectionContext {
  /** Their limits for topics, subscriptions and expiry apply here too. */
  readonly options: MqttOptions;
  readonly amqp: AmqpOptions;
  readonly admission: Admission;
  readonly destinations: () => Destinations;
  readonly intake: () => Intake;
  readonly literalWarnings: LiteralWarnings;
  readonly conversions: Conversions;
  readonly memory: SharedBudget;
  /** Messages of clients without credit that are not stored yet. They outlast their connections. */
  readonly sendQueues: Set<Readonly<{ clientId: string; isDeparted: boolean; drop(why: string): void }>>;
  /** Producers that grant no credit because of backpressure. Each is called when that has ended. */
  readonly paused: Set<Readonly<{ updateCredit(): void }>>;
}
