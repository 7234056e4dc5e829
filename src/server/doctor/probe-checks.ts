/** Runs the standby's probes of forwards, triggers and services once, on whichever server is examined. */
import { errorFinding, okFinding, warningFinding } from '../../core/doctor/index.ts';
import type { Profile } from '../../profile/index.ts';
import { probesOf, runProbe, type Probe } from '../readiness/index.ts';
import type { Finding } from '../../reports/index.ts';

/** `files`: those of forwards. `forwards`: also their other systems. `all`: needs the server's user and permissions. */
export type ProbeScope = 'files' | 'forwards' | 'all';

export async function probeFindings(profile: Profile, scope: ProbeScope): Promise<Finding[]> {
  const probes = probesOf(profile).filter(({ subjects: [subject], kind }) =>
    subject?.area === 'forward'
      ? kind !== 'remote' || scope !== 'files'
      : subject !== undefined && scope === 'all',
  );
  const findings = (await Promise.all(probes.map(findingsOf))).flat();
  const hasReachedAll =
    probes.some(({ subjects, kind }) => subjects[0]?.area === 'forward' && kind === 'remote') &&
    !findings.some(({ check }) => check === 'forwards');
  return hasReachedAll
    ? [...findings, okFinding('forwards', 'All systems to which messages are forwarded can be reached.')]
    : findings;
}

async function findingsOf(probe: Probe): Promise<Finding[]> {
  const result = await runProbe(probe);
  const whys = 'why' in result ? [result.why] : (result.doubts ?? []).map((why) => `${probe.key}: ${why}`);
  const check = `${probe.subjects[0]?.area ?? 'trigger'}s` as const;
  return whys.map((why) =>
    probe.kind === 'remote'
      ? warningFinding(
          check,
          `${why}. While this server is active, nothing reaches that address.`,
          'Start the other system, or allow the connection from both servers in its firewall.',
        )
      : (check === 'forwards' ? errorFinding : warningFinding)(
          check,
          `${why}.`,
          "Correct that on this machine, and check the permissions of the server's user.",
        ),
  );
}
