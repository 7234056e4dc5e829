/** The copying of files waits for messages on their way to the other server. */
import { expect, test } from 'vitest';
import { throttleTransfer } from '../../../../src/features/repositories/runtime/transfer-throttle.ts';
import { SimClock } from '../../../../src/verify/simulator/time/sim-clock.ts';

test('a piece of a file waits while frames wait, and a second at most', async () => {
  const clock = new SimClock();
  let backlog = 0;
  const sent: number[] = [];
  const pieces = (async function* () {
    while (true) yield new Uint8Array(1);
  })();
  const sending = (async () => {
    for await (const piece of throttleTransfer(pieces, { backlog: () => backlog, clock })) {
      sent.push(clock.now() + piece.length);
      await new Promise<void>((settle) => void clock.after(10, settle));
    }
  })();
  sending.catch(() => undefined);
  await clock.run(995);
  expect(sent).toHaveLength(100);
  backlog = 1;
  await clock.run(3_500);
  expect(sent).toHaveLength(103);
  backlog = 0;
  await clock.run(1_000);
  expect(sent.length).toBeGreaterThan(195);
});
