/** Opens a TLS connection to a server that is known by the fingerprint of its certificate. */
import { connect, type TLSSocket } from 'node:tls';
import { AdminError, adminErrors } from './errors.ts';

/** `fingerprints`: SHA-256, as `AB:CD:…`. The caller gets the socket only after the check, so it can't send earlier. */
export const connectPinned = (
  { host, port, address }: Readonly<{ host: string; port: number; address: string }>,
  fingerprints: readonly string[],
  timeoutMs: number,
  onOpening: (socket: TLSSocket) => void,
): Promise<TLSSocket> =>
  new Promise((resolve, reject) => {
    const socket = connect({ host, port, rejectUnauthorized: false });
    onOpening(socket);
    const timer = setTimeout(() => socket.destroy(new Error(`for ${timeoutMs / 1000} s`)), timeoutMs);
    socket.on('error', reject).once('close', () => clearTimeout(timer));
    socket.once('secureConnect', () => {
      clearTimeout(timer);
      const found = socket.getPeerX509Certificate()?.fingerprint256 ?? 'none';
      if (fingerprints.includes(found)) resolve(socket);
      else
        socket.destroy(
          new AdminError('LS_ADMIN_FINGERPRINT', adminErrors.LS_ADMIN_FINGERPRINT(address, found)),
        );
    });
  });
