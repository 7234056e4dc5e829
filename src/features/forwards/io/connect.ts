/** Connects to the address of a forward, over TLS if the address specifies it. */
import { createSecureContext, connect as connectTls, type TLSSocket } from 'node:tls';
import { isIP, type Socket } from 'node:net';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { errorText } from '../../../base/index.ts';
import type { Forward } from '../options.ts';
import { authoritiesIn } from '../../../io/credentials/index.ts';
import { pemFile } from '../../../io/net/index.ts';
import type { TlsFiles } from '../../../io/postgres/index.ts';
import { withRequestTimeout } from './timeouts.ts';
import { connectTcpTo } from './tcp.ts';

const PORTS: Readonly<Record<string, number>> = {
  'mqtt:': 1883,
  'mqtts:': 8883,
  'amqp:': 5672,
  'amqps:': 5671,
  'postgres:': 5432,
  'postgresql:': 5432,
  'http:': 80,
  'https:': 443,
};

export type HostPort = Readonly<{
  host: string;
  port: number;
  /** For display, without user and password. */
  name: string;
  isSecured: boolean;
}>;

/** Throws if the address is not a URL. */
export function hostPortOf(address: string): HostPort {
  const { protocol, hostname, port: given } = new URL(address);
  const port = given === '' ? (PORTS[protocol] ?? 0) : Number(given);
  return {
    host: hostname.replace(/^\[(.*)\]$/, '$1'),
    port,
    name: `${hostname}:${port}`,
    isSecured: protocol === 'mqtts:' || protocol === 'amqps:' || protocol === 'https:',
  };
}

/** Reads the certificates of a forward. Rejects with an error that names the file. */
export async function readForwardTlsFiles({
  caFile,
  certificateFile,
  keyFile,
}: Pick<Forward, 'caFile' | 'certificateFile' | 'keyFile'>): Promise<TlsFiles> {
  const ca = await authoritiesIn(caFile);
  if (certificateFile === '') return { ca };
  const [cert, key] = await Promise.all([certificateFile, keyFile].map(pemIn));
  if (cert === undefined || key === undefined) return { ca };
  try {
    createSecureContext({ cert, key });
  } catch (error) {
    throw new Error(`${certificateFile} and ${keyFile} can't be used together: ${errorText(error)}`, {
      cause: error,
    });
  }
  return { ca, cert, key };
}

const pemIn = (file: string): Promise<Buffer> =>
  pemFile(file, '').catch((error: unknown) => {
    throw new Error(`${file} can't be read: ${errorText(error)}`, { cause: error });
  });

export type DestinationConnectSettings = Readonly<{
  /** Null: without TLS. */
  tls: TlsFiles | null;
  /** The name of a protocol (ALPN); empty: none. */
  alpn?: string;
  /** The name for TLS, if it is not the host; empty: none. */
  serverName?: string | undefined;
  /** False if a request follows, which shows whether the other system accepts this server's certificate. */
  awaitsTicket?: boolean;
  timeoutMs: number;
}>;

/** Rejects with an error for `connectionFailure`. */
export async function connectToDestination(
  { host, port }: Pick<HostPort, 'host' | 'port'>,
  settings: DestinationConnectSettings,
): Promise<Socket> {
  // An IP address must not be sent as the name. Source: RFC 6066 §3.
  const { tls, alpn = '', serverName = isIP(host) === 0 ? host : '', awaitsTicket = true } = settings;
  const abort = new AbortController();
  let step: 'connect' | 'handshake' = 'connect';
  const open = async (): Promise<Socket> => {
    // The lookup gives up before the timeouts of the callers, which would blame the other system.
    const plain = await connectTcpTo(host, port, abort.signal, 0.9 * settings.timeoutMs);
    step = 'handshake';
    abort.signal.addEventListener('abort', () => plain.destroy());
    if (tls === null) return plain;
    const socket = connectTls({
      socket: plain,
      host,
      ...tls,
      ...(serverName === '' ? {} : { servername: serverName }),
      ...(alpn === '' ? {} : { ALPNProtocols: [alpn] }),
    });
    // This listener stays, because a destroyed socket can still emit errors.
    socket.on('error', () => undefined);
    await (awaitsTicket ? awaitCertificateAccepted(socket) : awaitEvent(socket, 'secureConnect'));
    return socket;
  };
  try {
    return await withRequestTimeout(settings.timeoutMs, open(), () =>
      step === 'connect' ? 'ETIMEDOUT' : 'HANDSHAKE_TIMEOUT',
    );
  } catch (error) {
    abort.abort();
    throw error;
  }
}

/** Maximum time to wait for the other system to refuse this server's certificate. */
const TICKET_MS = 500;

/**
 * With TLS 1.3, the other system checks this server's certificate only after the handshake. Its first session ticket
 * shows that it accepts it. Some systems send none.
 */
async function awaitCertificateAccepted(socket: TLSSocket): Promise<void> {
  const ticket = awaitEvent(socket, 'session');
  ticket.catch(() => undefined);
  await awaitEvent(socket, 'secureConnect');
  if (socket.getProtocol() !== 'TLSv1.3') return;
  await Promise.race([ticket, new Promise((settle) => setTimeout(settle, TICKET_MS))]);
  // Node does not send what is written while it reports the ticket.
  await nextTurn();
}

/** Rejects if the socket fails or closes first. */
const awaitEvent = (socket: Socket, event: string): Promise<void> =>
  new Promise((settle, reject) => {
    socket.once(event, () => settle());
    socket.once('error', reject);
    socket.once('close', () => reject(new Error('it was closed')));
  });
