/**
 * The backchannel is cut in both directions or one, briefly or for long, and the gateway stops responding.
 * Source: PROTOCOL.md §3, §4.
 *
 * @module-tag integration
 */
import { describe, expect, onTestFinished, test } from 'vitest';
import type { ServerName } from '../../src/base/index.ts';
import { Backchannel, GatewayUnderTest } from '../support/machines/network.ts';
import type { PairUnderTest } from '../support/processes/pair.ts';
import { freshPair, Traffic } from '../support/processes/traffic.ts';

type Network = Readonly<{
  pair: PairUnderTest;
  backchannel: Backchannel;
  active: ServerName;
  passive: ServerName;
  gateways: Readonly<Record<ServerName, GatewayUnderTest>>;
}>;

/** Even on a busy machine, the active server starts to shrink before the standby may claim by rule Relief. */
const ACTIVE_GOES_FIRST = [
  'timing.activeLockReacquisitionInterval=3000',
  'timing.passiveLockAcquisitionInterval=6300',
];

async function network(sets: readonly string[] = []): Promise<Network> {
  const pair = await freshPair([...ACTIVE_GOES_FIRST, ...sets]);
  const backchannel = await Backchannel.between(pair);
  onTestFinished(() => backchannel.close());
  const gateways = { primary: await GatewayUnderTest.start(), secondary: await GatewayUnderTest.start() };
  for (const name of ['primary', 'secondary'] as const) {
    onTestFinished(() => gateways[name].close());
    pair.serverSettings[name].push(`gateway.port=${gateways[name].port}`);
  }
  return { pair, backchannel, gateways, ...(await pair.startBoth()) };
}

describe('the backchannel is cut, and the gateway answers', () => {
  test(
    'for less than peerTimeout: nobody changes state, acknowledgements wait and go on (§4)',
    { tags: ['long'] },
    async () => {
      const { pair, backchannel, active, passive } = await network([
        'timing.peerTimeout=5000',
        'timing.ackTimeout=5000',
      ]);
      const traffic = await Traffic.start(pair, 500);
      const from = {
        [active]: pair.server(active).lines.length,
        [passive]: pair.server(passive).lines.length,
      };
      backchannel.cut('primary', 'secondary');
      await pair.waitForEntries(active, 1);
      // Everything that was committed before the cut is acknowledged by now. Nothing that was stored since may
      // be.
      const { acked } = traffic;
      await pair.waitForEntries(active, 5);
      expect(traffic.acked).toBe(acked);
      backchannel.heal();
      await traffic.waitForAcks();
      await traffic.expectNothingLost();
      for (const name of [active, passive]) expect(pair.server(name).states(from[name])).toEqual([]);
    },
  );

  test('for longer: the active shrinks and goes on alone, the passive never serves, and both protect again after it (Shrink)', async () => {
    const { pair, backchannel, active, passive } = await network();
    const traffic = await Traffic.start(pair, 500);
    backchannel.cut('primary', 'secondary');
    await pair.waitForState(active, 'STANDALONE');
    await pair.waitForState(passive, 'WAITING');
    await traffic.waitForAcks(200);
    backchannel.heal();
    expect(await pair.waitUntilProtected()).toEqual({ active, passive });
    await traffic.expectNothingLost();
    expect(pair.server(passive).states()).not.toContain('STANDALONE');
  });

  test.each(['active', 'passive'] as const)(
    'one way, what the %s sends is lost: each finds out, one goes on alone, and both protect again after it (REASONS B9)',
    { tags: ['long'] },
    async (role) => {
      const net = await network();
      const { pair, backchannel, active, passive } = net;
      const traffic = await Traffic.start(pair, 500);
      backchannel.cut(net[role]);
      await pair.waitForState(active, 'STANDALONE');
      await pair.waitForState(passive, 'WAITING');
      await traffic.waitForAcks(200);
      backchannel.heal();
      expect(await pair.waitUntilProtected()).toEqual({ active, passive });
      await traffic.expectNothingLost();
      expect(pair.server(passive).states()).not.toContain('STANDALONE');
    },
  );

  test(
    'broken and dialled anew at once, five times: the session is over each time, and both protect again (REASONS A12)',
    { tags: ['long'] },
    async () => {
      const { pair, backchannel, active, passive } = await network();
      const traffic = await Traffic.start(pair, 500);
      for (let flap = 1; flap <= 5; flap += 1) {
        const from = pair.server(active).lines.length;
        backchannel.reset();
        await pair.server(active).line(new RegExp(`${passive} Server is DEAD`, 'i'), from);
        await pair.server(active).line(new RegExp(`${passive} Server switched to PASSIVE `, 'i'), from);
        await traffic.waitForAcks();
      }
      await traffic.expectNothingLost();
    },
  );
});

describe('the backchannel is cut, and the gateway is silent', () => {
  test(
    'for the active alone: it is WAITING without a try for the lock, and the passive takes over (§4.1)',
    { tags: ['long'] },
    async () => {
      const { pair, backchannel, gateways, active, passive } = await network();
      const traffic = await Traffic.start(pair, 500);
      await gateways[active].freeze();
      backchannel.cut('primary', 'secondary');
      await pair.waitForState(active, 'WAITING');
      expect((await pair.status(active))?.why).toContain('the gateway is not responding');
      await pair.waitForState(passive, 'STANDALONE');
      expect(pair.server(active).states()).not.toContain('STANDALONE');
      await traffic.waitForAcks();
      backchannel.heal();
      expect(await pair.waitUntilProtected()).toEqual({ active: passive, passive: active });
      await traffic.expectNothingLost();
    },
  );

  test(
    'for the passive alone: it is WAITING, and the active goes on alone (§4.1)',
    { tags: ['long'] },
    async () => {
      const { pair, backchannel, gateways, active, passive } = await network();
      const traffic = await Traffic.start(pair, 500);
      await gateways[passive].freeze();
      backchannel.cut('primary', 'secondary');
      await pair.waitForState(passive, 'WAITING');
      expect((await pair.status(passive))?.why).toContain('the gateway is not responding');
      await pair.waitForState(active, 'STANDALONE');
      await traffic.waitForAcks();
      await traffic.expectNothingLost();
      expect(pair.server(passive).states()).not.toContain('STANDALONE');
    },
  );

  test(
    'for both: nobody serves, and both protect again once they see each other, with the gateway still silent (§3, §6)',
    { tags: ['long'] },
    async () => {
      const { pair, backchannel, gateways, active, passive } = await network();
      const traffic = await Traffic.start(pair, 500);
      await gateways[active].freeze();
      await gateways[passive].freeze();
      backchannel.cut('primary', 'secondary');
      await pair.waitForState(active, 'WAITING');
      await pair.waitForState(passive, 'WAITING');
      backchannel.heal();
      await pair.waitUntilProtected();
      await traffic.expectNothingLost();
      for (const name of [active, passive]) expect(pair.server(name).states()).not.toContain('STANDALONE');
    },
  );
});
