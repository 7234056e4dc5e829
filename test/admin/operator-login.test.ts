/** A client sends an operator's login only to a server that it has verified. */
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { AdminClient } from '../../src/admin/index.ts';
import { newAuthority, serverCertificate } from '../../src/io/certificates/index.ts';

test('a server with another authority or fingerprint gets no login', async () => {
  const [authority, other] = [newAuthority('pair'), newAuthority('other')];
  const { certificate: cert, key } = serverCertificate(authority, 'server', ['127.0.0.1']);
  const logins: string[] = [];
  const server = createServer({ cert, key }, ({ headers }, response) => {
    logins.push(atob(headers.authorization?.replace('Basic ', '') ?? ''));
    response.setHeader('connection', 'close').end(JSON.stringify({ version: '10.0.0' }));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const ask = (token: string, ca: string[], pinned: string[]) => {
    const fingerprints = pinned.map((one) => new X509Certificate(one).fingerprint256);
    const { port } = server.address() as AddressInfo;
    return new AdminClient({
      host: '127.0.0.1',
      port,
      secret: '',
      login: async () => ({ user: 'ann', token, ca, fingerprints }),
    }).status();
  };
  await expect(ask('1', [other.certificate], [])).rejects.toMatchObject({ code: 'LS_ADMIN_UNTRUSTED' });
  await expect(ask('2', [], [other.certificate])).rejects.toMatchObject({ code: 'LS_ADMIN_FINGERPRINT' });
  await ask('3', [authority.certificate], []);
  await ask('4', [], [other.certificate, cert]);
  expect(logins).toEqual(['ann:3', 'ann:4']);
});
