/**
 * Sends corrupt values and random conversations to the AMQP engine. `test/core/amqp/fuzz.test.ts` is the short
 * version, and `test/core/amqp/fuzz.ts` has the checks. Exits with 1 if there are findings.
 *
 *     npm run fuzz:amqp -- [--rounds 100000] [--seed 1]
 */
import { parseArgs } from 'node:util';
import { fuzzAmqp } from '../../test/core/amqp/fuzz.ts';

const { values } = parseArgs({
  options: {
    rounds: { type: 'string', default: '100000' },
    seed: { type: 'string', default: String(Math.floor(Math.random() * 2 ** 31)) },
  },
});

console.log(`seed ${values.seed}`);
const { rounds, accepted, messages, violations, findings } = await fuzzAmqp(
  Number(values.seed),
  Number(values.rounds),
);
console.log(`${rounds} rounds, ${accepted} values accepted, ${messages} messages`);
for (const [kind, count] of [...violations].sort(([, a], [, b]) => b - a))
  console.log(`${String(count).padStart(9)}  ${kind}`);
for (const finding of findings) console.error(finding);
process.exitCode = findings.length === 0 ? 0 : 1;
