/** A generated JMS program, as Program.java reads it, and the options of ActiveMQ's client that it may have. */
import type { SimRandom } from '../../../src/verify/simulator/time/sim-random.ts';

/** An option that is false or undefined is left out. In a destination, `@` stands for the run's own name. */
export type Options = Readonly<Record<string, string | number | boolean | undefined>>;
export type Step = Readonly<{ verb: string; name: string; options: Options }>;

export const MODES = ['transacted', 'auto', 'client', 'dupsOk', 'individual'] as const;
export type Mode = (typeof MODES)[number];

const pairsOf = (options: Options): string[] =>
  Object.entries(options).flatMap(([key, value]) =>
    value === undefined || value === false ? [] : `${key}=${value}`,
  );

export const stepText = ({ verb, name, options }: Step, separator = ' '): string =>
  [verb, name, ...pairsOf(options)].join(separator);

export const programText = (steps: readonly Step[]): string =>
  steps.map((step, n) => `${String(n).padStart(3)} ${stepText(step)}`).join('\n');

export const query = (options: Options): string => pairsOf(options).join('&');

export const sometimes = <T>(random: SimRandom, chance: number, list: readonly T[]): T | undefined =>
  random.chance(chance) ? random.oneOf(list) : undefined;

export function clientOptions(random: SimRandom) {
  const delayMs = random.oneOf([0, 5]);
  return {
    'jms.prefetchPolicy.all': sometimes(random, 0.65, [0, 1, 2, 10]),
    'jms.optimizeAcknowledge': random.chance(0.2),
    'jms.nonBlockingRedelivery': random.chance(0.2),
    'jms.messagePrioritySupported': random.chance(0.2),
    'jms.redeliveryPolicy.maximumRedeliveries': random.oneOf([0, 1, 2, 6, -1]),
    'jms.redeliveryPolicy.initialRedeliveryDelay': delayMs,
    'jms.redeliveryPolicy.redeliveryDelay': delayMs,
    'jms.useAsyncSend': random.chance(0.3),
    'jms.alwaysSyncSend': random.chance(0.1),
    'jms.producerWindowSize': sometimes(random, 0.5, [1_024, 20_000]),
    'jms.useCompression': random.chance(0.2),
    trackMessages: random.chance(0.3),
  };
}

export type ClientOptions = ReturnType<typeof clientOptions>;

/** The resource adapter gets no messages without a prefetch. */
export const adapterQuery = (options: ClientOptions): string =>
  query({ ...options, 'jms.prefetchPolicy.all': options['jms.prefetchPolicy.all'] || undefined });
