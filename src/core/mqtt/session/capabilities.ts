/**
 * Capabilities that a server can be configured not to offer: retained messages, higher qualities of service, and
 * client IDs for clients without one. The CONNACK tells clients of MQTT 5. Clients that use one of them
 * anyway are disconnected. Source: MQTT 5.0 §3.2.2.3.4, §3.2.2.3.5; MQTT 3.1.1 §3.1.3.1.
 */
import { mqttErrors } from '../errors.ts';
import type { ConnackProperties } from '../packet-writer.ts';
import { REASON, type Reason } from '../reasons.ts';

export type Capabilities = Readonly<{
  qosMax: 0 | 1 | 2;
  isRetainAvailable: boolean;
  /** Clients without a client ID are assigned one. */
  assignsClientIds: boolean;
}>;

/** Returns null if the message may be published. */
export function unsupportedUse(
  { qos, isRetained }: Readonly<{ qos: number; isRetained: boolean }>,
  { qosMax, isRetainAvailable }: Capabilities,
): Readonly<{ reason: Reason; text: string }> | null {
  if (qos > qosMax)
    return {
      reason: REASON.qosNotSupported,
      text: mqttErrors.LS_MQTT_NOT_OFFERED(`a message with QoS ${qos}`, `mqtt.qosMax is ${qosMax}`),
    };
  if (isRetained && !isRetainAvailable)
    return {
      reason: REASON.retainNotSupported,
      text: mqttErrors.LS_MQTT_NOT_OFFERED('a message to retain', 'mqtt.retainAvailable is false'),
    };
  return null;
}

/** Returns the properties for the CONNACK: only those that differ from the specification's defaults. */
export const capabilityProperties = ({ qosMax, isRetainAvailable }: Capabilities): ConnackProperties => ({
  ...(qosMax === 2 ? {} : { qosMax }),
  ...(isRetainAvailable ? {} : { isRetainAvailable }),
});
