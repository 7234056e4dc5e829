/**
 * The errors of AMQP peers: the conditions that go on the wire, and the texts for both the peer and the log. The texts
 * contain no address, payload or password.
 */

/** Source: AMQP 1.0 §2.8.15 to §2.8.18, §4.5.8. */
export const CONDITION = {
  internalError: 'amqp:internal-error',
  notFound: 'amqp:not-found',
  unauthorizedAccess: 'amqp:unauthorized-access',
  decodeError: 'amqp:decode-error',
  resourceLimitExceeded: 'amqp:resource-limit-exceeded',
  notAllowed: 'amqp:not-allowed',
  invalidField: 'amqp:invalid-field',
  notImplemented: 'amqp:not-implemented',
  resourceLocked: 'amqp:resource-locked',
  preconditionFailed: 'amqp:precondition-failed',
  resourceDeleted: 'amqp:resource-deleted',
  illegalState: 'amqp:illegal-state',
  frameSizeTooSmall: 'amqp:frame-size-too-small',
  connectionForced: 'amqp:connection:forced',
  framingError: 'amqp:connection:framing-error',
  windowViolation: 'amqp:session:window-violation',
  errantLink: 'amqp:session:errant-link',
  handleInUse: 'amqp:session:handle-in-use',
  unattachedHandle: 'amqp:session:unattached-handle',
  detachForced: 'amqp:link:detach-forced',
  transferLimitExceeded: 'amqp:link:transfer-limit-exceeded',
  messageSizeExceeded: 'amqp:link:message-size-exceeded',
  stolen: 'amqp:link:stolen',
  unknownTransaction: 'amqp:transaction:unknown-id',
  transactionRollback: 'amqp:transaction:rollback',
  transactionTimeout: 'amqp:transaction:timeout',
} as const;

export const amqpErrors = {
  LS_AMQP_MALFORMED: (clause: string, what: string) =>
    `sent data that is not valid AMQP 1.0: ${what} [§${clause}]`,
  LS_AMQP_UNEXPECTED: (clause: string, what: string) => `violated AMQP 1.0: ${what} [§${clause}]`,
  LS_AMQP_HEADER: (protocol: string, remedy: string) =>
    `uses ${protocol}, but this port is for AMQP 1.0. ${remedy}`,
  LS_AMQP_UNSUPPORTED: (what: string, remedy: string) =>
    `asked for ${what}, which this server does not support. ${remedy}`,
  LS_AMQP_LIMIT: (what: string, limit: string, remedy: string) => `${what}, but ${limit}. ${remedy}`,
} as const;

export type AmqpErrorCode = keyof typeof amqpErrors;

/** A peer broke the protocol or passed a limit. */
export class AmqpViolation extends Error {
  override name = 'AmqpViolation';
  readonly code: AmqpErrorCode;
  /** The condition that the peer gets. */
  readonly condition: string;

  constructor(code: AmqpErrorCode, condition: string, text: string) {
    super(text);
    this.code = code;
    this.condition = condition;
  }
}

/** The bytes don't have the format that the specification requires. `clause`: its section, such as `3.2`. */
export const malformedAmqp = (
  clause: string,
  what: string,
  condition: string = CONDITION.decodeError,
): AmqpViolation =>
  new AmqpViolation('LS_AMQP_MALFORMED', condition, amqpErrors.LS_AMQP_MALFORMED(clause, what));

/** The frame is readable, but the peer may not send it, at least not at this point. */
export const unexpectedAmqp = (
  clause: string,
  what: string,
  condition: string = CONDITION.illegalState,
): AmqpViolation =>
  new AmqpViolation('LS_AMQP_UNEXPECTED', condition, amqpErrors.LS_AMQP_UNEXPECTED(clause, what));

export const overAmqpLimit = (
  condition: string,
  ...text: Parameters<typeof amqpErrors.LS_AMQP_LIMIT>
): AmqpViolation => new AmqpViolation('LS_AMQP_LIMIT', condition, amqpErrors.LS_AMQP_LIMIT(...text));

export const unsupportedAmqp = (what: string, remedy: string): AmqpViolation =>
  new AmqpViolation(
    'LS_AMQP_UNSUPPORTED',
    CONDITION.notImplemented,
    amqpErrors.LS_AMQP_UNSUPPORTED(what, remedy),
  );
