/** Conversations without broker and network. By default, the server allows everything. */
import {
  NEVER_EXPIRES,
  NO_PROPERTIES,
  type MessageContent,
  type Session,
} from '../../../../src/core/broker/index.ts';
import { Qos2State } from '../../../../src/core/broker/sessions/qos2-state.ts';
import {
  MqttSession,
  MqttViolation,
  type ClientReply,
  type Connect,
  type SessionEffect,
  type TopicPermissions,
  type SessionLimits,
  type MqttSessionDeps,
} from '../../../../src/core/mqtt/index.ts';
import { connect } from '../packets.ts';

export const NOW = 1_700_000_000_000;

export const limits: SessionLimits = {
  packetSizeMax: 1_048_576,
  receiveMax: 65_535,
  aliasMax: 0,
  sessionExpirySecondsMax: NEVER_EXPIRES,
  messageExpirySecondsMax: 0,
  keepAliveSecondsMax: 0,
  topic: { bytesMax: 65_535, levelsMax: 65_536 },
  subscriptionsMax: 1_000,
  whenDenied: 'disconnect',
  untypedPayload: 'bytes',
  capabilities: { qosMax: 2, isRetainAvailable: true, assignsClientIds: true },
};

export type More = Partial<Omit<MqttSessionDeps, 'limits'>> & Readonly<{ limits?: Partial<SessionLimits> }>;

export const fresh = ({ limits: changed, ...more }: More = {}): MqttSession =>
  new MqttSession({
    spareClientId: 'spare',
    topicPrefix: '',
    queue: { messages: 5, bytes: 1e9, whenFull: 'dropOldest' },
    mechanisms: { begin: () => null },
    publishCache: null,
    admission: { whyNot: () => null, withTimes: (content) => content, retainedLimitFor: () => null },
    warn: () => undefined,
    ...more,
    limits: { ...limits, ...changed },
  });

/** An anonymous client may do everything. */
export const permitted = (more: Partial<TopicPermissions> = {}): TopicPermissions => ({
  user: null,
  mustBeClean: false,
  mayPublish: () => true,
  maySubscribe: () => true,
  ...more,
});

export type Opened = Pick<Session, 'isDurable' | 'qos2' | 'subscriptions'>;

export const opened = (isDurable: boolean, more: Partial<Opened> = {}): Opened => ({
  isDurable,
  qos2: new Qos2State(),
  subscriptions: new Map(),
  ...more,
});

/** Returns a connected client, by default with MQTT 3.1.1. Its session is durable if it is not clean. */
export function connected(
  packet: Partial<Connect> = {},
  more: More &
    Readonly<{
      session?: Partial<Opened>;
      isPresent?: boolean;
      permissions?: Partial<TopicPermissions>;
    }> = {},
): MqttSession {
  const { session: had, isPresent = false, permissions, ...deps } = more;
  const session = fresh(deps);
  session.step(connect(packet), NOW);
  session.admitted(permitted(permissions));
  const isDurable = packet.isClean === false;
  session.opened({ type: 'opened', isPresent, isDurable }, opened(isDurable, had));
  return session;
}

/** The parameters of `connected` for MQTT 5. */
export const v5 = { level: 5 } as const;

export const content: MessageContent = {
  address: 't',
  payload: Buffer.from('m'),
  qos: 1,
  isRetained: false,
  properties: NO_PROPERTIES,
  expiresAt: null,
};

/** Returns the code, reason and message of the violation. */
export function violationOf(act: () => unknown): string {
  try {
    act();
  } catch (failure) {
    if (failure instanceof MqttViolation)
      return `${failure.code} 0x${failure.reason.toString(16)} ${failure.message}`;
  }
  return 'none';
}

export const opOf = (effect: SessionEffect) =>
  effect.type === 'open' || effect.type === 'propose' ? effect.op : null;

/**
 * Returns the bytes for the client in hexadecimal. For a closed connection, returns the last bytes and the
 * code.
 */
export const bytesOf = (effect: SessionEffect | ClientReply): string => {
  if (effect.type === 'reply') return effect.bytes.toString('hex');
  if (effect.type === 'close') return `${effect.finalBytes?.toString('hex') ?? 'none'} ${effect.code}`;
  return effect.type;
};

/** Returns the answer to a packet if its proposed operation has this outcome. */
export const responseOf = (
  session: MqttSession,
  effect: SessionEffect,
  outcome: Parameters<MqttSession['committed']>[1] = { type: 'applied' },
): string =>
  effect.type === 'propose' && effect.pendingAck !== null
    ? bytesOf(session.committed(effect.pendingAck, outcome))
    : bytesOf(effect);
