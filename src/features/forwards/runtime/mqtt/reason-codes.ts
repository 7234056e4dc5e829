/** What the reason codes of another MQTT broker mean for a forward. */
import { REASON, REASONS, type Connack, type ServerAck } from '../../../../core/mqtt/index.ts';
import type { ForwardFailure } from '../../core/index.ts';
import type { Forward } from '../../options.ts';

/** Reason codes after which the same message or connection may work later. Source: MQTT 5.0 §2.4. */
const TEMPORARY: readonly number[] = [
  REASON.serverUnavailable,
  REASON.serverBusy,
  REASON.serverShuttingDown,
  REASON.keepAliveTimeout,
  REASON.sessionTakenOver,
  REASON.messageRateTooHigh,
  REASON.quotaExceeded,
  REASON.administrativeAction,
  REASON.connectionRateExceeded,
  REASON.maximumConnectTime,
  REASON.receiveMaximumExceeded,
  REASON.useAnotherServer,
  REASON.serverMoved,
];

/** Reason codes that confirm a message, even if nobody has subscribed there. */
const CONFIRMED: readonly number[] = [REASON.success, REASON.noMatchingSubscribers];
/** Reason codes that refuse the message itself. */
const REFUSED: readonly number[] = [
  REASON.notAuthorized,
  REASON.topicNameInvalid,
  REASON.packetTooLarge,
  REASON.payloadFormatInvalid,
];

/** Return codes of MQTT 3.1.1 as reasons of MQTT 5. Source: MQTT 3.1.1 table 3.1. */
const RETURN_CODES = [
  REASON.success,
  REASON.unsupportedProtocolVersion,
  REASON.clientIdentifierNotValid,
  REASON.serverUnavailable,
  REASON.badUserNameOrPassword,
  REASON.notAuthorized,
];

/** The code in a CONNACK as a reason of MQTT 5. Some brokers answer in the old form when they refuse MQTT 5. */
const connectReason = (code: number): number =>
  code < 0x80 ? (RETURN_CODES[code] ?? REASON.unspecifiedError) : code;

export const refusesVersion = ({ code }: Connack): boolean =>
  connectReason(code) === REASON.unsupportedProtocolVersion;

/** The will of a forward with `mqtt.status` is retained. */
export const STATUS_ADVICE =
  'mqtt.status needs retained messages at the other broker. Allow them there, or remove this key.';

const ADVICE: Readonly<Record<number, string>> = {
  [REASON.badUserNameOrPassword]: 'Check user and passwordFile.',
  [REASON.notAuthorized]: 'Check user, passwordFile and the permissions at the other broker.',
  [REASON.clientIdentifierNotValid]: 'Set mqtt.clientId to a client ID that the other broker accepts.',
  [REASON.retainNotSupported]: STATUS_ADVICE,
  [REASON.banned]: 'Ask the operator of the other broker.',
  [REASON.useAnotherServer]: 'Add the address of the other server to `to`.',
  [REASON.serverMoved]: 'Enter the new address in `to`.',
};

const reasonText = (
  packet: 'connack' | 'puback' | 'disconnect',
  code: number,
  reasonString: string,
): string => {
  const name = REASONS[packet].get(code) ?? `reason 0x${code.toString(16)}`;
  return reasonString === '' ? name : `${name}, ${reasonString.replaceAll(/\p{C}+/gu, ' ')}`;
};

/** Returns why the forward can't use the connection; null if it can. */
export function whyNotAccepted(
  where: string,
  { code, reasonString, qosMax }: Connack,
  { mqtt }: Forward,
): ForwardFailure | null {
  const reason = connectReason(code);
  const isTemporary = TEMPORARY.includes(reason) && reason !== REASON.serverMoved;
  if (reason !== REASON.success)
    return {
      kind: isTemporary ? 'later' : 'setUp',
      why: `${where} refuses the connection (${reasonText('connack', reason, reasonString)})`,
      todo: ADVICE[reason] ?? (isTemporary ? '' : 'Compare this forward with what the other broker allows.'),
    };
  if (qosMax >= Number(mqtt.qos)) return null;
  const todo =
    qosMax === 0 ? 'Forward to a broker that confirms messages.' : 'Set mqtt.qos: 1 in this forward.';
  return { kind: 'setUp', why: `${where} does not support QoS ${mqtt.qos}`, todo };
}

export const disconnectFailure = (
  where: string,
  { reason, reasonString }: Pick<ServerAck, 'reason' | 'reasonString'>,
): ForwardFailure => ({
  kind: TEMPORARY.includes(reason) ? 'later' : 'unclear',
  why: `${where} closed the connection (${reasonText('disconnect', reason, reasonString)})`,
  todo: TEMPORARY.includes(reason) ? (ADVICE[reason] ?? '') : '',
});

/** Returns null if the PUBACK or PUBREC confirms its message. */
export function whyNotConfirmed(where: string, { reason, reasonString }: ServerAck): ForwardFailure | null {
  if (CONFIRMED.includes(reason)) return null;
  const why = reasonText('puback', reason, reasonString);
  if (REFUSED.includes(reason)) return { kind: 'message', why, todo: '' };
  // A quota may apply to one topic only.
  const kind =
    reason === REASON.quotaExceeded ? 'unavailable' : TEMPORARY.includes(reason) ? 'later' : 'unclear';
  const failure = { kind, why: `${where} refuses a message (${why})`, todo: '' } as const;
  return kind === 'later' ? { ...failure, isPause: true } : failure;
}
