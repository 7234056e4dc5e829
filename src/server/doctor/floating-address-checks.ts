/** Checks that this server can take the floating addresses, and reset the dead connections to them. */
import { okFinding, errorFinding, toSentence, warningFinding } from '../../core/doctor/index.ts';
import { whyNoTickleAcks } from '../../io/net/index.ts';
import { readFile } from '../../io/side-process/index.ts';
import type { Finding, FloatingAddressStatus } from '../../reports/index.ts';

const TCP_LOOSE = '/proc/sys/net/netfilter/nf_conntrack_tcp_loose';
const LOOSEN = 'Run sysctl net.netfilter.nf_conntrack_tcp_loose=1, and make the setting permanent.';
const WAITS = 'connected clients wait until their keep-alive ends';

/** What a test can replace. */
const SYSTEM = {
  whyNoTickleAcks,
  isConntrackStrict: async (): Promise<boolean> =>
    (await readFile(TCP_LOOSE, 'utf8').catch(() => '')).trim() === '0',
};

/** Must be called in the server's own process, because only that has its capabilities. */
export async function floatingAddressFindings(
  states: readonly FloatingAddressStatus[],
  system = SYSTEM,
): Promise<Finding[]> {
  return [...states.flatMap(stateFinding), await resetFinding(system)];
}

/** Returns null if this server would reset the dead connections after a takeover, otherwise the reason and the remedy. */
export async function whyNoResets(
  states: readonly FloatingAddressStatus[],
  system = SYSTEM,
): Promise<string | null> {
  const failed = states.find(({ is }) => is === 'failed');
  if (failed !== undefined) return `it can't take the floating address ${failed.address}: ${failed.why}`;
  const why = await system.whyNoTickleAcks();
  if (why !== null || !(await system.isConntrackStrict())) return why;
  return `its firewall may drop the resets as invalid. ${LOOSEN}`;
}

function stateFinding({ address, is, why }: FloatingAddressStatus): Finding[] {
  if (is === 'failed')
    return [
      errorFinding('clients', `This server can't take the floating address ${address}.`, toSentence(why)),
    ];
  return why === ''
    ? []
    : [warningFinding('clients', `Clients may not reach this server at ${address}.`, toSentence(why))];
}

async function resetFinding(system: typeof SYSTEM): Promise<Finding> {
  const why = await system.whyNoTickleAcks();
  if (why !== null)
    return warningFinding(
      'clients',
      `After a power cut, this server can't reset the dead connections, so ${WAITS}.`,
      toSentence(why),
    );
  if (await system.isConntrackStrict())
    return warningFinding(
      'clients',
      `If this machine's firewall drops invalid packets, it also drops the resets after a power cut. Then ${WAITS}.`,
      LOOSEN,
    );
  return okFinding(
    'clients',
    'After a takeover, this server resets the dead connections to the floating addresses.',
  );
}
