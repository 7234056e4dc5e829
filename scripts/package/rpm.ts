/** Builds the .rpm package for Red Hat, SUSE and their derivatives. */
import { renameSync, writeFileSync } from 'node:fs';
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

/** Returns the file. `compression`: a value for rpm's macro `_binary_payload`. */
export function makeRpm(tree: string, work: string, to: string, compression = 'w1.xzdio'): string {
  const version = versionOf(tree);
  const { rpm, needs } = architectureOf(tree);
  const root = join(work, 'rpm');
  layOut(tree, root);
  // rpm treats a per cent sign as the start of a macro.
  const script = (step: Step): string => scriptOf(step, version).replaceAll('%', '%%');
  const spec = `
Name: lockstep
Version: ${version}
Release: 1
Summary: ${SUMMARY}
License: Apache-2.0
# rpm would otherwise require the interpreters of scripts that are never run.
AutoReqProv: no
Requires: libc.so.6(GLIBC_${GLIBC})(64bit) ${needs.map((need) => need.rpm).join(' ')}
Requires(post): /usr/sbin/useradd
# For floating addresses: ip, arping and perl.
Recommends: iproute iputils /usr/bin/perl perl(Socket)

%description
${DESCRIPTION}

# Keeps rpm from changing the files, which are already built.
%global __os_install_post %{nil}
%global debug_package %{nil}

%install
cp -al ${root}/. %{buildroot}

%files
%defattr(-,root,root)
/usr/bin/lockstep
%dir /usr/lib/lockstep
/usr/lib/lockstep/package
/usr/lib/systemd/system/lockstep.service
/usr/lib/systemd/system/lockstep@.service
/usr/lib/systemd/system/lockstep-witness.service
/usr/lib/systemd/system/lockstep-archive.service
/usr/share/doc/lockstep
%config(noreplace) ${CONFIGURATION}

%post
${script('after-install')}
%preun
${script('before-removal')}
%postun
${script('after-removal')}`;
  const file = join(to, `lockstep-${version}-1.${rpm}.rpm`);
  const plan = join(work, 'lockstep.spec');
  writeFileSync(plan, spec);
  const top = join(work, 'rpmbuild');
  const macros = { _topdir: top, _binary_payload: compression, _build_id_links: 'none' };
  const defined = Object.entries(macros).flatMap(([name, value]) => ['--define', `${name} ${value}`]);
  run('rpmbuild', ['-bb', '--quiet', '--target', rpm, ...defined, plan]);
  renameSync(join(top, 'RPMS', rpm, `lockstep-${version}-1.${rpm}.rpm`), file);
  return file;
}
