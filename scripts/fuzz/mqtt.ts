/**
 * Sends corrupt packets to the MQTT decoder. `test/core/mqtt/fuzz.test.ts` is the short version, and
 * `test/core/mqtt/fuzz.ts` has the checks. Exits with 1 if there are findings.
 *
 *     npm run fuzz -- [--packets 1000000] [--seed 1]
 */
import { parseArgs } from 'node:util';
import { fuzz, type FuzzTally } from '../../test/core/mqtt/fuzz.ts';

const { values } = parseArgs({
  options: {
    packets: { type: 'string', default: '1000000' },
    seed: { type: 'string', default: String(Math.floor(Math.random() * 2 ** 32)) },
  },
});
const seed = Number(values.seed);
const began = performance.now();
const memory = (): string => `${(process.memoryUsage().rss / 2 ** 20).toFixed(0)} MiB`;
const figures = ({ packets, accepted, violations }: FuzzTally): string => {
  const seconds = (performance.now() - began) / 1000;
  return `${packets} packets in ${seconds.toFixed(0)} s (${(packets / seconds).toFixed(0)}/s), ${accepted} accepted, ${violations.size} kinds of violations, ${memory()}`;
};

console.log(`seed ${seed}`);
const tally = await fuzz(seed, Number(values.packets), (so) => {
  if (so.packets % 100_000 === 0) console.log(figures(so));
});
console.log(figures(tally));
for (const [kind, count] of [...tally.violations].sort(([, a], [, b]) => b - a))
  console.log(`${String(count).padStart(9)}  ${kind}`);
for (const finding of tally.findings) console.error(finding);
process.exitCode = tally.findings.length === 0 ? 0 : 1;
