/** A client gives up because of a certificate only if it has rejected that certificate. */
import { once } from 'node:events';
import type { AddressInfo, Socket } from 'node:net';
import { createServer } from 'node:tls';
import { expect, onTestFinished, test } from 'vitest';
import { ServerConnection } from '../../../src/client/connection.ts';
import { newAuthority, serverCertificate } from '../../../src/io/certificates/index.ts';

test('an untrusted certificate ends the attempts, whatever its server does next', async () => {
  const host = '127.0.0.1';
  const { certificate, key } = serverCertificate(newAuthority('tests'), 'both', [host]);
  const server = createServer({ cert: certificate, key }).listen(0, host);
  onTestFinished(() => void server.close());
  server.once('connection', (tcp: Socket) =>
    server.once('secureConnection', (secure) =>
      secure.on('error', () => {}).once('data', () => tcp.resetAndDestroy()),
    ),
  );
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const endpoint = { name: 'primary', host, port, tls: {}, isBehindProxy: false };
  const result = await new Promise(
    (closed) => new ServerConnection(endpoint, Buffer.from('hello'), { packet: () => {}, closed }),
  );
  expect(result).toMatchObject({ code: 'LS_CLI_MQTT_CERTIFICATE' });
});
