/** What the answers of another MQTT broker mean for a forward. */
import { REASON, REASONS, type Connack } from '../../../core/mqtt/index.ts';
import type { Trouble } from '../../../core/forwards/index.ts';
import type { Forward } from '../../../core/forwards/options.ts';

/** Answers after which the same message or connection may work later. Source: MQTT 5.0 §2.4. */
const LATER: readonly number[] = [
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
];

/** Answers that do not show whether the message is at fault. */
const UNCLEAR: readonly number[] = [REASON.unspecifiedError, REASON.implementationSpecificError];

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

const ADVICE: Readonly<Record<number, string>> = {
  [REASON.badUserNameOrPassword]: 'Check user and passwordFile.',
  [REASON.notAuthorized]: 'Check user, passwordFile and the permissions at the other broker.',
  [REASON.clientIdentifierNotValid]: 'Set mqtt.clientId to a client ID that the other broker accepts.',
  [REASON.banned]: 'Ask the operator of the other broker.',
};

const said = (packet: 'connack' | 'puback' | 'disconnect', code: number, reasonString: string): string => {
  const name = REASONS[packet].get(code) ?? `reason 0x${code.toString(16)}`;
  return reasonString === '' ? name : `${name}, ${reasonString}`;
};

/** Returns why the forward can't use the connection; null if it can. */
export function whyNotAccepted(
  where: string,
  { code, reasonString, qosMax }: Connack,
  { mqtt }: Forward,
): Trouble | null {
  const reason = connectReason(code);
  if (reason !== REASON.success)
    return {
      kind: LATER.includes(reason) ? 'later' : 'setUp',
      why: `${where} refuses the connection (${said('connack', reason, reasonString)})`,
      todo: LATER.includes(reason)
        ? ''
        : (ADVICE[reason] ?? 'Compare this forward with what the other broker allows.'),
    };
  if (qosMax >= Number(mqtt.qos)) return null;
  const todo =
    qosMax === 0 ? 'Forward to a broker that confirms messages.' : 'Set mqtt.qos: 1 in this forward.';
  return { kind: 'setUp', why: `${where} does not support QoS ${mqtt.qos}`, todo };
}

/** `isOfMessage`: it may have done so because of the last message. */
export const disconnectedBy = (
  where: string,
  reason: number,
  reasonString: string,
): Readonly<{ trouble: Trouble; isOfMessage: boolean }> => ({
  trouble: {
    kind: 'later',
    why: `${where} closed the connection (${said('disconnect', reason, reasonString)})`,
    todo: '',
  },
  isOfMessage: !LATER.includes(reason),
});

/**
 * The meaning of a PUBACK or PUBREC. `taken`: even if nobody has subscribed there. `later`: it may be sent
 * again on another connection. `unclear`: the same, but only a few times.
 */
export const verdictOn = (reason: number): 'taken' | 'later' | 'unclear' | 'refused' => {
  if (reason < 0x80) return 'taken';
  if (UNCLEAR.includes(reason)) return 'unclear';
  return LATER.includes(reason) ? 'later' : 'refused';
};

export const whyRefused = (reason: number, reasonString: string): string =>
  said('puback', reason, reasonString);
