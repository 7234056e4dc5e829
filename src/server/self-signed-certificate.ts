/**
 * Provides a self-signed certificate if the profile has none. Browsers ask once whether to trust it, so it is kept in
 * the store and used again. `lockstep` doesn't need it, because it recognises the server by the pair's secret.
 */
import { X509Certificate } from 'node:crypto';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { createSecureContext, type SecureContextOptions } from 'node:tls';
import * as z from 'zod';
import { newAuthority, serverCertificate, type IssuedCertificate } from '../io/certificates/index.ts';
import { readFile, writeDurably } from '../io/side-process/index.ts';
import { webAddressHosts, type Profile } from '../profile/index.ts';

/** A certificate that expires sooner is replaced at the start. */
const LEFT_MS_MIN = 90 * 86_400_000;
const schema = z.object({ hosts: z.array(z.string()), certificate: z.string(), key: z.string() });

export async function selfSignedCertificate({
  admin,
  web,
  pair,
  server,
  store,
}: Profile): Promise<SecureContextOptions> {
  const hosts = [
    ...new Set([admin.host, web.host, hostname(), 'localhost', '127.0.0.1', ...webAddressHosts(web.address)]),
  ];
  const file = join(store.path, 'certificate.json');
  const stored = await readStored(file, hosts);
  if (stored !== null) return { cert: stored.certificate, key: stored.key };
  const issued = serverCertificate(newAuthority(`${pair.name} ${server}`), pair.name, hosts);
  // Without the file, browsers ask again after the next start.
  await writeDurably(file, JSON.stringify({ hosts, ...issued })).catch(() => undefined);
  return { cert: issued.certificate, key: issued.key };
}

/** Returns null if there is none for these hosts, or if it expires soon or is damaged. */
async function readStored(file: string, hosts: readonly string[]): Promise<IssuedCertificate | null> {
  try {
    const found = schema.parse(JSON.parse(await readFile(file, 'utf8')));
    createSecureContext({ cert: found.certificate, key: found.key });
    const expiresAt = Date.parse(new X509Certificate(found.certificate).validTo);
    return found.hosts.join() === hosts.join() && expiresAt - Date.now() > LEFT_MS_MIN ? found : null;
  } catch {
    return null;
  }
}
