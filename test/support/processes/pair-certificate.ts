/** A certificate for both servers of a pair on loopback, for programs that verify it. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { newAuthority, serverCertificate } from '../../../src/io/certificates/index.ts';
import { scratchDirectory } from '../scratch-directory.ts';

export const authority = newAuthority('tests');

/** The settings for both servers, with encryption for everything. */
export async function certificateSettings(): Promise<string[]> {
  const directory = await scratchDirectory('certified');
  const { certificate, key } = serverCertificate(authority, 'both', ['127.0.0.1']);
  const [certificateFile, keyFile] = [join(directory, 'server.crt'), join(directory, 'server.key')];
  await writeFile(certificateFile, certificate);
  await writeFile(keyFile, key, { mode: 0o600 });
  return [
    'listeners.mqtts.enabled=true',
    `tls.certificateFile=${certificateFile}`,
    `tls.keyFile=${keyFile}`,
    'admin.tls=required',
    'backchannel.tls=required',
  ];
}
