/** Checks that this server can take the floating addresses, and reset the dead connections to them. */
import { fine, repair, sentence, think, type Finding } from '../../core/doctor/index.ts';
import { whyNoTickleAcks } from '../../io/net/index.ts';
import { readFile } from '../../io/side/index.ts';

export type AddressState = Readonly<{ address: string; is: string; why: string }>;

const TCP_LOOSE = '/proc/sys/net/netfilter/nf_conntrack_tcp_loose';
const WAITS = 'connected clients wait until their keep-alive ends';

/** Must be called in the server's own process, because only that has its capabilities. */
export async function floatingAddressFindings(states: readonly AddressState[]): Promise<Finding[]> {
  return [...states.flatMap(stateFinding), await resetFinding()];
}

function stateFinding({ address, is, why }: AddressState): Finding[] {
  if (is === 'failed')
    return [repair('clients', `This server can't take the floating address ${address}.`, sentence(why))];
  return why === ''
    ? []
    : [think('clients', `Clients may not reach this server at ${address}.`, sentence(why))];
}

async function resetFinding(): Promise<Finding> {
  const why = await whyNoTickleAcks();
  if (why !== null)
    return think(
      'clients',
      `After a power cut, this server can't reset the dead connections, so ${WAITS}.`,
      sentence(why),
    );
  if ((await readFile(TCP_LOOSE, 'utf8').catch(() => '')).trim() === '0')
    return think(
      'clients',
      `If this machine's firewall drops invalid packets, it also drops the resets after a power cut. Then ${WAITS}.`,
      'Run sysctl net.netfilter.nf_conntrack_tcp_loose=1, and make the setting permanent.',
    );
  return fine(
    'clients',
    'After a takeover, this server resets the dead connections to the floating addresses.',
  );
}
