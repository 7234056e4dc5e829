/**
 * The client of a witness, for lock keepers and for `doctor`: the key, the connection, and the request for the
 * witness's status. The witness itself is in `io/witness`.
 */
export { requestWitnessInfo, machineId, readSummary, type PairSummary, type WitnessInfo } from './info.ts';
export {
  sharedKeyOf,
  isWitnessKey,
  witnessKey,
  witnessKeys,
  type WitnessKeys,
  witnessText,
  type WitnessAccess,
} from './access.ts';
export { WitnessConnection } from './connection.ts';
export { WitnessError, witnessErrors } from './errors.ts';
export { jsonIn, lineOf, LineReader } from './lines.ts';
export { setWitnessKeys } from './set-keys.ts';
