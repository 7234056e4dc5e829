/** What `lockstep archive promote` tells its operator. */
import { messageRate, type Sighting, type Target, type WrittenBackup } from '../../archive/index.ts';
import { countText, countWithNoun, zonedText } from '../../base/index.ts';
import { quoteClientId } from '../terminal/quote-client-id.ts';

/** The archive asks the active server each second, so the pair may have worked this long after its last answer. */
const UNHEARD_MS = 1_000;
const BRANCHES_MAX = 20;

const SIGHTINGS: Readonly<Record<Sighting['is'], string>> = {
  active: 'is active',
  waiting:
    'responds, and may become active. If you can make it active, do that instead: nothing is lost then',
  retired: 'is retired',
  unknown: 'accepts connections, but the archive has no answer from it',
  silent: 'is not responding',
};

export function sightingLines(servers: readonly Sighting[]): string[] {
  if (servers.length === 0)
    return ["Warning: the servers' addresses are not known, so they were not checked."];
  if (servers.every(({ is }) => is === 'silent')) return ['Neither server responds.'];
  return servers.map(({ address, is }) => `${address} ${SIGHTINGS[is]}.`);
}

/** `until`: the backup has everything until then. `heardAt`: the active server's last answer. */
export async function lossLines(target: Target, until: number, heardAt: number | null): Promise<string[]> {
  const rate = await messageRate(target, until);
  const lastAt = Math.max(heardAt ?? until, until);
  const missingAt = (at: number): string => countText(Math.ceil((rate * Math.max(0, at - until)) / 1_000));
  const shown = rate < 10 ? rate.toPrecision(2) : countText(Math.round(rate));
  return [
    `The backup has everything until ${zonedText(until)}. The archive last heard from the pair at ${zonedText(lastAt)}.`,
    rate === 0
      ? 'The pair took no messages in the minute before. Whatever it has taken since is missing.'
      : `The pair took ${shown} messages per second. If it failed at that last contact, about ${missingAt(lastAt + UNHEARD_MS)} may be missing. If it is still active, about ${missingAt(Math.max(Date.now(), lastAt + UNHEARD_MS))} may be missing.`,
  ];
}

export function branchLines(branches: WrittenBackup['branches']): string[] {
  if (branches.length === 0) return ['No XA branch is prepared.'];
  const more = branches.length - BRANCHES_MAX;
  return [
    `${countWithNoun(branches.length, 'XA branch is', 'XA branches are')} prepared, and will wait at the second site:`,
    ...branches
      .slice(0, BRANCHES_MAX)
      .map(({ xid, clientId }) => `  ${xid}  client ${quoteClientId(clientId)}`),
    ...(more > 0 ? [`  and ${countText(more)} more`] : []),
  ];
}

export const nextSteps = (kind: 'rehearsal' | 'move' | 'takeover'): string[] => [
  kind === 'rehearsal' ? '\nNothing was changed. To continue the rehearsal:' : '\nNext:',
  '  1. Copy the file to the second site. If its servers have ever run, clear both: lockstep clear',
  '  2. On its primary, run lockstep restore with the file, and follow the steps that it prints.',
  ...(kind === 'rehearsal'
    ? ["  3. Don't end its quarantine, except with --clients-only."]
    : ['  3. Send the clients there.']),
  ...(kind === 'takeover' ? ['  4. When it serves, retire the first site: lockstep archive retire'] : []),
  'The whole procedure: docs/operate/second-site.md',
];
