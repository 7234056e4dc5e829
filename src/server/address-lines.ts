/** Tells the operator where clients and browsers connect, each time this server starts to accept clients. */
import { hostname } from 'node:os';
import { quarantineText } from '../core/verdict/index.ts';
import { installPaths, type Profile } from '../profile/index.ts';
import { listenerAddressesOf } from './clients/listener-addresses.ts';
import type { ServerContext } from './context.ts';
import { restoreErrors } from './errors.ts';
import { ownPageOf } from './web-addresses.ts';

/** `hasWebConsole`: its port is open. Returns the function to call after each transition. */
export function addressLogger(server: ServerContext, hasWebConsole: boolean): () => void {
  const { pair, certificates, log } = server;
  const command = installPaths.isUnpacked ? `scripts/server.sh ${server.profile.server}` : 'lockstep';
  let tookClients = false;
  return () => {
    const isNew = pair.takesClients && !tookClients;
    tookClients = pair.takesClients;
    if (!isNew) return;
    const { current } = server.quarantine;
    if (current === null) logClientUrls(server);
    else {
      const { why, todo } = quarantineText(current);
      log.write({ level: 'warn', code: 'LS_QUARANTINE', text: restoreErrors.LS_QUARANTINE(why, todo) });
    }
    if (!hasWebConsole) return;
    const [certificate = null] = [certificates[0]?.current.usual.cert ?? []].flat();
    void ownPageOf(server.profile, certificate).then((page) => {
      // The log is closed soon after a stop. A sign-in link is a secret, and stays out of it.
      const text = `Web console: ${page} (for a link that signs you in, run ${command} web)`;
      if (pair.takesClients) log.write({ level: 'info', text });
    });
  };
}

export const logClientUrls = ({ profile, log }: ServerContext): void =>
  log.write({ level: 'info', text: `Clients connect to ${clientUrls(profile).join(', ')}` });

const clientUrls = (profile: Profile): string[] =>
  listenerAddressesOf(profile, hostname()).flatMap(({ own, floating }) => [...floating, own ?? []].flat());
