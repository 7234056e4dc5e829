/** Checks the witness by requesting its status, connecting in the same way as this server's lock keeper. */
import { witnessFindings, type Finding } from '../../core/doctor/index.ts';
import { askWitness, machineId, witnessKey } from '../../io/witness-client/index.ts';
import { isLoopback, version, witnessAddress, type Profile } from '../../profile/index.ts';

const QUICK_MS = 800;
const PATIENCE_MS = 5_000;

export type WitnessSeen = Readonly<{
  findings: readonly Finding[];
  /** Null if the witness has not answered. */
  id: string | null;
  /** How long it takes to ask the witness and have 4 KiB stored; null if not measured. */
  storeMs: number | null;
}>;

export async function witnessSeen({ lock, pair, peer }: Profile, isQuick: boolean): Promise<WitnessSeen> {
  const address = witnessAddress(lock);
  const asked = await askWitness(
    { ...address, pair: pair.name, key: witnessKey(pair.secret) },
    { timeoutMs: isQuick ? QUICK_MS : PATIENCE_MS, measures: !isQuick },
  );
  const own = { release: version, machine: machineId() };
  const findings = witnessFindings({
    host: address.host,
    asked,
    own,
    isPeerElsewhere: !isLoopback(peer.host),
  });
  if (asked.kind !== 'answered') return { findings, id: null, storeMs: null };
  const { id, storeMs, roundTripMs } = asked;
  return { findings, id, storeMs: storeMs === null ? null : storeMs + roundTripMs };
}
