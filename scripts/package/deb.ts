/** Builds the .deb package for Debian and its derivatives. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { architectureOf } from './architecture.ts';
import {
  CONFIGURATION,
  DESCRIPTION,
  GLIBC,
  layOut,
  scriptOf,
  SUMMARY,
  versionOf,
  type Step,
} from './root.ts';
import { run } from './run.ts';

const SCRIPTS: Readonly<Record<string, Step>> = {
  postinst: 'after-install',
  prerm: 'before-removal',
  postrm: 'after-removal',
};

/**
 * Returns the file. `compression`: level for dpkg-deb. The lowest makes the file a fifth larger than the
 * highest, in a quarter of the time.
 */
export function makeDeb(tree: string, work: string, to: string, compression = 'xz'): string {
  const version = versionOf(tree);
  const { deb, needs } = architectureOf(tree);
  const root = join(work, 'deb');
  layOut(tree, root);
  const about = join(root, 'DEBIAN');
  mkdirSync(about);
  const control = [
    'Package: lockstep',
    `Version: ${version}`,
    `Architecture: ${deb}`,
    'Maintainer: Lockstep maintainers',
    `Depends: ${[`libc6 (>= ${GLIBC})`, ...needs.map((need) => need.deb), 'passwd'].join(', ')}`,
    // For floating addresses. Every Debian has Perl.
    'Recommends: iproute2, iputils-arping',
    'Section: net',
    'Priority: optional',
    `Description: ${SUMMARY}`,
    ` ${DESCRIPTION}`,
  ];
  writeFileSync(join(about, 'control'), `${control.join('\n')}\n`);
  writeFileSync(join(about, 'conffiles'), `${CONFIGURATION}\n`);
  for (const [name, step] of Object.entries(SCRIPTS))
    writeFileSync(join(about, name), scriptOf(step, version), { mode: 0o755 });
  const file = join(to, `lockstep_${version}_${deb}.deb`);
  run('dpkg-deb', ['--root-owner-group', `-Z${compression}`, '-z1', '--build', root, file]);
  return file;
}
