/**
 * Checks a client's message against the limits for retained messages. Source: MQTT 3.1.1 §3.3.1.3;
 * MQTT 5.0 §3.3.1.3.
 */
import { mqttErrors } from '../errors.ts';
import type { MqttSessionDeps } from './deps.ts';

type RetainableMessage = Readonly<{
  address: string;
  payload: Uint8Array;
  properties: Uint8Array;
  isRetained: boolean;
}>;

/**
 * Returns the reason for a refusal, for the log. Null if the message may be retained, or has no retain flag.
 */
export function retainLimitError(
  clientId: string,
  { address, payload, properties, isRetained }: RetainableMessage,
  { limits, retainedExcess }: Pick<MqttSessionDeps, 'limits' | 'retainedExcess'>,
): string | null {
  // An empty message deletes the retained one.
  if (!isRetained || payload.length === 0) return null;
  const candidate = { address, bytes: payload.length + properties.length, publisher: clientId };
  const excess = retainedExcess(candidate, limits.retained);
  if (excess === null) return null;
  const { messages, bytes, perClient } = limits.retained;
  const texts = {
    messages: `mqtt.retainedMessagesMax is ${messages}`,
    bytes: `mqtt.retainedSizeMax is ${bytes} bytes`,
    perClient: `mqtt.retainedPerClientMax is ${perClient}`,
  } as const;
  return mqttErrors.LS_MQTT_RETAINED(texts[excess]);
}
