/**
 * Faults of a whole machine. The failure is silent, and the file server keeps the machine's lock until the lease
 * expires.
 */
import { otherServer, SERVERS, type ServerName } from '../../../base/index.ts';
import { serves } from '../../../core/pair/index.ts';
import type { SimPair } from '../pair/sim-pair.ts';
import type { FaultAction } from './fault.ts';

export const LEASE_MS_MAX = 10_000;
const WALL_JUMP_MS_MAX = 5 * 24 * 3_600_000;

export const powerLoss: FaultAction = ({ machine, random, later }) => {
  machine.powerLoss(random.unit() * LEASE_MS_MAX);
  later(() => machine.start());
};

export const powerLossOfBoth: FaultAction = ({ pair, random, later }) => {
  for (const name of SERVERS) pair.machines[name].powerLoss(random.unit() * LEASE_MS_MAX);
  for (const name of SERVERS) later(() => pair.machines[name].start());
};

/** After a power cut, one machine or both start their server before they have all that it needs. */
export const resourceLate: FaultAction = ({ pair, machine, random, later }) => {
  for (const one of random.chance(0.5) ? [machine] : Object.values(pair.machines)) {
    one.powerLoss(random.unit() * LEASE_MS_MAX);
    one.missing = random.oneOf([
      'the address is missing',
      'the name does not resolve',
      'the store is not mounted',
    ]);
    later(() => {
      one.start();
      later(() => (one.missing = null));
    });
  }
};

/**
 * Pauses a virtual machine. Its own time stops too, and its lease may expire meanwhile. Source: REASONS.md
 * A5.
 */
export const freezeMachine: FaultAction = ({ pair, machine, server, random, later }) => {
  machine.freeze('machine');
  if (random.chance(0.5)) later(() => pair.share.expire(server));
  later(() => machine.thaw());
};

/**
 * Changes the wall clock by up to several days in either direction. No decision may depend on it, and no
 * takeover may continue from it. A server that claims without having heard of any other since its start only
 * has its own clock, so it is spared. Source: PROTOCOL.md §1 (stamp), §4 (time).
 */
export const wallClockJumps: FaultAction = ({ machine, random }) => {
  const state = machine.server?.pair.state;
  if (state === undefined || !(serves(state) || state === 'PASSIVE')) return;
  machine.clock.jumpWall((random.unit() - 0.5) * 2 * WALL_JUMP_MS_MAX);
};

/** Another program takes the client port of the server that does not have it open. Source: REASONS.md G1. */
export const portTaken: FaultAction = ({ pair, machine, server, later }) => {
  const { port } = machine.port.isBound ? pair.machines[otherServer(server)] : machine;
  port.occupy();
  later(() => port.vacate());
};

/** The machine returns with an empty disk. */
export const storeLost: FaultAction = ({ pair, machine, server, random, later }) => {
  if (!isSpare(pair, server)) return;
  machine.powerLoss(random.unit() * LEASE_MS_MAX);
  machine.wipe();
  later(() => machine.start());
};

/** The machine returns from an image of the other one, with that machine's store. Source: REASONS.md A14. */
export const machineCloned: FaultAction = ({ pair, machine, server, random, later }) => {
  if (!isSpare(pair, server)) return;
  machine.powerLoss(random.unit() * LEASE_MS_MAX);
  machine.cloneFrom(pair.machines[otherServer(server)]);
  later(() => machine.start());
};

/**
 * Returns true if the peer has everything, and no write of this server can still be on its way to the record.
 */
export function isSpare(pair: SimPair, server: ServerName): boolean {
  const peer = pair.machines[otherServer(server)];
  const own = pair.machines[server].server;
  const reading = pair.lockBackend.reading();
  // Without a record, the pair needs both stores (rule None).
  if (pair.witness?.hasForgotten === true) return false;
  if (peer.server === null || own?.pair.step !== 'PASSIVE.following' || reading.kind !== 'record')
    return false;
  return reading.record.inSync[peer.name] === peer.disk.current;
}
