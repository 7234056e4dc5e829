/**
 * Random settings for each run, as an administrator could choose them. A guarantee that holds only with the
 * defaults is worthless. All of them pass the checks of a profile. Source: PROTOCOL.md §4.3; the options of each
 * directory.
 */
import { assert } from '../../../base/index.ts';
import { checkPairOptions, type PairOptions } from '../../../core/pair/index.ts';
import type { MqttOptions } from '../../../runtime/connections/index.ts';
import { defaultMqtt, defaultTiming, type SimPairOptions } from './sim-pair.ts';
import type { SimRandom } from '../time/sim-random.ts';

export type SimSettings = Pick<SimPairOptions, 'timing' | 'mqtt' | 'journal'>;

const KIB = 1024;
/** These are chosen independently. The others are chosen together, because they depend on each other. */
const OWN = ['peerTimeout', 'ackTimeout', 'shrinkTimeout', 'handoverTimeout', 'claimTimeout'] as const;

export function drawSettings(random: SimRandom): SimSettings {
  const timing = drawTiming(random);
  const issues = checkPairOptions(timing);
  assert(issues.length === 0, `a server would refuse these timing settings: ${JSON.stringify(issues)}`);
  return { timing, mqtt: drawMqtt(random), journal: drawJournal(random) };
}

function drawTiming(random: SimRandom): PairOptions {
  const scale = random.oneOf([0.25, 0.5, 1, 1]);
  const { gatewayProbes, ...times } = defaultTiming;
  const scaled = Object.fromEntries(Object.entries(times).map(([key, ms]) => [key, ms * scale]));
  // The same keys.
  const timing = { ...scaled, gatewayProbes } as { -readonly [key in keyof PairOptions]: PairOptions[key] };
  for (const key of OWN) timing[key] *= random.oneOf([0.5, 1, 1, 2]);
  timing.startupWait *= random.oneOf([0, 1, 1]);
  return timing;
}

function drawMqtt(random: SimRandom): MqttOptions {
  return {
    ...defaultMqtt,
    inFlightMax: random.oneOf([10, 100, 1_000]),
    backlogSizeMax: random.oneOf([64 * KIB, 1_024 * KIB]),
    pendingSizeMax: random.oneOf([64 * KIB, 16 * 1_024 * KIB]),
  };
}

/** Small, so that trimming and full synchronisation happen within minutes. */
function drawJournal(random: SimRandom): SimPairOptions['journal'] {
  return {
    segmentSize: random.oneOf([4, 8, 64]) * KIB,
    retain: random.oneOf([0, 32, 256]) * KIB,
  };
}
