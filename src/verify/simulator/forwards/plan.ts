/** The plan of a forward: random settings for it and for its destination. */
import { required, SERVERS } from '../../../base/index.ts';
import { queueAddress, type DeclaredQueue } from '../../../core/broker/index.ts';
import { forwardsOption, type Forward } from '../../../features/forwards/options.ts';
import type { Forwards } from '../../../features/forwards/options.ts';
import { queuesFrom } from '../../../runtime/queues/index.ts';
import { SENSOR_FILTER } from '../clients/sensor.ts';
import { defaultsOf } from '../pair/sim-pair.ts';
import type { SimRandom } from '../time/sim-random.ts';
import type { AmqpEndpointSettings } from './amqp-endpoint.ts';
import type { BatchEndpointSettings } from './batch-endpoint.ts';
import type { DestinationRefusal } from './destination.ts';
import type { MqttEndpointSettings } from './mqtt-endpoint.ts';

const KINDS = {
  'mqtt5-qos1': { level: 5, qos: '1' },
  'mqtt5-qos2': { level: 5, qos: '2' },
  'mqtt311-qos1': { level: 4, qos: '1' },
  'mqtt311-qos2': { level: 4, qos: '2' },
  database: { kind: 'database', body: 'batch' },
  'http-batch': { kind: 'http', body: 'batch' },
  'http-single': { kind: 'http', body: 'single' },
  kafka: { kind: 'kafka', body: 'kafka' },
  amqp: { isPair: false },
  pair: { isPair: true },
  'queue-amqp': { isPair: false },
  'queue-pair': { isPair: true },
  'queue-mqtt': { level: 5, qos: '2' },
  'queue-database': { kind: 'database', body: 'batch' },
} as const;

/** The queue at an AMQP broker. */
export const REMOTE_QUEUE = 'remote';

export type SimForwardKind = keyof typeof KINDS;
export const SIM_FORWARD_KINDS = Object.keys(KINDS) as SimForwardKind[]; // the keys of a constant object

const isFromQueue = (kind: SimForwardKind): boolean => kind.startsWith('queue-');
export const needsAmqp = (kind: SimForwardKind): boolean => isFromQueue(kind) || 'isPair' in KINDS[kind];

/** The queue that a forward reads. The sensor fills it, and so does a second forward, which fetches. */
type SourcePlan = Readonly<{ queue: DeclaredQueue; fetchName: string; fetchSettings: Forward }>;

export type ForwardPlan = Readonly<{
  /** Also the name of the forward. */
  kind: SimForwardKind;
  settings: Forwards[string];
  endpointSettings: MqttEndpointSettings | BatchEndpointSettings | AmqpEndpointSettings;
  /** Absent if it reads topics. */
  source?: SourcePlan;
  /** The destination's response to bad messages. */
  refusal: DestinationRefusal;
  /** True if the destination must get each message once. */
  isExact: boolean;
  /** True if it must also get them in order. */
  isOrdered?: boolean;
  /** The number of unconfirmed messages that the forward must not exceed. */
  inFlightMax: number;
}>;

// The same keys, each with its default.
const DEFAULTS = defaultsOf(forwardsOption.of) as Forward;

/** The size of a batch, and the window of AMQP, if the profile does not set `inFlightMax`. */
const BATCH_MAX = 1_000;

/** `isLimited`: the queue may have a small limit or an `ageMax`. */
export function drawForwardPlan(random: SimRandom, kind: SimForwardKind, isLimited: boolean): ForwardPlan {
  const plan = drawPlanForTopics(random, kind, isLimited);
  if (!isFromQueue(kind)) return plan;
  const limits = isLimited ? ({ messagesMax: 300, whenFull: 'dropOldest' } as const) : {};
  // With one failure allowed, an outage that counts as one shows as a dead letter.
  const [queue] = queuesFrom({ [kind]: { from: [SENSOR_FILTER], failuresMax: 1, ...limits } });
  const fetch = { from: REMOTE_QUEUE, queue: kind };
  return {
    ...plan,
    settings: { ...plan.settings, from: [queueAddress(kind)] },
    source: {
      queue: required(queue, 'a declared queue'),
      fetchName: `${kind}-fetch`,
      fetchSettings: { ...plan.settings, from: [], to: ['amqp://origin'], amqp: DEFAULTS.amqp, fetch },
    },
  };
}

function drawPlanForTopics(random: SimRandom, kind: SimForwardKind, isLimited: boolean): ForwardPlan {
  const protocol = KINDS[kind];
  const setMax = random.chance(0.5) ? null : random.oneOf([1, 7, 50]);
  const refusal = random.oneOf(['refuse', 'refuse', 'unclear', 'close'] as const);
  const common = {
    ...DEFAULTS,
    from: [SENSOR_FILTER],
    topic: '{{rest.2}}',
    expired: random.oneOf(['auto', 'drop'] as const),
    inFlightMax: setMax ?? DEFAULTS.inFlightMax,
    isInFlightMaxSet: setMax !== null,
    ackTimeout: random.oneOf([1_000, 2_000, 5_000, DEFAULTS.ackTimeout]),
    limits: isLimited ? drawLimits(random) : DEFAULTS.limits,
  };
  const delayMs = random.oneOf([0, 2, 40]);
  if ('isPair' in protocol) {
    const { isPair } = protocol;
    const to = (isPair ? SERVERS : ['destination']).map((host) => `amqp://${host}`);
    return {
      ...{ kind, refusal, isExact: isPair, isOrdered: isPair },
      settings: { ...common, to, amqp: { ...DEFAULTS.amqp, address: REMOTE_QUEUE } },
      endpointSettings: { isPair, credit: random.oneOf([2, 20, 1_000]), answersAfterMs: delayMs },
      inFlightMax: setMax ?? BATCH_MAX,
    };
  }
  if ('kind' in protocol) {
    const { body } = protocol;
    const to = [protocol.kind === 'database' ? 'postgres://destination/site' : 'http://destination'];
    return {
      ...{ kind, refusal, isExact: protocol.kind === 'database' },
      settings: { ...common, to, http: { ...DEFAULTS.http, body } },
      endpointSettings: { kind: protocol.kind, msPerMessage: delayMs },
      inFlightMax: body === 'single' ? 1 : (setMax ?? BATCH_MAX),
    };
  }
  const { level, qos } = protocol;
  // With MQTT 3.1.1, an operator who sets `inFlightMax` must keep it within the limit of the other broker.
  const receiveMax = Math.max(random.oneOf([1, 20, 20, 1_000]), level === 4 ? (setMax ?? 0) : 0);
  const version = level === 5 || random.chance(0.3) ? '5' : '3.1.1';
  return {
    ...{ kind, refusal, isExact: qos === '2' },
    settings: { ...common, to: ['mqtt://destination'], mqtt: { ...DEFAULTS.mqtt, version, qos } },
    endpointSettings: { level, receiveMax, answersAfterMs: delayMs },
    inFlightMax: Math.min(common.inFlightMax, level === 5 ? receiveMax : Infinity),
  };
}

const drawLimits = (random: SimRandom): Forward['limits'] => ({
  ...DEFAULTS.limits,
  messagesMax: random.oneOf([0, 10, 60]),
  ageMax: random.oneOf([0, 0, 5_000]),
  full: random.oneOf(['dropOldest', 'dropNewest'] as const),
});
