/**
 * Two servers that reconnect while one of them changes its state. Found by the explorer: a change between the
 * two hellos was reported to nobody, and both servers waited endlessly for each other. Source: PROTOCOL.md §3
 * (every change of state goes to the peer), §4.1.
 */
import { expect, test } from 'vitest';
import { LONG_MS, TestPair } from '../../support/memory/test-pair.ts';

test.each([700, 750, 800, 850])(
  'a passive that gives up on the gateway just after it has said hello, %i ms after the reset, is told of and joins again (§3)',
  async (ms) => {
    const pair = await TestPair.startProtected();
    pair.secondary.gateway.isSilent = true;
    // So slow that the hellos cross while the passive waits for the gateway.
    pair.network.slow(100);
    pair.network.reset('reset');
    pair.network.cut();
    await pair.run(ms);
    pair.network.heal();
    await pair.run(3_000);
    pair.network.slow(1);
    pair.secondary.gateway.isSilent = false;

    expect(await pair.until(() => pair.states === 'ACTIVE/PASSIVE', LONG_MS)).toBe(true);
  },
);
