/** The doctor's check of the clients: asks the active server how long they would wait after a power cut. */
import { AdminError, LIST_MS_MAX } from '../../admin/index.ts';
import { warningFinding } from '../../core/doctor/index.ts';
import { readFromActive, type Servers } from '../access/active-server.ts';
import type { ServerFinding } from '../../reports/index.ts';

const UNKNOWN = warningFinding(
  'clients',
  "Can't determine how long the connected clients would wait after a power cut: no server is active, or the active one is unreachable.",
  'Run lockstep doctor on the machine of the active server.',
);

export async function clientWaitFindings(servers: Servers): Promise<ServerFinding[]> {
  const found = await readFromActive(servers, (client) =>
    client.get('/client-waits', {}, { timeoutMs: LIST_MS_MAX }),
  ).catch((error: unknown) => {
    if (error instanceof AdminError) return null;
    throw error;
  });
  const findings = found?.isServing === true ? found.findings : [UNKNOWN];
  return findings.map((one) => ({ ...one, check: 'clients', on: 'pair' }));
}
