/**
 * A witness keeps the lock, the record and the mark of a pair that has no share. This directory has its
 * decisions and those of the keeper that asks it, without side effects. The real witness and the simulator
 * both run them. Source: PROTOCOL.md §2 Write, Keeper.
 */
export {
  decodeWitnessCopy,
  encodeWitnessCopy,
  newestCopy,
  WITNESS_COPY_BYTES,
  type FoundCopy,
  type WitnessCopy,
} from './copies.ts';
export { endFits, parseWitnessResponse, parseWitnessRequest } from './parse.ts';
export {
  beatRequest,
  leaseAfter,
  holdTimes,
  setRequest,
  describeWitnessFailure,
  writeResultOf,
  type WitnessLease,
  type HoldTimes,
} from './witness-lease.ts';
export {
  holderOf,
  readingOf,
  initialWitnessState,
  stepWitness,
  type WitnessInput,
  type WitnessState,
  type WitnessStep,
} from './witness.ts';
export {
  damagedStored,
  nothingStored,
  WITNESS_KNOWS,
  type WitnessResponse,
  type WitnessRequest,
  type StoredPairState,
} from './messages.ts';
