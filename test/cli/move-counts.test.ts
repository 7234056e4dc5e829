/** The comparison with ActiveMQ's own counts. Source: docs/setup/from-activemq.md. */
import { expect, onTestFinished, test, vi } from 'vitest';
import type { MoverEvents } from '../../src/cli/move/java-mover.ts';
import { MoveRun } from '../../src/cli/move/move-run.ts';

test.each([
  [5, 0, /^$/],
  [4, 0, /^$/],
  [6, 0, /^ActiveMQ counted 6 messages, but 5 moved/],
  [5, 1, /^ActiveMQ still counts 1 message\./],
])(
  'five messages have moved, and ActiveMQ counts %i before and %i afterwards',
  async (before, after, expected) => {
    const mover = {
      run: (_: unknown, { known }: MoverEvents) => {
        known?.(['5']);
        return Promise.resolve(null);
      },
    };
    const run = new MoveRun(mover as never, {} as never, {} as never, { isDryRun: false } as never);
    run.sizes = new Map([['orders', before]]);
    await run.transfer('orders', ['queue', 'orders']);
    run.compareSizes(new Map([['orders', after]]));
    expect(run.left.get('orders')?.join()).toMatch(expected);
  },
);

test('a long queue shows its progress, with the time that is left', async () => {
  const [now, said] = [
    vi.spyOn(performance, 'now').mockReturnValue(0),
    vi.spyOn(console, 'error').mockReturnValue(),
  ];
  vi.spyOn(console, 'log').mockReturnValue();
  onTestFinished(() => void vi.restoreAllMocks());
  const mover = {
    run: (_: unknown, { moved }: MoverEvents) => {
      for (const ms of [3_000, 6_000, 9_000]) {
        now.mockReturnValue(ms);
        moved?.(['orders', '500', '0']);
      }
      return Promise.resolve(null);
    },
  };
  const run = new MoveRun(mover as never, {} as never, {} as never, { isDryRun: false } as never);
  run.sizes = new Map([['orders', 4_000]]);
  await run.transfer('orders', ['queue', 'orders']);
  expect(said.mock.calls).toEqual([['moving orders: 1,000 of 4,000, about 18 s left']]);
});

test.each([
  [0, []],
  [1, ['no permission']],
])('the user may not read a queue in which ActiveMQ counts %i', async (size, expected) => {
  const mover = {
    run: (_: unknown, { obstacle }: MoverEvents) => {
      obstacle?.(['denied']);
      return Promise.resolve('no permission');
    },
  };
  const run = new MoveRun(mover as never, {} as never, {} as never, { isDryRun: false } as never);
  run.sizes = new Map([['hr', size]]);
  expect((await run.transfer('hr', ['queue', 'hr'])).reasons).toEqual(expected);
});
