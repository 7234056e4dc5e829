/** The traffic of a client or user, and the orders in which the API, `lockstep` and the web console list the busiest. */

/** `bytes`: of the messages, without the framing of their protocol. The rates are those of the last 10 to 20 s. */
export type Flow = Readonly<Record<'messages' | 'bytes' | 'messagesPerSecond' | 'bytesPerSecond', number>>;

/** `in`: what the server has received. `out`: what it has sent. */
export type Traffic = Readonly<Record<'in' | 'out', Flow>>;

export const NO_FLOW: Flow = { messages: 0, bytes: 0, messagesPerSecond: 0, bytesPerSecond: 0 };

/** The highest number comes first. */
export const TRAFFIC_SORTS = {
  in: ['in', 'messagesPerSecond'],
  out: ['out', 'messagesPerSecond'],
  'bytes-in': ['in', 'bytesPerSecond'],
  'bytes-out': ['out', 'bytesPerSecond'],
  'total-in': ['in', 'messages'],
  'total-out': ['out', 'messages'],
  'total-bytes-in': ['in', 'bytes'],
  'total-bytes-out': ['out', 'bytes'],
} as const satisfies Record<string, readonly [keyof Traffic, keyof Flow]>;

export type TrafficSort = keyof typeof TRAFFIC_SORTS;

export const isTrafficSort = (name: string | null): name is TrafficSort =>
  name !== null && Object.hasOwn(TRAFFIC_SORTS, name);

export function trafficValue(traffic: Traffic, sort: TrafficSort): number {
  const [direction, key] = TRAFFIC_SORTS[sort];
  return traffic[direction][key];
}

export const addFlows = (a: Flow, b: Flow): Flow => ({
  messages: a.messages + b.messages,
  bytes: a.bytes + b.bytes,
  messagesPerSecond: Math.round((a.messagesPerSecond + b.messagesPerSecond) * 100) / 100,
  bytesPerSecond: a.bytesPerSecond + b.bytesPerSecond,
});

/** By the rate of messages, and then by their number. */
export const isBusier = (a: Flow, b: Flow): boolean =>
  (a.messagesPerSecond - b.messagesPerSecond || a.messages - b.messages) > 0;
