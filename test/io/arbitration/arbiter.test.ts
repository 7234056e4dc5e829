/**
 * Runs the same tests for the simulated share and for keeper processes on real files.
 *
 * @module-tag slow
 */
import { createSimArbiter } from '../../../src/verify/simulator/share/sim-arbiter.ts';
import { SimShare } from '../../../src/verify/simulator/share/sim-share.ts';
import { arbiterContract } from './arbiter-contract.ts';
import { realClock as clock, ShareFixture } from './share-fixture.ts';

arbiterContract('simulated share', async () => {
  const share = new SimShare({ clock, keeperTimeoutMs: 1_000, latencyMs: 1 });
  const lost: { primary: string[]; secondary: string[] } = { primary: [], secondary: [] };
  const primary = createSimArbiter(share, 'primary', {
    lockLost: (why) => void lost.primary.push(why),
    lockMoved: () => undefined,
  });
  const secondary = createSimArbiter(share, 'secondary', {
    lockLost: (why) => void lost.secondary.push(why),
    lockMoved: () => undefined,
  });
  return {
    primary,
    secondary,
    lost,
    spoil: async (server, copies) => share.corrupt(server, copies),
    backUp: async () => {
      const copies = Object.values(share.blocks).map((block) =>
        block === null ? null : Buffer.from(block.bytes),
      );
      return async () =>
        Object.values(share.blocks).forEach((block, index) => block?.bytes.fill(copies[index] ?? 0));
    },
    close: async () => {
      await Promise.all([primary.close(), secondary.close()]);
    },
  };
});

arbiterContract('keeper on real files', async () => {
  const fixture = await ShareFixture.create();
  return {
    primary: fixture.arbiter('primary'),
    secondary: fixture.arbiter('secondary'),
    lost: fixture.lost,
    spoil: (server, copies) => fixture.corrupt(server, copies),
    backUp: () => fixture.backUp(),
    close: () => fixture.close(),
  };
});
