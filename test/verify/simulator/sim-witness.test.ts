/**
 * The simulated witness and its keeper meet the requirements for every arbiter. Source: PROTOCOL.md §2 Witness.
 *
 * @module-tag slow
 */
import { SimWitness } from '../../../src/verify/simulator/witness/sim-witness.ts';
import { createSimWitnessArbiter } from '../../../src/verify/simulator/witness/witness-arbiter.ts';
import { arbiterContract } from '../../io/arbitration/arbiter-contract.ts';
import { realClock as clock } from '../../io/arbitration/share-fixture.ts';

const BEAT_MS = 20;

arbiterContract(
  'simulated witness',
  async (holdMs = 30_000) => {
    const timing = {
      keeperTimeout: 30_000,
      peerTimeout: holdMs + BEAT_MS,
      pingInterval: BEAT_MS,
    };
    const witness = new SimWitness({ clock, timing, latencyMs: 1 });
    const lost: { primary: string[]; secondary: string[] } = { primary: [], secondary: [] };
    const arbiter = (server: keyof typeof lost) =>
      createSimWitnessArbiter(witness, server, {
        lockLost: (why) => void lost[server].push(why),
        lockMoved: () => undefined,
      });
    const [primary, secondary] = [arbiter('primary'), arbiter('secondary')];
    /** Lets both keepers notice that the witness has restarted. */
    const noticed = async (): Promise<void> => void (await Promise.all([primary.read(), secondary.read()]));
    return {
      primary,
      secondary,
      lost,
      spoil: (_, copies) => {
        witness.corrupt(copies);
        return noticed();
      },
      backUp: async () => {
        const copy = witness.disk;
        return () => {
          witness.replaceDisk(copy);
          witness.start();
          return noticed();
        };
      },
      cable: { stall: () => witness.hang(['primary']), resume: () => witness.heal() },
      close: async () => {
        witness.crash('primary');
        witness.crash('secondary');
        witness.stop(false);
      },
    };
  },
  'witness',
);
