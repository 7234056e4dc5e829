/** Generated programs see the same through a takeover as through a lost connection. */
import { expect, test } from 'vitest';
import { Program, STEPS, wireTo, type Wire } from '../../../support/clients/rabbit-programs.ts';
import { forms } from '../../../support/forms.ts';
import { AmqpPair } from '../../../support/memory/amqp-pair.ts';

const FIRST_SEED = Number(process.env.SEED ?? 1);

for (const { count, tags } of forms(2, 300))
  test(`${count} programs see no difference between a takeover and a lost connection`, { tags }, async () => {
    for (let seed = FIRST_SEED; seed < FIRST_SEED + count; seed += 1) {
      const seenThrough = async (fault: 'crash' | 'switchover' | 'lost'): Promise<string[]> => {
        const pair = await AmqpPair.start();
        const first = await wireTo(pair);
        const reconnect = async (): Promise<Wire> => {
          if (fault === 'lost') first.close();
          else await pair.takeOver(fault);
          return wireTo(pair);
        };
        const seen = await new Program(seed, first).run({ before: (seed * 37) % STEPS, reconnect });
        return seen.map((line) => line.replaceAll('isRedelivered=true ', ''));
      };
      expect(await seenThrough(seed % 3 === 0 ? 'switchover' : 'crash'), `SEED=${seed}`).toEqual(
        await seenThrough('lost'),
      );
    }
  });
