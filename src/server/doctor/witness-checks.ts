/** Checks the witness by requesting its status, connecting in the same way as this server's lock keeper. */
import { witnessFindings } from '../../core/doctor/index.ts';
import { requestWitnessInfo, machineId, witnessKeys } from '../../io/witness-client/index.ts';
import { isLoopbackHost, version, witnessAddress, type Profile } from '../../profile/index.ts';
import type { Finding } from '../../reports/index.ts';

const QUICK_MS = 800;
const TIMEOUT_MS = 5_000;

export type WitnessReport = Readonly<{
  findings: readonly Finding[];
  /** Null if the witness has not answered. */
  id: string | null;
  /** How long it takes to ask the witness and have 4 KiB stored; null if not measured. */
  storeMs: number | null;
}>;

export async function checkWitness({ lock, pair, peer }: Profile, isQuick: boolean): Promise<WitnessReport> {
  const address = witnessAddress(lock);
  const response = await requestWitnessInfo(
    { ...address, pair: pair.name, ...witnessKeys(pair) },
    { timeoutMs: isQuick ? QUICK_MS : TIMEOUT_MS, measures: !isQuick },
  );
  const own = { release: version, machine: machineId() };
  const findings = witnessFindings({
    host: address.host,
    response,
    own,
    isPeerElsewhere: !isLoopbackHost(peer.host),
  });
  if (response.kind !== 'answered') return { findings, id: null, storeMs: null };
  const { id, storeMs, roundTripMs } = response;
  return { findings, id, storeMs: storeMs === null ? null : storeMs + roundTripMs };
}
