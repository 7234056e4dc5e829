/**
 * From CONNECT to CONNACK: what the client asks for, what it gets, and how it is refused. Source: MQTT 3.1.1
 * §3.1, §3.2; MQTT 5.0 §3.1, §3.2.
 */
import { isUtf8 } from '../../../base/index.ts';
import { excessOf, type Op, type OpOutcome, type QueueBounds } from '../../broker/index.ts';
import { MqttViolation, unexpected } from '../errors.ts';
import type { ConnackProperties } from '../packet-writer.ts';
import type { Authentication, Connect } from '../packet.ts';
import type { TopicPermissions } from '../permissions.ts';
import { isMarkedUtf8 } from '../property-reader.ts';
import { isServerReason, REASON, type Reason } from '../reasons.ts';
import { storedProperties } from './stored-properties.ts';
import { ifWithinSize, type SessionClient } from './client.ts';
import type { ClientReply, NegotiatedSettings } from './effect.ts';
import { cappedExpiry } from './expiry.ts';
import { capabilityProperties } from './capabilities.ts';
import type { SessionLimits } from './deps.ts';

type Close = Extract<ClientReply, { type: 'close' }>;

/** How long a server that takes over waits for a client without a keep-alive before it publishes its will. */
const FAILOVER_DELAY_MS = 60_000;

/** Refuses the connection. `text`: for the log. */
export function refuseConnect(
  client: SessionClient,
  reason: Reason,
  { code, text, reasonString }: Readonly<{ code: string; text: string; reasonString?: string }>,
): Close {
  const properties = reasonString === undefined ? {} : { reasonString };
  const finalBytes = ifWithinSize(client, client.writer.refusal(reason, properties));
  return { type: 'close', finalBytes, code, text };
}

/** Returns the reason to send to a client that is waiting for its CONNACK. */
export const connackReason = (reason: Reason): Reason =>
  isServerReason('connack', reason) ? reason : REASON.unspecifiedError;

/**
 * Returns true if a client must be refused because it has no client ID. Other clients without one are
 * assigned one, but in MQTT 3.1.1 they can't have a durable session. MQTT 3.1 always requires a client ID
 * (§3.1 there). Source: MQTT-3.1.3-8; MQTT-3.1.3-6 of both.
 */
export const isClientIdMissing = (
  { level, isV31, clientId, isClean }: Connect,
  { capabilities }: SessionLimits,
): boolean => clientId === '' && (!capabilities.assignsClientIds || (level === 4 && (isV31 || !isClean)));

/** Source: MQTT 5.0 §3.1.3.2.3. Throws `MqttViolation`. */
export function checkWill({ level, will }: Connect, { topic }: Pick<SessionLimits, 'topic'>): void {
  const excess = will === null ? null : excessOf(will.address, topic);
  if (excess !== null) throw new MqttViolation('LS_MQTT_TOPIC', REASON.topicNameInvalid, excess, level);
  if (will === null || !isMarkedUtf8(will.properties) || isUtf8(will.payload)) return;
  const what = 'a will message that is marked as UTF-8 but is not valid UTF-8';
  throw unexpected(5, '3.1.3.2.3', what, REASON.payloadFormatInvalid);
}

/**
 * Returns the keep-alive to use. Only an MQTT 5 client can be given a different value than it requested. Source:
 * MQTT5-3.1.2-21.
 */
function keepAliveOf({ level, keepAliveSeconds }: Connect, { keepAliveSecondsMax }: SessionLimits): number {
  const isLimited = level === 5 && keepAliveSecondsMax !== 0;
  const isTooLong = keepAliveSeconds === 0 || keepAliveSeconds > keepAliveSecondsMax;
  return isLimited && isTooLong ? keepAliveSecondsMax : keepAliveSeconds;
}

const sessionExpiryOf = ({ expirySeconds }: Connect, { sessionExpirySecondsMax }: SessionLimits): number =>
  Math.min(expirySeconds, sessionExpirySecondsMax);

/** Returns the operation to propose for a client that may connect, and the settings of its connection. */
export function openSessionOp(
  { connect }: SessionClient,
  { user, mustBeClean, stamp }: TopicPermissions,
  { limits, queue }: Readonly<{ limits: SessionLimits; queue: QueueBounds }>,
): Readonly<{ op: Extract<Op, { type: 'openSession' }>; settings: NegotiatedSettings }> {
  const { level, clientId, isClean, will, receiveMax } = connect;
  // One and a half times the keep-alive: MQTT-3.1.2-24, MQTT5-3.1.2-22.
  const keepAliveTimeoutMs = keepAliveOf(connect, limits) * 1500;
  const failoverDelayMs = keepAliveTimeoutMs === 0 ? FAILOVER_DELAY_MS : keepAliveTimeoutMs;
  return {
    settings: { level, keepAliveTimeoutMs, receiveMax },
    op: {
      type: 'openSession',
      clientId,
      user,
      isClean: isClean || mustBeClean,
      expirySeconds: sessionExpiryOf(connect, limits),
      queue,
      will:
        will === null
          ? null
          : {
              failoverDelayMs,
              ...will,
              properties: storedProperties(will, level, limits, stamp),
              expirySeconds: cappedExpiry(will.expirySeconds, limits.messageExpirySecondsMax),
            },
    },
  };
}

/** Returns the CONNACK for an accepted client. Source: MQTT-3.2.2-1 to MQTT-3.2.2-3; MQTT 5.0 §3.2.2.3. */
export function connack(
  client: SessionClient,
  { isPresent }: Pick<Extract<OpOutcome, { type: 'opened' }>, 'isPresent'>,
  { limits, authentication }: Readonly<{ limits: SessionLimits; authentication: Authentication | null }>,
): Buffer {
  const { connect, writer } = client;
  const expirySeconds = sessionExpiryOf(connect, limits);
  const keepAliveSeconds = keepAliveOf(connect, limits);
  const responseInformation = connect.wantsResponseInformation ? replyPrefix(connect.clientId) : null;
  const properties: ConnackProperties = {
    ...(expirySeconds === connect.expirySeconds ? {} : { expirySeconds }),
    ...(limits.receiveMax === 0xffff ? {} : { receiveMax: limits.receiveMax }),
    packetSizeMax: limits.packetSizeMax,
    ...capabilityProperties(limits.capabilities),
    ...(client.isIdAssigned ? { assignedClientId: connect.clientId } : {}),
    ...(limits.aliasMax === 0 ? {} : { aliasMax: limits.aliasMax }),
    ...(keepAliveSeconds === connect.keepAliveSeconds ? {} : { keepAliveSeconds }),
    ...(responseInformation === null ? {} : { responseInformation }),
    ...(authentication === null ? {} : { authentication }),
  };
  return writer.connack(isPresent, properties);
}

/**
 * Returns the prefix of the topics for answers to this client. Access rules can reserve them for it
 * (`reply/%c/#`). Null if its client ID can't be a topic level. Source: MQTT 5.0 §3.2.2.3.15, §4.10.1.
 */
const replyPrefix = (clientId: string): string | null =>
  /[/+#]/.test(clientId) ? null : `reply/${clientId}/`;
