/** The files and scripts that the .deb and the .rpm install. Both packages use the same. */
import {
  chmodSync,
  copyFileSync,
  mkdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { run } from './run.ts';

const system = (name: string): string => join(import.meta.dirname, 'system', name);

/** After the installation, the program and the service use `current`, which after-install.sh creates. */
export function layOut(tree: string, root: string): void {
  rmSync(root, { recursive: true, force: true });
  const put = (from: string, to: string): void => {
    mkdirSync(dirname(join(root, to)), { recursive: true });
    copyFileSync(from, join(root, to));
    chmodSync(join(root, to), 0o644);
  };
  mkdirSync(join(root, 'usr/lib/lockstep'), { recursive: true });
  run('cp', ['-al', tree, join(root, 'usr/lib/lockstep/package')]);
  mkdirSync(join(root, 'usr/bin'), { recursive: true });
  symlinkSync('../lib/lockstep/current/bin/lockstep', join(root, 'usr/bin/lockstep'));
  for (const unit of ['lockstep.service', 'lockstep-witness.service', 'lockstep-archive.service'])
    put(system(unit), `usr/lib/systemd/system/${unit}`);
  const template = join(root, 'usr/lib/systemd/system/lockstep@.service');
  writeFileSync(template, templateFrom(readFileSync(system('lockstep.service'), 'utf8')));
  chmodSync(template, 0o644);
  put(system('needrestart.conf'), CONFIGURATION.slice(1));
  put(join(tree, 'LICENSE'), 'usr/share/doc/lockstep/copyright');
}

/** Returns the unit for further pairs. It is made from that of the first pair, so that both have the same settings. */
const templateFrom = (unit: string): string =>
  unit
    .replace(
      /^(#.*\n)+/,
      '# The server of a further pair, for example lockstep@line-2. `lockstep pairs` lists the pairs.\n' +
        '# To change this unit, use `systemctl edit lockstep@line-2`, because an upgrade replaces this file.\n',
    )
    .replace(/^Description=.*/m, '$&, pair %i')
    .replace(
      /^EnvironmentFile=.*/m,
      'EnvironmentFile=-/etc/lockstep/pairs/%i/server.env\nEnvironment=LOCKSTEP_INSTANCE=%i',
    )
    .replaceAll(/^Exec\w+=\/usr\/bin\/lockstep .*/gm, '$& --pair %i');

/** An upgrade keeps this file if an operator has changed it. */
export const CONFIGURATION = '/etc/needrestart/conf.d/lockstep.conf';

export type Step = 'after-install' | 'before-removal' | 'after-removal';
export const scriptOf = (step: Step, version: string): string =>
  readFileSync(system(`${step}.sh`), 'utf8').replaceAll('@VERSION@', version);

export const SUMMARY = 'message broker for two servers and a share or a witness';
export const DESCRIPTION =
  'A broker for MQTT, AMQP 1.0, OpenWire and STOMP on two servers. The standby keeps a copy of all acknowledged messages and takes over after a failure.';
/** The oldest C library for the add-ons: that of Debian 12, Ubuntu 22.04 and RHEL 9. */
export const GLIBC = '2.34';

/** Converts a version so that dpkg and rpm sort it correctly: 1.0.0-rc.1 comes before 1.0.0. */
export const versionOf = (tree: string): string => {
  const { version } = JSON.parse(readFileSync(join(tree, 'package.json'), 'utf8')) as { version: string };
  return version.replace('-', '~');
};
