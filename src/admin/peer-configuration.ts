/**
 * Sends a peer server its configuration from an enterprise server. Both prove that they know the enterprise secret,
 * because a configuration names programs that the peer server runs.
 *
 * The connection uses TLS with a key derived from that secret, because a configuration can contain URLs with which
 * anyone can send messages.
 *
 *     GET /peers/<pair>/<server>       authorization: Lockstep <number> <proof>
 *     { files: [{ name, text }], proof }
 */
import { createHmac, randomBytes } from 'node:crypto';
import { request as httpRequest, type RequestOptions } from 'node:http';
import { connect, type TLSSocket } from 'node:tls';
import type { ServerName } from '../base/index.ts';
import { isSameSecret, keyedClient } from '../io/tls-port/index.ts';
import { isPlainHttp, isWrongSecret } from './tls-errors.ts';
import { ENTERPRISE_KEY } from './token.ts';

export type ConfigurationFiles = readonly Readonly<{ name: string; text: string }>[];
export type ConfigurationRequest = Readonly<{ pair: string; server: ServerName }>;

/** `files` returns null if there is no configuration for that server. */
export type ConfigurationSource = Readonly<{
  secret: string;
  files: (target: ConfigurationRequest) => Promise<ConfigurationFiles | null>;
}>;

const PATH = /^\/peers\/([^/]+)\/(primary|secondary)$/;
const RESPONSE_MS_MAX = 3_000;
const RESPONSE_BYTES_MAX = 4 * 1024 * 1024;

const proofOf = (secret: string, what: string, ...values: readonly unknown[]): string =>
  createHmac('sha256', secret)
    .update(JSON.stringify([`lockstep configuration ${what} 1`, ...values]))
    .digest('hex');

/**
 * Returns the configuration for a request with this `authorization` header. Null if there is none, or if the path or
 * the proof is wrong.
 */
export async function serveConfiguration(
  { secret, files }: ConfigurationSource,
  path: string,
  authorization: string | undefined,
): Promise<unknown> {
  const [, name = '', server = ''] = PATH.exec(path) ?? [];
  const [, nonce = '', proof = ''] = (authorization ?? '').split(' ');
  const pair = decoded(name);
  const target: ConfigurationRequest = { pair, server: server === 'primary' ? 'primary' : 'secondary' };
  if (pair === '' || !isSameSecret(proof, proofOf(secret, 'question', nonce, target.pair, server)))
    return null;
  const found = await files(target);
  return found === null
    ? null
    : { files: found, proof: proofOf(secret, 'answer', nonce, target.pair, server, found) };
}

/** Returns an empty text if the name is not valid, because anyone can request any path. */
function decoded(name: string): string {
  try {
    return decodeURIComponent(name);
  } catch {
    return '';
  }
}

/** Requests a configuration. Rejects with one sentence if the server does not provide it. */
export async function fetchConfiguration(
  url: string,
  secret: string,
  { pair, server }: ConfigurationRequest,
): Promise<ConfigurationFiles> {
  if (secret === '')
    throw new Error(
      "enterprise.secret is empty in the profile, so the servers can't authenticate each other",
    );
  const nonce = randomBytes(16).toString('hex');
  const text = await fetchText(`${url.replace(/\/+$/, '')}/peers/${encodeURIComponent(pair)}/${server}`, {
    headers: { authorization: `Lockstep ${nonce} ${proofOf(secret, 'question', nonce, pair, server)}` },
    createConnection: ({ host, port }) => connectWithSecret(host, port, secret),
  }).catch((error: unknown) => {
    if (isWrongSecret(error))
      throw new Error('it is not an enterprise server, or uses another enterprise.secret');
    if (isPlainHttp(error))
      throw new Error(
        "it does not answer with TLS. Use the enterprise server's admin port, and let any proxy pass TLS through",
      );
    throw error;
  });
  const { files, proof } = JSON.parse(text) as { files?: ConfigurationFiles; proof?: string };
  if (
    files === undefined ||
    !isSameSecret(proof ?? '', proofOf(secret, 'answer', nonce, pair, server, files))
  )
    throw new Error('it could not authenticate itself; enterprise.secret must be the same on both servers');
  return files;
}

const connectWithSecret = (
  host: string | null | undefined,
  port: string | number | null | undefined,
  secret: string,
): TLSSocket =>
  connect({ host: host ?? '', port: Number(port ?? 80), ...keyedClient({ ...ENTERPRISE_KEY, secret }) });

function fetchText(url: string, options: RequestOptions): Promise<string> {
  return new Promise((settle, reject) => {
    const outgoing = httpRequest(url, options, (response) => {
      const chunks: Buffer[] = [];
      let size = 0;
      response.on('data', (chunk: Buffer) => {
        chunks.push(chunk);
        if ((size += chunk.length) > RESPONSE_BYTES_MAX)
          outgoing.destroy(new Error('its response is too long'));
      });
      response.on('error', reject);
      response.on('end', () => {
        clearTimeout(timer);
        if (response.statusCode === 200) settle(Buffer.concat(chunks).toString('utf8'));
        else if (response.statusCode === 404) reject(new Error('it has no configuration for this server'));
        else reject(new Error(whyIn(chunks) ?? `it responded with HTTP ${response.statusCode ?? 0}`));
      });
    });
    const timer = setTimeout(
      () => outgoing.destroy(new Error(`it has not responded for ${RESPONSE_MS_MAX / 1_000} s`)),
      RESPONSE_MS_MAX,
    );
    outgoing.on('close', () => clearTimeout(timer));
    outgoing.on('error', reject);
    outgoing.end();
  });
}

/** Returns the reason in the response; null if the response does not come from Lockstep. */
function whyIn(chunks: readonly Buffer[]): string | null {
  try {
    const { why } = JSON.parse(Buffer.concat(chunks).toString('utf8')) as { why?: unknown };
    return typeof why === 'string' ? why : null;
  } catch {
    return null;
  }
}
