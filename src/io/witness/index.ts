/**
 * The witness: a small process on a third machine that keeps the lock and the record for pairs without a
 * share. `core/witness` makes its decisions. It needs no add-on. Servers reach it through `io/witness-client`.
 */
export { requestWitnessInfo, machineId, witnessKey, type PairSummary } from '../witness-client/index.ts';
export { PAIRS_MAX } from './directory.ts';
export { addHostedPair, listHostedPairs, removeHostedPair } from './pairs.ts';
export { startWitness, type RunningWitness, type WitnessSettings } from './witness.ts';
