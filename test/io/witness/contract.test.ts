/**
 * Runs the requirements for every arbiter on a real witness.
 *
 * @module-tag slow
 */
import { arbiterContract } from '../arbitration/arbiter-contract.ts';
import { WitnessFixture } from './witness-fixture.ts';

arbiterContract(
  'keeper and witness',
  async (holdMs) => {
    const fixture = await WitnessFixture.create();
    const primary = await fixture.keeper('primary', holdMs);
    const secondary = await fixture.keeper('secondary', holdMs);
    return {
      primary: primary.keeper,
      secondary: secondary.keeper,
      lost: { primary: primary.keeper.lost, secondary: secondary.keeper.lost },
      spoil: (_, copies) => fixture.corrupt(copies),
      backUp: () => fixture.backUp(),
      cable: primary.cable,
      close: () => fixture.close(),
    };
  },
  'witness',
);
