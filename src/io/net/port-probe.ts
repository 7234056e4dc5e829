/**
 * Probes whether a port could be opened, without opening it. A socket binds the port as the local end of an
 * outgoing connection, so nobody can connect to it. It dials port 0 of this machine, where nothing ever
 * listens.
 */
import { connect, isIP } from 'node:net';
import { lookup } from '../side-process/index.ts';

const HERE: Readonly<Record<string, string>> = { '0.0.0.0': '127.0.0.1', '::': '::1' };

/**
 * Fulfils with the address of `host`. Rejects with the system's error if the port can't be opened. `port` 0
 * means any port.
 */
export async function probePort(host: string, port: number): Promise<string> {
  const address = isIP(host) === 0 ? ((await lookup(host))[0]?.address ?? host) : host;
  await new Promise<void>((resolve, reject) => {
    const own = { localAddress: address, localPort: port };
    const socket = connect({ host: HERE[address] ?? address, port: 0, ...own });
    const end = (): void => {
      socket.destroy();
      resolve();
    };
    socket.on('connect', end).on('error', (error: NodeJS.ErrnoException) => {
      if (error.syscall === 'bind') reject(error);
      else end();
    });
  });
  return address;
}
