/** Creates new certificates for a pair that `lockstep init` has set up with TLS. */
import { dirname } from 'node:path';
import type { Command } from 'commander';
import { renewedCertificateFiles, overwriteFiles } from '../../setup/index.ts';
import { profileFile, profileOf, withProfiles, type TargetOptions } from '../target-options.ts';

export function addCertificatesCommand(program: Command): void {
  withProfiles(
    program
      .command('certificates')
      .description('create new certificates for both servers, signed by the CA from `lockstep init`'),
  ).action(async (options: TargetOptions) => {
    const target = { ...options, set: [] };
    const profiles = {
      primary: await profileOf('primary', target, 'look'),
      secondary: await profileOf('secondary', target, 'look'),
    };
    const files = await renewedCertificateFiles(dirname(dirname(profileFile('primary', options))), profiles);
    await overwriteFiles(files);
    console.log(
      [
        'Created new certificates in these files:',
        ...files.map(({ path }) => `  ${path}`),
        "Copy the other server's files to the same paths on its machine. Then run lockstep reload on both machines.",
      ].join('\n'),
    );
  });
}
