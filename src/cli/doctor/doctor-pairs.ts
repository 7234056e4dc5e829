/**
 * The doctor's check for conflicts with the other pairs of this machine. A server opens its client ports only while
 * it is active, so a port that two pairs use may go unnoticed until a failover.
 */
import { errorFinding } from '../../core/doctor/index.ts';
import { resourceConflicts, loadProfile, type Profile } from '../../profile/index.ts';
import { localPairs } from '../local-pairs.ts';
import { configDirectories } from '../server-env.ts';
import type { ServerFinding } from '../../reports/index.ts';

/** `file`: the file of `profile`. Returns nothing if that is not a server of this machine. */
export async function conflictFindings(profile: Profile, file: string): Promise<ServerFinding[]> {
  const servers = (await localPairs(configDirectories(process.env))).flatMap(({ name, server, requestFor }) =>
    server === 'member' ? [] : [{ name, request: requestFor(server) }],
  );
  const others = servers.filter(({ request }) => request.file !== file);
  if (others.length === servers.length) return [];
  const findings = others.map(async ({ name, request }) => {
    // The doctor of that pair reports the errors in its profile.
    const other = await loadProfile(request).catch(() => null);
    return (other === null ? [] : resourceConflicts(profile, other)).map(({ key, kind, value }) => ({
      on: profile.server,
      ...errorFinding(
        kind === 'port' ? 'ports' : 'profiles',
        `The pair ${name} on this machine also uses ${value} (${key}). Only one of the two pairs can use it at a time.`,
        `Give each pair its own ${kind}, in the profiles of both its servers. Then restart them.`,
      ),
    }));
  });
  return (await Promise.all(findings)).flat();
}
