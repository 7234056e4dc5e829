/**
 * TLS with a shared key, between programs that know the pair's secret. The key is derived from
 * the secret, so neither needs a certificate. Each connection negotiates new session keys, so a secret that
 * leaks later does not decrypt recorded connections.
 * Source: RFC 8446 §2.2 (psk_dhe_ke).
 */
import { createHash, createHmac, timingSafeEqual } from 'node:crypto';
import type { ConnectionOptions, TlsOptions } from 'node:tls';

/** `name`: selects the key. It would be sent in clear text, so only its hash is sent. */
export type SharedKey = Readonly<{
  use: 'backchannel' | 'admin' | 'witness';
  name: string;
  secret: string;
  otherSecret?: string;
}>;

/** A shared key works only with SHA-256, and a server that also has a certificate would choose another hash. */
export const KEYED_CIPHER = 'TLS_AES_128_GCM_SHA256';

export const derivePsk = ({ use, secret }: SharedKey): Buffer =>
  createHmac('sha256', secret).update(`lockstep tls ${use} 1`).digest();
export const pskIdentity = ({ use, name }: SharedKey): string =>
  createHash('sha256').update(`${use} ${name}`).digest('hex');

/** TLS tries only one key. So while there are two secrets, a client adds a tag to say which one it has. */
const taggedIdentity = (shared: SharedKey): string =>
  `${pskIdentity(shared)}.${createHmac('sha256', derivePsk(shared)).update('tag').digest('hex').slice(0, 16)}`;

/** Returns the `pskIdentity` in what a client has sent. */
export const keyNameIn = (identity: string): string => identity.split('.', 1).join('');

/** Returns the secret that a client with this identity must prove. */
export function chosenSecret(shared: SharedKey, identity: string): string {
  const { secret, otherSecret = '' } = shared;
  return otherSecret !== '' && identity === taggedIdentity({ ...shared, secret: otherSecret })
    ? otherSecret
    : secret;
}

/** Options for a TLS server. `keys` is asked for each connection. `onUnknownKey` is called if a client names another key. */
export function keyedServer(
  keys: () => readonly SharedKey[],
  onUnknownKey: (socket: object) => void = () => undefined,
): TlsOptions {
  return {
    pskCallback: (socket, identity) => {
      const shared = keys().find((one) => pskIdentity(one) === keyNameIn(identity));
      if (shared !== undefined) return derivePsk({ ...shared, secret: chosenSecret(shared, identity) });
      onUnknownKey(socket);
      return null;
    },
  };
}

/**
 * Options for a connection to such a server. It fails if the server does not know the key, whatever
 * certificate it has. `isTagged`: the key may be the server's other one. The last release knows no tags.
 */
export function keyedClient(
  shared: SharedKey,
  isTagged = (shared.otherSecret ?? '') !== '',
): ConnectionOptions {
  const [psk, identity] = [derivePsk(shared), isTagged ? taggedIdentity(shared) : pskIdentity(shared)];
  return {
    pskCallback: () => ({ psk, identity }),
    minVersion: 'TLSv1.3',
    // X25519 is fast; the second curve is for systems that allow no other.
    ecdhCurve: 'X25519:P-256',
    ciphers: KEYED_CIPHER,
    rejectUnauthorized: true,
    // Without this, Node parses all public authorities, which takes longer than the handshake.
    ca: [],
    // Called only if the server sent a certificate, which means that the key was not used.
    checkServerIdentity: () => new Error("it does not know this pair's secret"),
  };
}

/** Compares secrets in constant time, so that the duration doesn't show how much of a guess was right. */
export function isSameSecret(a: string, b: string): boolean {
  const [left, right] = [Buffer.from(a), Buffer.from(b)];
  return left.length === right.length && timingSafeEqual(left, right);
}
