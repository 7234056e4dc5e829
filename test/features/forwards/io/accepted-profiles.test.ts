/**
 * The functions that use the values of a profile accept whatever the check accepts, and no error shows a token.
 * test/system/accepted-profiles.test.ts does the same with real servers.
 *
 * @module-tag slow
 */
import * as fc from 'fast-check';
import pg from 'pg';
import { expect, test } from 'vitest';
import { Broker } from '../../../../src/core/broker/index.ts';
import { mappedTopic, addressOrigin } from '../../../../src/features/forwards/core/index.ts';
import { hostPortOf } from '../../../../src/features/forwards/io/connect.ts';
import { checkReachable, openForwarding } from '../../../../src/features/forwards/io/index.ts';
import type { OutboundMessage, ForwardTarget } from '../../../../src/features/forwards/ports.ts';
import { isFatalIssue, profileIn } from '../../../../src/profile/index.ts';
import { queuesFrom } from '../../../../src/runtime/queues/index.ts';
import { forms } from '../../../support/forms.ts';
import {
  checked,
  destination,
  isOwn,
  oddForward,
  oddMessage,
  oddQueue,
  TOKEN,
} from '../../../support/samples/odd-input.ts';
import { ManualProposals } from '../../../support/memory/connection-harness.ts';
import { messageWith } from './outbound.ts';

const SEED = 44;

/** Returns everything that the port has answered. It promises never to reject. */
async function used(target: ForwardTarget, batch: readonly OutboundMessage[]): Promise<unknown[]> {
  const forwarding = openForwarding({ pairId: () => 'pair' });
  const answers: unknown[] = [await checkReachable(target)];
  if (target.address.startsWith('mqtt')) {
    const ignored = (): undefined => undefined;
    const stream = await forwarding.dial(target, {
      data: ignored,
      drained: ignored,
      ended: ignored,
      closed: ignored,
    });
    if ('kind' in stream) answers.push(stream);
    else stream.destroy();
    return [...answers, await forwarding.credentials(target)];
  }
  const side = forwarding.batchDestination(target);
  answers.push(await side.open(), await side.put(batch, null, []));
  await side.close();
  return answers;
}

for (const { count, tags } of forms(200, 5_000)) {
  test(`${count} odd forwards are refused, or can be used`, { tags, timeout: 1_800_000 }, async () => {
    const { port, taken } = await destination();
    const seen = { refused: 0, read: 0, used: 0 };
    const holds = fc.property(oddForward(port), oddMessage, async (given, { topic, payload }) => {
      const found = await checked({ forwards: { odd: given } });
      expect(JSON.stringify(found.issues)).not.toContain(TOKEN);
      if (found.issues.some(isFatalIssue)) return void (seen.refused += 1);
      const forward = profileIn(found, '/').forwards['odd'];
      const address = forward?.to[0] ?? '';
      expect(hostPortOf(address).name + addressOrigin(address)).not.toContain(TOKEN);
      // Reads the address without connecting. A wrong value of a parameter only stops the forward.
      if (address.startsWith('postgres') && !address.includes('sslnegotiation'))
        new pg.Client({ connectionString: new URL(address).href });
      seen.read += 1;
      if (forward === undefined || !isOwn(address, port)) return;
      const message = messageWith(1, payload, { topic, mapped: mappedTopic(forward.topic, topic) });
      expect(JSON.stringify(await used({ name: 'odd', forward, address }, [message]))).not.toContain(TOKEN);
      seen.used += 1;
    });
    await fc.assert(holds, { seed: SEED, numRuns: count });
    expect(Math.min(seen.refused, seen.read - seen.used, seen.used, taken.http)).toBeGreaterThan(count / 100);
  });

  test(
    `${count} odd queues are refused, or declared as the profile has them`,
    { tags, timeout: 1_800_000 },
    async () => {
      const holds = fc.property(oddQueue, async ([name, given]) => {
        const found = await checked({ queues: Object.fromEntries([[name, given]]) });
        if (found.issues.some(isFatalIssue)) return;
        const queues = queuesFrom(profileIn(found, '/').queues);
        const broker = new Broker();
        const proposals = new ManualProposals(broker);
        for (const queue of queues) proposals.propose({ type: 'declareQueue', ...queue }, null);
        proposals.commit();
        const declared = broker.queues.all().map((queue) => ({ name: queue.name, settings: queue.settings }));
        expect(queues).toMatchObject(declared);
        // Another name needs a warning.
        if (found.issues.length === 0) expect(declared).toMatchObject([{ name }]);
      });
      await fc.assert(holds, { seed: SEED, numRuns: count });
    },
  );
}
