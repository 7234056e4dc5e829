/** The states of a delivery, and the errors that they and other frames carry. Source: AMQP 1.0 §2.8.14, §3.4, §4.5. */
import {
  composite,
  FIELD,
  mandatory,
  oneOf,
  optional,
  type CompositeValue,
  type FieldCodec,
} from './composite.ts';
import type { AmqpViolation } from './errors.ts';
import { NO_FIELDS, type AmqpFields } from './value.ts';

const ERROR = composite('error', {
  condition: mandatory(FIELD.symbol),
  description: optional(FIELD.string),
  info: FIELD.fields,
});
export const ERROR_FIELD = optional(oneOf('an error', [ERROR]));

export type AmqpError = CompositeValue<typeof ERROR>;

/** `condition`: one of `CONDITION`. */
export const amqpError = (condition: string, description: string, info: AmqpFields = NO_FIELDS): AmqpError =>
  ERROR.create({ condition, description, info });

/** Returns the error that tells a peer of its violation. */
export const violationError = ({ condition, message, code }: AmqpViolation): AmqpError =>
  amqpError(condition, `the client ${message} [${code}]`);

const accepted = composite('accepted', {});
const released = composite('released', {});

export const ACCEPTED = accepted.create();
export const RELEASED = released.create();

/** Always reads the same object, which saves one for each message. */
const constant = <C extends typeof accepted | typeof released>(type: C, value: CompositeValue<C>): C => ({
  ...type,
  read: (reader) => {
    reader.close(reader.openList());
    return value;
  },
});

const OUTCOMES = [
  constant(accepted, ACCEPTED),
  constant(released, RELEASED),
  composite('rejected', { error: ERROR_FIELD }),
  composite('modified', { isFailed: FIELD.flag, isUndeliverableHere: FIELD.flag, annotations: FIELD.fields }),
  composite('declared', { transactionId: mandatory(FIELD.binary) }),
] as const;

/** A final state. A transaction's coordinator answers `declare` with `declared`. */
export type AmqpOutcome = CompositeValue<(typeof OUTCOMES)[number]>;
export const OUTCOME_FIELD: FieldCodec<AmqpOutcome> = oneOf('an outcome', OUTCOMES);

const STATES = [
  ...OUTCOMES,
  composite('received', { section: mandatory(FIELD.uint), offset: mandatory(FIELD.ulong) }),
  composite('transactionalState', {
    transactionId: mandatory(FIELD.binary),
    outcome: optional(OUTCOME_FIELD),
  }),
] as const;

export type DeliveryState = CompositeValue<(typeof STATES)[number]>;
export const STATE_FIELD: FieldCodec<DeliveryState> = oneOf('a delivery state', STATES);

/** The symbols for the field `outcomes` of a source. */
export const OUTCOME_SYMBOLS = {
  accepted: 'amqp:accepted:list',
  rejected: 'amqp:rejected:list',
  released: 'amqp:released:list',
  modified: 'amqp:modified:list',
} as const;

export const transactionOf = (state: DeliveryState | null): Buffer | null =>
  state?.type === 'transactionalState' ? state.transactionId : null;

/** Returns true if one disposition can stand for both states. */
export const isSameState = (a: DeliveryState, b: DeliveryState): boolean =>
  a === b ||
  (a.type === 'transactionalState' &&
    b.type === 'transactionalState' &&
    a.outcome === b.outcome &&
    a.transactionId.equals(b.transactionId));
