/** Prepares a connection to PostgreSQL, with the password and the certificates from files. */
import type { Socket } from 'node:net';
import type { Client } from 'pg';
import { errorText, isLoopbackHost } from '../../base/index.ts';
import { readPasswordFile as passwordIn } from '../credentials/index.ts';

/** PEM. */
export type TlsFiles = Readonly<{ ca: string[]; cert?: Buffer; key?: Buffer }>;

export type PostgresSettings = Readonly<{
  url: string;
  /** Empty if the URL contains the password, or if none is needed. */
  passwordFile: string;
  /** Reads the certificates. Called only if TLS is used. Those in the URL have priority. */
  tls: () => Promise<TlsFiles>;
  /** True to use TLS even on this machine. With another machine, only the URL can turn it off. */
  isSecured?: boolean;
  /** Timeout for connecting, and for each answer; 0: no limit. */
  timeoutMs: number;
  name: string;
}>;

export type PostgresClient = Readonly<{
  client: Client;
  /** Makes the client use this open socket when it connects. */
  use: (socket: Socket) => void;
  /** Ends the connection with its socket, because a half-open one would never end on its own. */
  drop: () => void;
}>;

type Listen = (event: string, listener: (bytes: Buffer) => void) => unknown;

/** Members of the library's client for which it has no option. */
type Inner = {
  ssl: boolean | Partial<TlsFiles>;
  stream: Socket;
  on: Listen;
  attachListeners: (stream: Readonly<{ on: Listen }>) => void;
};

/** How much longer than its question an answer may be. An error can quote a value several times. */
const [RESPONSE_EXTRA, RESPONSE_FACTOR] = [8 * 1024 * 1024, 4];

/** Rejects if a file can't be read. The caller connects. */
export async function postgresClient(settings: PostgresSettings): Promise<PostgresClient> {
  const { url, passwordFile, tls, isSecured = false, timeoutMs, name } = settings;
  // Loaded here, because most servers do not need the library.
  const { default: library } = await import('pg');
  const connectionString = withPlainSslMode(url);
  // A parameter of the URL can name the host too. One that starts with a slash is the directory of a socket.
  const { host } = new library.Client({ connectionString });
  const isLocal = isLoopbackHost(host) || host.startsWith('/');
  const client = new library.Client({
    connectionString,
    connectionTimeoutMillis: timeoutMs,
    query_timeout: timeoutMs,
    application_name: `lockstep ${name}`,
    ...(isSecured || !isLocal ? { ssl: true } : {}),
  });
  // If there is a URL, the library ignores the password in its settings, even if the URL contains none.
  if (passwordFile !== '') client.password ??= await passwordIn(passwordFile);
  const { connection } = client as unknown as { connection: Inner };
  // On its own, the library does not use the authorities that this system trusts.
  if (connection.ssl !== false)
    connection.ssl = { ...(await tls()), ...(connection.ssl === true ? {} : connection.ssl) };
  guardResponses(connection);
  return {
    client,
    use: (socket) => {
      connection.stream = Object.assign(socket, {
        connect: () => process.nextTick(() => socket.emit('connect')),
      });
    },
    drop: () => {
      client.end().catch(() => undefined);
      connection.stream.destroy();
    },
  };
}

/** The library reads these modes as `verify-full`, and prints a long warning unless the URL says so. */
const withPlainSslMode = (url: string): string =>
  /[?&]uselibpqcompat=true\b/.test(url)
    ? url
    : url.replaceAll(/([?&]sslmode=)(prefer|require|verify-ca)(?=[&#]|$)/g, '$1verify-full');

/**
 * Ends the connection if an answer is endless or can't be read. The library would keep all of it in memory, or throw in
 * the socket's listener, which ends the process.
 */
function guardResponses(connection: Inner): void {
  const attach = connection.attachListeners.bind(connection);
  connection.attachListeners = () => {
    const { stream } = connection;
    let [received, sentBefore] = [0, 0];
    const checkErrors = errorChecker();
    connection.on('readyForQuery', () => ([received, sentBefore] = [0, stream.bytesWritten]));
    const guarded = (listener: (bytes: Buffer) => void, bytes: Buffer): void => {
      try {
        received += bytes.length;
        if (received > RESPONSE_EXTRA + RESPONSE_FACTOR * (stream.bytesWritten - sentBefore))
          throw new Error('it is too long');
        checkErrors(bytes);
        listener(bytes);
      } catch (error) {
        stream.destroy(new Error(`its answer can't be read: ${errorText(error)}`));
      }
    };
    attach({
      on: (event, listener) =>
        stream.on(event, event === 'data' ? (bytes: Buffer) => guarded(listener, bytes) : listener),
    });
  };
}

/**
 * Returns a function that follows the messages in the received bytes. It throws if an error or a notice does not end
 * with two NULs, because the library would search for them without end.
 */
function errorChecker(): (bytes: Buffer) => void {
  // The type and the length of a message, which counts itself.
  const header = Buffer.alloc(5);
  let seen = 0;
  return (bytes) => {
    for (let at = 0; at < bytes.length;) {
      if (seen < header.length) header[seen] = bytes[at] ?? 0;
      const size = seen < header.length - 1 ? Infinity : header.readUInt32BE(1) + 1;
      const isError = header[0] === 0x45 || header[0] === 0x4e;
      if (size < header.length || (isError && seen >= size - 2 && bytes[at] !== 0))
        throw new Error('it is not in the protocol of PostgreSQL');
      const step = seen < header.length ? 1 : Math.max(1, Math.min(size - 2 - seen, bytes.length - at));
      at += step;
      seen = (seen + step) % size;
    }
  };
}
