/**
 * The screen of `lockstep doctor` for the results of two machines, as in the manual. Source:
 * docs/operate/doctor.md.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { doctorScreen, doctorVerdict } from '../../../src/cli/doctor/doctor-screen.ts';
import {
  okFinding,
  leaseFindings,
  lockFinding,
  mergeFindings,
  mountFindings,
  estimateFailovers,
} from '../../../src/core/doctor/index.ts';
import { pairOptions, type PairOptions } from '../../../src/core/pair/index.ts';
import { projectDirectory } from '../../../src/profile/index.ts';
import type { DoctorReport } from '../../../src/reports/index.ts';

const timing = Object.fromEntries(
  Object.entries(pairOptions).map(([key, option]) => [key, option.default]),
) as PairOptions;

function examined(options: string): DoctorReport {
  const facts = {
    directory: '/mnt/lockstep',
    mountinfo: `61 22 0:52 / /mnt/lockstep rw - nfs4 nas:/srv/lockstep rw,${options},addr=10.0.0.9`,
    mountstats:
      'device nas:/srv/lockstep mounted on /mnt/lockstep with fstype nfs4\n\tnfsv4:\tlease_time=90,lease_expired=0',
    recoverLostLocks: 'N',
    isPeerElsewhere: true,
    freeAfterMs: 0,
  };
  const soft = { ...facts, mountinfo: facts.mountinfo.replace(options, `${options},soft`) };
  const of = (on: 'primary' | 'secondary', seen: typeof facts) =>
    [...mountFindings(seen), ...leaseFindings(seen)].map((one) => ({ ...one, on }));
  const trial = { kind: 'free', ms: 47 } as const;
  const together = [
    lockFinding(trial, facts.directory),
    okFinding('clocks', 'The clocks of the two servers agree.'),
  ];
  return {
    ...{ pair: 'plant-a', server: 'primary', isWhole: true, isQuick: false },
    findings: [
      ...mergeFindings(of('primary', facts), of('secondary', soft)),
      ...together.map((one) => ({ ...one, on: 'pair' as const })),
    ],
    waits: estimateFailovers({
      timing,
      share: 'nfs',
      shareMs: 12,
      freeMs: trial.ms,
    }),
  };
}

test('the manual shows the very screen', () => {
  const page = readFileSync(join(projectDirectory, 'docs/operate/doctor.md'), 'utf8');
  const shown = doctorScreen(examined('vers=4.2,nocto'), false)
    .split('\n')
    .map((line) => `    ${line}`.trimEnd())
    .join('\n');
  expect(page).toContain(`    $ sudo lockstep doctor\n${shown}\n`);
});

test('every line fits on 80 columns, also with all that is in order, and what is only to think about is nearly ready', () => {
  const well = examined('vers=4.2');
  expect(doctorVerdict(well)).toBe('NEARLY READY');
  const lines = doctorScreen(well, true).split('\n');
  expect(lines.filter((line) => line.length > 80)).toEqual([]);
  expect(lines.join('\n')).toMatch(/^OK +A lock excludes the other server/m);
  expect(
    doctorVerdict({ ...well, findings: well.findings.filter(({ gravity }) => gravity === 'fine') }),
  ).toBe('READY');
});

test('a short wait of the connected clients is shown without --all, unlike their network', () => {
  const findings = [
    { ...okFinding('clients', 'The interface has a link.'), on: 'each' },
    { ...okFinding('clients', '3 of 3 clients could reconnect.'), on: 'pair' },
  ] as const;
  const screen = doctorScreen({ ...examined('vers=4.2'), findings }, false);
  expect(screen).toContain('\n3 of 3 clients could reconnect.\n');
  expect(screen).not.toContain('has a link');
});
