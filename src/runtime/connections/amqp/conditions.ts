/** Words a refusal for an AMQP client. Source: AMQP 1.0 §2.8.15 to §2.8.18, §4.5.8. */
import { amqpError, CONDITION, type AmqpError, type AmqpFields } from '../../../core/amqp/index.ts';
import { Malformed, type Refusal, type RefusalReason } from '../jms/errors.ts';

const CONDITIONS: Readonly<Record<RefusalReason, string>> = {
  denied: CONDITION.unauthorizedAccess,
  invalid: CONDITION.invalidField,
  notFound: CONDITION.notFound,
  limit: CONDITION.resourceLimitExceeded,
  inUse: CONDITION.resourceLocked,
  illegalState: CONDITION.illegalState,
  timeout: CONDITION.transactionTimeout,
  deleted: CONDITION.resourceDeleted,
  unknownTransaction: CONDITION.unknownTransaction,
  rolledBack: CONDITION.transactionRollback,
  unsupported: CONDITION.notImplemented,
  replaced: CONDITION.stolen,
};

export const conditionOf = (why: Refusal): string =>
  why instanceof Malformed ? why.condition : CONDITIONS[why.reason];

export const errorOf = (why: Refusal, info?: AmqpFields): AmqpError =>
  amqpError(conditionOf(why), why.description, info);
