/**
 * Sends corrupt selectors to their parser, and corrupt AMQP messages through the translation.
 * `test/core/translation/fuzz.ts` has the checks. Exits with 1 if there are findings.
 *
 *     npm run fuzz:messages -- [--rounds 1000000] [--seed 1]
 */
import { parseArgs } from 'node:util';
import { fuzzMessages } from '../../test/core/translation/fuzz.ts';

const { values } = parseArgs({
  options: {
    rounds: { type: 'string', default: '1000000' },
    seed: { type: 'string', default: String(Math.floor(Math.random() * 2 ** 32)) },
  },
});
console.log(`seed ${values.seed}`);
const { selectors, messages, findings } = fuzzMessages(Number(values.seed), Number(values.rounds));
console.log(
  `${values.rounds} rounds: ${selectors} selectors and ${messages} messages accepted, ${findings.length} findings`,
);
for (const finding of findings) console.error(finding);
process.exitCode = findings.length === 0 ? 0 : 1;
