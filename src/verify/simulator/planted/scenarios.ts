/**
 * Scenarios: faults that expose a planted bug. They make rare events frequent.
 * Without the bug, a pair survives each of them without an operator. Source: PROTOCOL.md §2 (Write: "safe even on a
 * share whose locks lie"), §5, §6.
 */
import { otherServer, type ServerName } from '../../../base/index.ts';
import { COPY_BYTES } from '../../../core/pair/index.ts';
import { nothingStored } from '../../../core/witness/index.ts';
import { isSpare } from '../faults/machine.ts';
import { harmlessCopies, survivesWithoutRecord, witnessOf } from '../faults/witness.ts';
import type { SimMachine } from '../pair/sim-machine.ts';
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

type Roles = Readonly<{
  pair: SimPair;
  active: SimMachine;
  standby: SimMachine;
  random: SimRandom;
  after: After;
}>;

/** Something that happens to a stable pair, and again when `lastsMs` are over and the pair is stable. */
const inStablePair =
  (lastsMs: number, happens: (roles: Roles) => void): FaultScenario =>
  (...args) => {
    let nextAt = 1_000;
    return often(200, (pair, random, after) => {
      const passive = passiveOf(pair);
      if (passive === null || pair.clock.now() < nextAt) return;
      nextAt = pair.clock.now() + lastsMs;
      happens({
        pair,
        active: pair.machines[otherServer(passive)],
        standby: pair.machines[passive],
        random,
        after,
      });
    })(...args);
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

/** The standby's clock is days ahead. */
export const clocksApart = often(500, (pair) => {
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
  after(2_500, () => last.stop('an operator', 'again'));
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
export const passiveLosesDisk = often(3_000, (pair, random) => {
  const passive = passiveOf(pair);
  if (passive === null) return;
  const [lost, other] = [pair.machines[passive], pair.machines[otherServer(passive)]];
  lost.powerLoss(0);
  lost.wipe();
  other.crash();
  pair.clock.after(random.unit() * 1_000, () => lost.start());
  pair.clock.after(6_000 + random.unit() * 10_000, () => other.start());
});

/** The standby returns as a clone, and dies while it installs the full synchronisation. Another would hide the damage. */
export const installInterrupted = inStablePair(Infinity, ({ active, standby, after }) => {
  standby.crash();
  standby.cloneFrom(active);
  standby.disk.slow(20);
  standby.start();
  const interrupt = (): void => {
    if ([...standby.disk.stores.values()].every(({ identity }) => identity.isComplete))
      return after(5, interrupt);
    standby.crash();
    after(100, () => standby.heal());
  };
  interrupt();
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
  if (copy === undefined) return pair.active?.pair.requestSwitchover('an operator');
  if (passiveOf(pair) === null || !survivesWithoutRecord(pair)) return;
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

/** The standby crashes. The other server continues alone and crashes too, and the standby returns first. */
export const crashedInTurn = inStablePair(11_000, ({ active, standby, after }) => {
  standby.crash();
  after(3_000, () => {
    active.crash();
    standby.start();
  });
  after(10_000, () => active.start());
});

/** Both servers lose the channel immediately and for this long, and both can have the lock. */
function split({ pair, after }: Roles, ms: number): void {
  pair.share.breakLockExclusion();
  pair.network.reset('the connection was reset');
  after(5, () => pair.network.cut());
  after(ms, () => pair.network.heal());
}

/** The active server's machine is paused while the standby takes over, and resumes with its lock. */
export const activeOvertaken = inStablePair(4_000, (roles) => {
  roles.active.freeze('machine');
  split(roles, 3_000);
  roles.after(1_500, () => roles.active.thaw());
});

/**
 * Each step of the active server's shrink takes 20 ms. The standby writes its whole claim after the first step, or begins
 * an equally slow one some steps later.
 */
export const writesInterleaved = inStablePair(1_700, (roles) => {
  const { pair, active, standby, random, after } = roles;
  const isFast = random.chance(0.5);
  const awaitShrink = (): void => {
    if (active.server?.pair.context.attempted.length === 0) return after(2, awaitShrink);
    after(isFast ? 20 : 40 + 120 * random.unit(), () => standby.thaw());
  };
  standby.freeze('machine');
  pair.share.slow(active.name, 20);
  pair.share.slow(standby.name, isFast ? 0.1 : 20);
  split(roles, 1_500);
  awaitShrink();
});

/** The standby crashes, and the shrink fails before anything is written. */
export const shrinkFails = inStablePair(4_000, ({ pair, active, standby, after }) => {
  pair.share.failNextWrite(active.name, 'before');
  standby.crash();
  after(3_000, () => standby.start());
});

/** The standby restarts with a slow disk, so it is behind while it rejoins. */
export const slowRejoin = inStablePair(1_000, ({ standby, after }) => {
  standby.crash();
  standby.disk.slow(60);
  after(500, () => standby.start());
});

/** The standby can't have its port in a switchover, so no server is active while the channel is up. */
export const switchoverFails = inStablePair(4_000, ({ active, standby, after }) => {
  standby.port.occupy();
  active.server?.pair.requestSwitchover('an operator');
  after(2_000, () => standby.port.vacate());
});

/** The active server loses power after a second in which its clients got no answers. */
export const answersLost = inStablePair(3_000, ({ active, after }) => {
  active.port.block(['toClient']);
  after(1_000, () => active.powerLoss(0));
  after(1_500, () => active.heal());
});

/** The active server loses power with entries that have not reached the standby. */
export const entriesLost = inStablePair(4_000, ({ pair, active, after }) => {
  pair.network.cut();
  after(pair.timing.peerTimeout / 3, () => active.powerLoss(0));
  after(2 * pair.timing.peerTimeout, () => {
    pair.network.heal();
    active.start();
  });
});
