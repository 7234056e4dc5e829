/** The two ends of a link: its source, and its target or transaction coordinator. Source: AMQP 1.0 §3.5, §4.5.1. */
import { composite, FIELD, optional, withDefault, type CompositeValue } from './composite.ts';
import { OUTCOME_FIELD } from './delivery-state.ts';

const TERMINUS = {
  address: optional(FIELD.string),
  /** 0: nothing is durable; 1: the configuration; 2: also the unsettled state. */
  durable: withDefault(FIELD.uint, 0),
  /** `link-detach`, `session-end`, `connection-close` or `never`. */
  expiryPolicy: withDefault(FIELD.symbol, 'session-end'),
  timeoutSeconds: withDefault(FIELD.uint, 0),
  isDynamic: FIELD.flag,
  nodeProperties: FIELD.fields,
};

export const SOURCE = composite('source', {
  ...TERMINUS,
  /** `move` or `copy`. */
  distributionMode: optional(FIELD.symbol),
  /** Each value should be a described one, whose descriptor names the kind of filter. */
  filters: FIELD.fields,
  defaultOutcome: optional(OUTCOME_FIELD),
  outcomes: FIELD.symbols,
  capabilities: FIELD.symbols,
});
export const TARGET = composite('target', { ...TERMINUS, capabilities: FIELD.symbols });
export const COORDINATOR = composite('coordinator', { capabilities: FIELD.symbols });

export type AmqpSource = CompositeValue<typeof SOURCE>;
export type AmqpTarget = CompositeValue<typeof TARGET>;
export type AmqpCoordinator = CompositeValue<typeof COORDINATOR>;

/** Each returns a terminus whose other fields have their defaults. */
export const amqpSource = (fields: Partial<AmqpSource> = {}): AmqpSource => SOURCE.create(fields);
export const amqpTarget = (fields: Partial<AmqpTarget> = {}): AmqpTarget => TARGET.create(fields);
export const amqpCoordinator = (capabilities: readonly string[]): AmqpCoordinator =>
  COORDINATOR.create({ capabilities });
