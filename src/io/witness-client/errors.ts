/** Defines the errors of a witness and of the connection to it. The manual explains each code. */
import { CodedError } from '../../base/index.ts';

export const witnessErrors = {
  // On a server. These continue a sentence.
  LS_WITNESS_UNREACHABLE: (at: string, why: string) =>
    `the witness at ${at} can't be reached (${why}). Start lockstep-witness there, or fix the network to it`,
  LS_WITNESS_SILENT: (at: string) =>
    `the witness at ${at} is not responding. Check its machine, its disk and the network to it`,
  LS_WITNESS_REFUSED: (at: string, pair: string) =>
    `the witness at ${at} does not know the pair ${pair}, or has another key for it. Run "lockstep witness add" there with this pair's file, or correct lock.at`,
  LS_WITNESS_STRANGE: (at: string) => `the program at ${at} does not respond like a witness. Correct lock.at`,
  LS_WITNESS_QUESTION: (type: string, release: string) =>
    `the witness runs release ${release}, which does not know the request "${type}". Upgrade the witness`,
  LS_WITNESS_DISK: (directory: string, why: string) =>
    `the witness can't write to ${directory} (${why}). Check the free space and the permissions on its machine`,

  // On the witness.
  LS_WITNESS_DIRECTORY: (path: string, why: string) =>
    `${path} can't be used (${why}). Use a directory on a local disk, and run the command as its owner, root or an administrator`,
  LS_WITNESS_RUNS: (directory: string) =>
    `another witness is already using ${directory}. Stop it, or give this one a directory of its own`,
  LS_WITNESS_PORT: (at: string, why: string) =>
    `the witness can't listen on ${at} (${why}). Stop the program that uses the port, or choose another address`,
  LS_WITNESS_PAIR_FORM: (what: string) =>
    `the pair was not added, because ${what}. Use the file that "lockstep init" wrote for the witness`,
  LS_WITNESS_PAIR_TAKEN: (pair: string) =>
    `this witness already has a pair named ${pair}, with another key. If the pair's secret has changed, add --replace-key. If this is another pair, give it another name`,
  LS_WITNESS_PAIRS: (max: number) =>
    `this witness already has ${max} pairs, which is the limit. Remove one, or use another witness`,
  LS_WITNESS_PAIR_FILE: (path: string, why: string) =>
    `The witness ignores the pair in ${path}, because it can't read it (${why}). Correct the permissions, or add the pair again.`,
  LS_WITNESS_UNKNOWN_PAIR: (from: string) =>
    `A server at ${from} was refused, because this witness does not know its pair. Add the pair with "lockstep witness add".`,
  LS_WITNESS_WRONG_KEY: (from: string, pair: string) =>
    `A server at ${from} was refused, because its key for the pair ${pair} is wrong. If pair.secret has changed, add the pair again with the new key.`,
  LS_WITNESS_BAD_LINE: (from: string, pair: string) =>
    `The connection from ${from} for the pair ${pair} was closed, because it sent something that is not a request. Check which program has the pair's key.`,
  LS_WITNESS_CROWDED: (from: string) =>
    `The witness closed a connection from ${from}, because too many are open. Find out what opens them.`,
  LS_WITNESS_COPY: (path: string) =>
    `${path} is damaged or missing. The witness uses the other copy and writes this one again. If this happens again, replace the disk.`,
  LS_WITNESS_DAMAGED: (pair: string, directory: string) =>
    `Both copies of the record of ${pair} in ${directory} are damaged. Check the disk. An active server with its standby writes the record again. Otherwise, follow the advice of lockstep on one of the servers.`,
} as const;

export type WitnessErrorCode = keyof typeof witnessErrors;

export class WitnessError extends CodedError<WitnessErrorCode> {
  override name = 'WitnessError';
}
