/** A pair in memory that forwards `plant/#` to another broker in memory, on one virtual clock. */
import { SimClock } from '../../../../src/verify/simulator/time/sim-clock.ts';
import { SimRemoteBroker } from '../../../../src/verify/simulator/forwards/sim-remote-broker.ts';
import { MemoryPair, type MemoryPairDeps } from './memory-pair.ts';

export const MINUTE_MS = 60_000;

/** `prepare`: changes the other broker before the pair starts. */
export async function forwardHarness(
  options: MemoryPairDeps['forwards'][string] = {},
  prepare: (remote: SimRemoteBroker) => void = () => undefined,
  more: Partial<MemoryPairDeps> = {},
): Promise<{ clock: SimClock; remote: SimRemoteBroker; pair: MemoryPair }> {
  const clock = new SimClock();
  const remote = new SimRemoteBroker(clock);
  prepare(remote);
  const forwards = { far: { from: ['plant/#'], to: ['mqtt://far'], ...options } };
  return { clock, remote, pair: await MemoryPair.begin({ clock, dial: remote.dial, forwards, ...more }) };
}

/** Messages with rising numbers: `topic=payload`. */
export const numbered = (count: number, from = 0, topic = 'plant/a'): string[] =>
  Array.from({ length: count }, (_, n) => `${topic}=${from + n}`);

export const publishAll = (pair: MemoryPair, messages: readonly string[]): void => {
  for (const message of messages) {
    const [topic = '', payload = ''] = message.split('=');
    pair.publish(topic, payload);
  }
};
