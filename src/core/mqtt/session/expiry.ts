/** Expiry times of messages, and the time left until then. Source: MQTT 5.0 §3.3.2.3.3. */

/** The most that a PUBLISH can state. An AMQP message may expire later. */
const SECONDS_MAX = 0xffff_ffff;

/** Limits a message's expiry; null: it never expires. `max`: 0 for no limit. */
export const cappedExpiry = (seconds: number | null, max: number): number | null =>
  max === 0 ? seconds : Math.min(seconds ?? max, max);

/**
 * The seconds left at `now` (pair time), as sent to a subscriber; null if the message never expires. Source:
 * MQTT5-3.3.2-6.
 */
export const secondsLeft = (expiresAt: number | null, now: number): number | null =>
  expiresAt === null ? null : Math.min(Math.max(0, Math.ceil((expiresAt - now) / 1000)), SECONDS_MAX);
