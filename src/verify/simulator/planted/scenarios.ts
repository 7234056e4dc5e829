/**
 * Scenarios: faults that expose a planted bug, in addition to the random ones. They make rare events frequent.
 * Without the bug, a pair survives each of them without an operator. Source: PROTOCOL.md §2 (Write: "safe even on a
 * share whose locks lie"), §5, §6.
 */
import { otherServer, type ServerName } from '../../../base/index.ts';
import { COPY_BYTES } from '../../../core/pair/index.ts';
import { nothingStored } from '../../../core/witness/index.ts';
import { isSpare } from '../faults/machine.ts';
import { harmlessCopies, survivesWithoutRecord, witnessOf } from '../faults/witness.ts';
import type { SimPair } from '../pair/sim-pair.ts';
import type { SimRandom } from '../time/sim-random.ts';
import type { FaultScenario } from './scenario.ts';

const someServer = (random: SimRandom): ServerName => (random.chance(0.5) ? 'primary' : 'secondary');

/** Does nothing once the faults have ended, because every machine is healed then. */
type After = (ms: number, action: () => void) => void;

/** Something that happens again and again, about every `meanMs`, until the faults end. */
const often =
  (meanMs: number, happens: (pair: SimPair, random: SimRandom, after: After) => void): FaultScenario =>
  (pair, random) => {
    let isStopped = false;
    const after: After = (ms, action) =>
      void pair.clock.after(ms, () => {
        if (!isStopped) action();
      });
    const again = (): void =>
      after(2 * meanMs * random.unit(), () => {
        happens(pair, random, after);
        again();
      });
    again();
    return () => {
      isStopped = true;
    };
  };

/** A bit flips in one copy of one block, while its other copy is good. */
export const copiesRot = often(2_000, (pair, random) => {
  const bytes = pair.share.blocks[someServer(random)]?.bytes;
  if (bytes?.subarray(0, COPY_BYTES).equals(bytes.subarray(COPY_BYTES)) !== true) return;
  const copy = random.below(2) * COPY_BYTES;
  const text = bytes
    .subarray(copy, copy + COPY_BYTES)
    .toString('latin1')
    .trimEnd();
  const at = copy + random.below(text.length);
  bytes[at] = (bytes[at] ?? 0) ^ 1;
});

/** Every server gets the lock, the latency of the share keeps changing, and connections break. */
export const locksKeepLying: FaultScenario = (pair, random) => {
  pair.share.breakLockExclusion();
  return often(10, ({ share, network }) => {
    share.slow(someServer(random), 10 ** (2 * random.unit()));
    if (random.chance(0.005)) network.reset('the connection was reset');
  })(pair, random);
};

/** The standby's clock is days ahead. */
export const clocksApart = often(3_000, (pair) => {
  const passive = passiveOf(pair);
  if (passive === null) return;
  const { clock } = pair.machines[passive];
  clock.setWall();
  clock.jumpWall(3 * 24 * 3_600_000);
});

/**
 * Returns the standby of a stable pair, which has no data that the other server is missing. A server that has
 * started to take over may be the only one in the record.
 */
function passiveOf(pair: SimPair): ServerName | null {
  const { states } = pair;
  const passive = states === 'ACTIVE/PASSIVE' ? 'secondary' : states === 'PASSIVE/ACTIVE' ? 'primary' : null;
  return passive !== null && isSpare(pair, passive) ? passive : null;
}

/**
 * Both servers go down, the standby first, while clients are blocked. The second server comes back alone (an
 * operator's script starts it), becomes active, and crashes. Then only the first one is running.
 */
export const stoppedInTurn = often(4_000, (pair, _, after) => {
  const passive = passiveOf(pair);
  if (passive === null) return;
  const [first, last] = [pair.machines[passive], pair.machines[otherServer(passive)]];
  for (const { port } of [first, last]) port.block();
  after(500, () => first.crash());
  after(2_500, () => last.stop('an operator'));
  after(3_000, () => {
    for (const { port } of [first, last]) port.unblock();
  });
  after(16_000, () => {
    last.crash();
    first.start();
  });
  after(28_000, () => last.start());
});

/** The standby's disk is lost and replaced, and the active server goes down with it for a while. */
export const passiveLosesDisk = often(8_000, (pair, random) => {
  const passive = passiveOf(pair);
  if (passive === null) return;
  const [lost, other] = [pair.machines[passive], pair.machines[otherServer(passive)]];
  lost.powerLoss(0);
  lost.wipe();
  other.crash();
  pair.clock.after(random.unit() * 1_000, () => lost.start());
  pair.clock.after(6_000 + random.unit() * 10_000, () => other.start());
});

/** The standby's disk is lost and replaced, and its process dies again while it installs the full synchronisation. */
export const installInterrupted = often(8_000, (pair, random, after) => {
  const passive = passiveOf(pair);
  if (passive === null) return;
  const machine = pair.machines[passive];
  machine.powerLoss(0);
  machine.wipe();
  machine.disk.slow(20);
  pair.clock.after(random.unit() * 1_000, () => machine.start());
  const interrupt = (left: number): void =>
    void pair.clock.after(5, () => {
      const isPartial = [...machine.disk.stores.values()].some(({ identity }) => !identity.isComplete);
      if (!isPartial) return left > 0 ? interrupt(left - 1) : undefined;
      after(random.unit() * 60, () => {
        machine.crash();
        machine.disk.slow(1);
        pair.clock.after(random.unit() * 1_000, () => machine.start());
      });
    });
  interrupt(4_000);
});

/** The channel is cut. The active server's shrink is stuck on its way until the standby has taken over. */
export const writesOvertaken = often(6_000, (pair) => {
  const passive = passiveOf(pair);
  if (passive === null) return;
  const active = otherServer(passive);
  witnessOf(pair).delayNextWrite(active);
  pair.network.cut();
  pair.clock.after(12_000, () => {
    witnessOf(pair).heal([active]);
    pair.network.heal();
  });
});

/** The standby crashes. The witness has a slow disk, and loses power while it stores the shrink. */
export const witnessCutShort = often(5_000, (pair, random) => {
  const passive = passiveOf(pair);
  if (passive === null) return;
  const [witness, lost] = [witnessOf(pair), pair.machines[passive]];
  witness.slowDisk(1_000);
  lost.crash();
  pair.clock.after(random.unit() * 1_500, () => {
    witness.stop(false);
    witness.slowDisk(1);
    witness.start();
  });
  pair.clock.after(3_000, () => lost.start());
});

/** The witness is quickly restored from its newest backup that has an older record. */
export const witnessRestored = often(3_000, (pair) => {
  const copy = harmlessCopies(pair).at(-1);
  if (copy === undefined || passiveOf(pair) === null || !survivesWithoutRecord(pair)) return;
  witnessOf(pair).replaceDisk(copy);
  witnessOf(pair).start();
});

/**
 * The active server's machine is paused, and the standby takes over. The witness is emptied before the machine
 * resumes.
 */
export const takeoverForgotten = often(6_000, (pair) => {
  const passive = passiveOf(pair);
  if (passive === null) return;
  const paused = pair.machines[otherServer(passive)];
  paused.freeze('machine');
  pair.network.cut();
  pair.clock.after(12_000, () => {
    if (survivesWithoutRecord(pair)) witnessOf(pair).replaceDisk(nothingStored);
    witnessOf(pair).start();
    paused.thaw();
  });
  pair.clock.after(20_000, () => pair.network.heal());
});
