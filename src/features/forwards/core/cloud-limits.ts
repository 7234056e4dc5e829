/**
 * The limits of cloud MQTT services. Some close the connection or stay silent when a client exceeds a limit, so a
 * forward never does. The figures are from the vendors' manuals, and they change. docs/features/forwards.md
 * says what was tested.
 */
import type { Forward } from './forward-options.ts';
import { mappedTopic } from './topic-template.ts';

export type CloudLimits = Readonly<{
  /** For display. */
  name: string;
  inFlightMax: number;
  /** Messages per second; 0: no limit. */
  rateMax: number;
  /** Bytes per second; 0: no limit. */
  rateSizeMax: number;
  /** The time between two connections of one client. */
  connectPauseMs: number;
  /** Bytes. A single message may exceed `inFlightSizeMax`. */
  inFlightSizeMax: number;
  payloadMax: number;
  retainedPayloadMax: number;
  topicMax: number;
  /** Slashes in a topic. */
  slashesMax: number;
  /** The start of a topic that does not count for these two limits. */
  freePrefix: RegExp | null;
  /** Filters in one SUBSCRIBE. */
  filtersMax: number;
  clientIdMax: number;
  keepAliveSecondsMax: number;
  hasQos2: boolean;
  hasMqtt5: boolean;
  hasWill: boolean;
}>;

const PLAIN: CloudLimits = {
  name: 'the other broker',
  inFlightMax: Infinity,
  rateMax: 0,
  rateSizeMax: 0,
  connectPauseMs: 0,
  inFlightSizeMax: Infinity,
  payloadMax: Infinity,
  retainedPayloadMax: Infinity,
  topicMax: 0xffff,
  slashesMax: Infinity,
  freePrefix: null,
  filtersMax: Infinity,
  clientIdMax: Infinity,
  keepAliveSecondsMax: Infinity,
  hasQos2: true,
  hasMqtt5: true,
  hasWill: true,
};

const KIB = 1024;

export const CLOUD_LIMITS: Readonly<Record<Forward['mqtt']['dialect'], CloudLimits>> = {
  plain: PLAIN,
  'aws-iot': {
    ...PLAIN,
    name: 'AWS IoT Core',
    inFlightMax: 100,
    rateMax: 100,
    rateSizeMax: 512 * KIB,
    connectPauseMs: 1_000,
    payloadMax: 128 * KIB,
    topicMax: 256,
    slashesMax: 7,
    freePrefix: /^\$aws\/rules\/[^/]+\//,
    filtersMax: 8,
    clientIdMax: 128,
    keepAliveSecondsMax: 1200,
    hasQos2: false,
  },
  'azure-iot-hub': {
    ...PLAIN,
    name: 'Azure IoT Hub',
    payloadMax: 256 * KIB,
    keepAliveSecondsMax: 1177,
    hasQos2: false,
    hasMqtt5: false,
    hasWill: false,
  },
  'azure-event-grid': {
    ...PLAIN,
    name: 'Azure Event Grid',
    inFlightMax: 100,
    rateMax: 100,
    // The limit is 1 MB. Packets can arrive closer together than they were sent.
    rateSizeMax: 900 * KIB,
    connectPauseMs: 1_000,
    inFlightSizeMax: 64 * KIB,
    payloadMax: 512 * KIB,
    retainedPayloadMax: 64 * KIB,
    topicMax: 256,
    slashesMax: 14,
    filtersMax: 10,
    clientIdMax: 128,
    keepAliveSecondsMax: 1160,
    hasQos2: false,
  },
};

/** The text before a field that is the value of a property for Azure IoT Hub. */
const PROPERTY_VALUE = /\/messages\/events\/.*=[^&]*$/;

/** Returns the topic that a message gets at the other broker. */
export const remoteTopicFor = ({ topic: template, mqtt }: Forward, topic: string): string =>
  mqtt.dialect === 'azure-iot-hub'
    ? mappedTopic(template, topic, (value, before) =>
        PROPERTY_VALUE.test(before) ? encodeURIComponent(value) : value,
      )
    : mappedTopic(template, topic);

/** Returns why the service would refuse such a message; null if it would accept it. */
export function whyOverCloudLimits(
  limits: CloudLimits,
  fullTopic: string,
  payloadBytes: number,
  isRetained = false,
): string | null {
  const { name, payloadMax, retainedPayloadMax, topicMax, slashesMax, freePrefix } = limits;
  const topic = freePrefix === null ? fullTopic : fullTopic.replace(freePrefix, '');
  if (payloadBytes > payloadMax) return `${name} accepts payloads of up to ${payloadMax / KIB} KiB`;
  if (isRetained && payloadBytes > retainedPayloadMax)
    return `${name} accepts retained payloads of up to ${retainedPayloadMax / KIB} KiB`;
  if (Buffer.byteLength(topic) > topicMax) return `${name} accepts topics of up to ${topicMax} bytes`;
  if (topic.length > slashesMax && topic.split('/').length - 1 > slashesMax)
    return `${name} accepts topics with up to ${slashesMax} slashes`;
  return null;
}
