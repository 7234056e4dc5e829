/** The fuzzer for OpenWire and STOMP. */
import { expect, test } from 'vitest';
import { forms } from '../support/forms.ts';
import { fuzzCommands } from './commands.ts';

for (const { count, tags } of forms(1, 100))
  test(
    `${count} × 30 corrupt conversations of OpenWire and STOMP end at most their own connections`,
    { tags },
    async () => {
      for (let seed = 1; seed <= count; seed += 1) {
        const { openwire, stomp } = await fuzzCommands(seed, 30);
        expect(Math.min(openwire, stomp)).toBeGreaterThan(0);
      }
    },
  );
