/** A forward with `enabled: false`. Source: docs/features/forwards.md. */
import { expect, test } from 'vitest';
import { defaultsOf } from '../../../../src/base/index.ts';
import { readsQueues } from '../../../../src/features/forwards/core/index.ts';
import { enabledForwards, forwardsOption, type Forward } from '../../../../src/features/forwards/options.ts';
import { forwardQueues } from '../../../../src/features/forwards/runtime/index.ts';

test.each([true, false])(
  'with enabled: %s, a forward runs and needs its queues and format, or none of these',
  (enabled) => {
    const site = {
      ...(defaultsOf(forwardsOption.of) as Forward),
      enabled,
      from: ['$queue/a'],
      to: ['amqp://b'],
    };
    const limits = defaultsOf(forwardsOption.of.limits);
    expect('site' in enabledForwards({ site })).toBe(enabled);
    expect(readsQueues({ site })).toBe(enabled);
    expect(forwardQueues({ site: { ...site, from: ['a/#'], limits } }).length > 0).toBe(enabled);
  },
);
