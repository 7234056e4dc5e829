/** Builds the container image, without a container engine. Source: docs/setup/containers.md. */
import { mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { architectureOf } from '../architecture.ts';
import { SUMMARY, versionOf } from '../root.ts';
import { run } from '../run.ts';
import { debianComponents, writeSbom } from '../sbom.ts';
import { DATA, layOutBase, PROFILES, PROGRAM, START, USER_ID } from './base.ts';
import { writeImage } from './layout.ts';

/** Engines count nanoseconds. */
const SECOND = 1e9;
const PORTS = [1883, 8883, 5671, 5672, 8300, 8301, 8303, 8380];

const configOf = (version: string): Record<string, unknown> => ({
  User: `${USER_ID}:${USER_ID}`,
  // With -s, tini also works if the engine adds a first process of its own.
  Entrypoint: ['/usr/bin/tini', '-s', '--', `/${START}`],
  Cmd: ['serve'],
  WorkingDir: `/${DATA}`,
  Env: [
    'PATH=/usr/local/bin:/usr/bin:/bin',
    `HOME=/${DATA}`,
    // `lockstep init` then writes to /etc/lockstep, although it does not run as root.
    'XDG_CONFIG_HOME=/etc',
    `LOCKSTEP_PROFILE=/${PROFILES}`,
    `LOCKSTEP_HOME=/${DATA}`,
    `LOCKSTEP_WITNESS_DIRECTORY=/${DATA}/witness`,
  ],
  Volumes: { [`/${PROFILES}`]: {}, [`/${DATA}`]: {} },
  ExposedPorts: Object.fromEntries(PORTS.map((port) => [`${port}/tcp`, {}])),
  StopSignal: 'SIGTERM',
  Healthcheck: {
    Test: ['CMD', 'lockstep', 'container', 'health'],
    Interval: 15 * SECOND,
    Timeout: 10 * SECOND,
    StartPeriod: 60 * SECOND,
    Retries: 3,
  },
  Labels: {
    'org.opencontainers.image.title': 'Lockstep',
    'org.opencontainers.image.description': SUMMARY,
    'org.opencontainers.image.version': version,
  },
});

/** Returns the file. `compression`: the level for gzip. */
export function makeImage(tree: string, work: string, to: string, compression = 6): string {
  // A tag may not contain a tilde.
  const version = versionOf(tree).replace('~', '-');
  const architecture = architectureOf(tree);
  const place = mkdtempSync(join(work, 'image-'));
  const [root, base, program] = [join(place, 'root'), join(place, 'base.tar'), join(place, 'program.tar')];
  const tar = (owner: number, ...args: string[]): string =>
    run('tar', [`--owner=${owner}`, '--group=0', '--numeric-owner', '--sort=name', ...args]);

  layOutBase(root, architecture);
  const volumes = [`./${PROFILES}`, `./${DATA}`];
  tar(0, '-cf', base, '-C', root, ...volumes.map((path) => `--exclude=${path}`), '.');
  tar(USER_ID, '-rf', base, '-C', root, ...volumes);
  const own = join(place, 'tree');
  run('cp', ['-al', tree, own]);
  writeSbom(own, debianComponents(root));
  tar(0, '-cf', program, `--transform=s,^\\.,./${PROGRAM},S`, '-C', own, '.');

  const file = join(to, `lockstep-${version}-image-${architecture.deb}.tar`);
  // With `localhost`, an engine that has not loaded the image never downloads a stranger's image of this name.
  const name = `localhost/lockstep:${version}`;
  const image = { name, architecture: architecture.deb, layers: [base, program], config: configOf(version) };
  writeImage(image, join(place, 'layout'), file, compression);
  rmSync(place, { recursive: true });
  return file;
}
