/** Chooses the server for a command if both servers run on this machine, as with `lockstep pair`. */
import { isServing } from '../admin/index.ts';
import type { ServerName } from '../base/index.ts';
import { isLoopbackHost } from '../profile/index.ts';
import { clientsOf, profileOf, type TargetOptions } from './target-options.ts';

/** Time that a frozen server can delay a command, if the other one is not active. */
const TIMEOUT_MS = 1_000;

/**
 * Returns the active server, or else one that responds. Returns `fallback` if neither does, and undefined if the
 * profile is that of a pair on two machines.
 */
export async function demoServer(
  options: TargetOptions,
  fallback?: ServerName,
): Promise<ServerName | undefined> {
  const profile = await profileOf('primary', options, 'look').catch(() => null);
  if (profile === null || !isLoopbackHost(profile.peer.host)) return undefined;
  const responses = Object.values(clientsOf(profile)).map((client) =>
    client.status(TIMEOUT_MS).catch(() => null),
  );
  const active = responses.map(async (response) => {
    const status = await response;
    if (status === null || !isServing(status)) throw new Error('not active');
    return status;
  });
  const found = await Promise.any(active).catch(async () => (await Promise.all(responses)).find(Boolean));
  return found?.server ?? fallback;
}
