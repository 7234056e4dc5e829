/** The limits for the size and the levels of a topic, which hold for every protocol. */

/** Limits for topic names and filters. */
export type TopicLimits = Readonly<{
  /** In UTF-8. */
  bytesMax: number;
  levelsMax: number;
}>;

export const topicLimitErrors = {
  LS_MQTT_TOPIC: (size: string, limit: string) =>
    `used a topic of ${size}, but ${limit}. Use a shorter topic, or raise the limit`,
} as const;

/** Returns an error text for the log if a topic name, filter or group is too long; otherwise null. */
export function excessOf(topic: string, { bytesMax, levelsMax }: TopicLimits): string | null {
  // A character takes at most three bytes.
  const bytes = topic.length * 3 <= bytesMax ? 0 : Buffer.byteLength(topic);
  if (bytes > bytesMax)
    return topicLimitErrors.LS_MQTT_TOPIC(`${bytes} bytes`, `mqtt.topicSizeMax is ${bytesMax}`);
  const levels = topic.length < levelsMax ? 0 : levelsOf(topic);
  return levels > levelsMax
    ? topicLimitErrors.LS_MQTT_TOPIC(`${levels} levels`, `mqtt.topicLevelsMax is ${levelsMax}`)
    : null;
}

function levelsOf(topic: string): number {
  let levels = 1;
  for (let at = topic.indexOf('/'); at !== -1; at = topic.indexOf('/', at + 1)) levels += 1;
  return levels;
}
