/** Faults of the witness and of its machine. Source: PROTOCOL.md §2 Witness, Refill, None; REASONS.md N1 to N6. */
import { required, SERVERS } from '../../../base/index.ts';
import { damagedStored, nothingStored, type StoredPairState } from '../../../core/witness/index.ts';
import type { StoreIdentity } from '../../../ports/index.ts';
import type { SimPair } from '../pair/sim-pair.ts';
import type { SimWitness } from '../witness/sim-witness.ts';
import type { FaultArgs, FaultAction } from './fault.ts';

export const witnessOf = (pair: SimPair): SimWitness => required(pair.witness, 'the witness of this pair');

/** Its machine refuses connections meanwhile. A refusal counts as a response from the gateway. */
export const witnessRestarts: FaultAction = ({ pair, later }) => {
  const witness = witnessOf(pair);
  witness.stop(true);
  later(() => witness.start());
};

export const witnessLosesPower: FaultAction = (args) => {
  const witness = witnessOf(args.pair);
  witness.hang();
  witness.stop(args.random.chance(0.5));
  silenceGateway(args, () => {
    witness.start();
    witness.heal();
  });
};

export const witnessFreezes: FaultAction = (args) => {
  const witness = witnessOf(args.pair);
  witness.freeze();
  silenceGateway(args, () => witness.thaw());
};

/** The witness's machine is the gateway. */
function silenceGateway({ pair, later }: FaultArgs, end: () => void): void {
  for (const name of SERVERS) pair.machines[name].gateway.isSilent = true;
  later(() => {
    end();
    for (const name of SERVERS) pair.machines[name].gateway.isSilent = false;
  });
}

export const witnessDiskSlow: FaultAction = ({ pair, random, later }) => {
  witnessOf(pair).slowDisk(10 ** (1 + random.unit() * 2.5));
  later(() => witnessOf(pair).slowDisk(1));
};

export const witnessResets: FaultAction = ({ pair, server }) => witnessOf(pair).reset(server);

/** The next record write arrives when its keeper may have given up long ago. */
export const witnessWriteLate: FaultAction = ({ pair, server, later }) => {
  witnessOf(pair).delayNextWrite(server);
  later(() => witnessOf(pair).heal([server]));
};

/** Another machine takes the witness's place, or it gets a new disk. */
export const witnessEmptied: FaultAction = (args) => replace(args, nothingStored);

/** Both copies are damaged. If no refill has replaced them when the fault ends, an operator empties the witness. */
export const witnessDamaged: FaultAction = ({ pair, later }) => {
  if (!survivesWithoutRecord(pair)) return;
  const witness = witnessOf(pair);
  witness.replaceDisk(damagedStored);
  witness.start();
  later(() => witness.emptyIfDamaged());
};

export const witnessPutBack: FaultAction = (args) => {
  const copies = harmlessCopies(args.pair);
  if (copies.length > 0) replace(args, args.random.oneOf(copies.slice(-3)));
};

function replace({ pair, later }: FaultArgs, stored: StoredPairState): void {
  if (!survivesWithoutRecord(pair)) return;
  witnessOf(pair).replaceDisk(stored);
  later(() => witnessOf(pair).start());
}

const identitiesOf = (pair: SimPair): readonly (StoreIdentity | undefined)[] =>
  SERVERS.map((name) => {
    const { current, stores } = pair.machines[name].disk;
    return current === null ? undefined : stores.get(current)?.identity;
  });

export const versionSeenByBoth = (pair: SimPair): number =>
  Math.min(...identitiesOf(pair).map((identity) => identity?.recordSeen?.version ?? 0));

/**
 * Returns the backups that both servers recognise as old. A backup with exactly the record that a server saw last
 * can't be detected (PROTOCOL.md §6).
 */
export function harmlessCopies(pair: SimPair): readonly StoredPairState[] {
  const seen = versionSeenByBoth(pair);
  return witnessOf(pair).copies.filter(
    ({ record }) => record !== null && record !== 'damaged' && record.version < seen,
  );
}

/**
 * Returns true if rule None needs no operator: both stores are complete and belong to the pair, and no record that
 * could replace the lost one names another store.
 */
export function survivesWithoutRecord(pair: SimPair): boolean {
  const identities = identitiesOf(pair);
  const ids = identities.map((identity) => identity?.storeId);
  const reading = witnessOf(pair).reading();
  if (reading.kind !== 'record' || ids[0] === ids[1]) return false;
  if (!identities.every((identity) => identity?.isComplete === true && identity.recordSeen !== null))
    return false;
  const records = [reading.record, ...identities.map((identity) => identity?.recordSeen)];
  return records.every((record) => Object.values(record?.inSync ?? {}).every((id) => ids.includes(id)));
}
