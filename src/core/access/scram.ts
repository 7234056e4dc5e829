/**
 * The server's side of SCRAM-SHA-256: takes the client's messages and returns the responses. None of them contains the
 * password. It uses no clock, no random numbers and no connection; the caller supplies the nonce and the users'
 * records. Channel binding is not supported. Source: RFC 5802 §3, §5, §7; RFC 7677.
 */
import { hmacSha256, isSameDigest, sha256 } from './hashes.ts';
import { HASH_BYTES, ITERATIONS_MIN, DEFAULT_SCRAM_ITERATIONS, type ScramRecord } from './user.ts';

/** The name of the method in MQTT 5. */
export const SCRAM_METHOD = 'SCRAM-SHA-256';

export type ScramStep = Readonly<
  /** Send `data`. The client must answer. */
  | { type: 'challenge'; data: Buffer }
  /** The client has proven to be this user. `data` proves to the client that the server knows its record. */
  | { type: 'accepted'; user: string; data: Buffer }
  /**
   * `why`: for the log. `data`: may be sent to the client, because it doesn't show whether the password is wrong or
   * the user unknown.
   */
  | { type: 'refused'; why: string; data: Buffer }
>;

export type ScramDeps = Readonly<{
  /** Printable ASCII without a comma. Must never have been used before. */
  nonce: string;
  /**
   * Returns the user's record, or a decoy if the user is unknown. Only the server knows which of the two it
   * is.
   */
  recordOf: (name: string) => Readonly<{ record: ScramRecord; isDecoy: boolean }>;
}>;

type ScramExchange = Readonly<{
  user: string;
  isDecoy: boolean;
  record: ScramRecord;
  header: string;
  nonce: string;
  /** client-first-message-bare, a comma, server-first-message. */
  transcript: string;
}>;

export class ScramServer {
  readonly #deps: ScramDeps;
  #exchange: ScramExchange | null = null;
  #isFinished = false;

  constructor(deps: ScramDeps) {
    this.#deps = deps;
  }

  /** Processes one message of the client. Only a challenge may be followed by another message. */
  step(message: Uint8Array): ScramStep {
    if (this.#isFinished) return refused('other-error', 'a message after the exchange had ended');
    const text = Buffer.from(message).toString('utf8');
    const step = this.#exchange === null ? this.#first(text) : this.#final(text, this.#exchange);
    this.#isFinished = step.type !== 'challenge';
    return step;
  }

  #first(text: string): ScramStep {
    const match = /^([ny]|p=[^,]*),(a=[^,]*)?,((?:[A-Za-z]=[^,]*)(?:,.*)?)$/s.exec(text);
    if (match === null) return refused('other-error', 'an invalid first message');
    const [, binding = '', authzid = '', bare = ''] = match;
    if (binding.startsWith('p'))
      return refused('channel-binding-not-supported', 'channel binding, which is not offered');
    const [name = '', nonce = ''] = bare.split(',');
    if (name.startsWith('m='))
      return refused('extensions-not-supported', 'an unsupported mandatory extension');
    const user = name.startsWith('n=') ? nameFrom(name.slice(2)) : null;
    if (user === null || user === '') return refused('invalid-username-encoding', 'an invalid name');
    // A client can't act for another user.
    if (authzid !== '' && nameFrom(authzid.slice(2)) !== user)
      return refused('other-error', 'a request to act as another user');
    if (!/^r=[\x21-\x2b\x2d-\x7e]+$/.test(nonce)) return refused('other-error', 'an invalid nonce');
    const { record, isDecoy } = this.#deps.recordOf(user);
    const combinedNonce = nonce.slice(2) + this.#deps.nonce;
    const challenge = `r=${combinedNonce},s=${base64(record.salt)},i=${record.iterations}`;
    const transcript = `${bare},${challenge}`;
    this.#exchange = {
      user,
      isDecoy,
      record,
      header: `${binding},${authzid},`,
      nonce: combinedNonce,
      transcript,
    };
    return { type: 'challenge', data: Buffer.from(challenge) };
  }

  #final(text: string, { user, isDecoy, record, header, nonce, transcript }: ScramExchange): ScramStep {
    const match = /^c=([^,]*),r=([^,]*)(?:,.*)?,p=([A-Za-z0-9+/]+={0,2})$/s.exec(text);
    if (match === null) return refused('other-error', 'an invalid final message');
    const [, binding, echoedNonce, proof = ''] = match;
    if (binding !== base64(Buffer.from(header)))
      return refused('channel-bindings-dont-match', 'a channel binding that has changed');
    if (echoedNonce !== nonce) return refused('other-error', 'a wrong nonce');
    const signed = Buffer.from(`${transcript},${text.slice(0, text.lastIndexOf(',p='))}`);
    const signature = hmacSha256(record.storedKey, signed);
    const proofBytes = Buffer.from(proof, 'base64');
    const clientKey = Buffer.alloc(HASH_BYTES);
    for (let at = 0; at < HASH_BYTES; at += 1)
      clientKey.writeUInt8((proofBytes[at] ?? 0) ^ signature.readUInt8(at), at);
    const isValid = isSameDigest(sha256(clientKey), record.storedKey) && proofBytes.length === HASH_BYTES;
    const data = Buffer.from(`v=${base64(hmacSha256(record.serverKey, signed))}`);
    if (!isValid || isDecoy) return refused('invalid-proof', 'a wrong user name or password');
    return { type: 'accepted', user, data };
  }
}

/** Makes the record to store from the result of PBKDF2. Source: RFC 5802 §3. */
export const scramRecord = (
  saltedPassword: Uint8Array,
  { iterations, salt }: Pick<ScramRecord, 'iterations' | 'salt'>,
): ScramRecord => ({
  iterations,
  salt,
  storedKey: sha256(hmacSha256(saltedPassword, 'Client Key')),
  serverKey: hmacSha256(saltedPassword, 'Server Key'),
});

/**
 * Makes the record for an unknown user. It is always the same for a name and looks like a user's, so that
 * clients can't find out which users exist.
 */
export const decoyRecord = (key: Uint8Array, name: string): ScramRecord => ({
  // Real users have one or the other, depending on the kind of their password.
  iterations:
    hmacSha256(key, 'iterations\0', name).readUInt8(0) < 128 ? DEFAULT_SCRAM_ITERATIONS : ITERATIONS_MIN,
  salt: hmacSha256(key, 'salt\0', name).subarray(0, 16),
  storedKey: hmacSha256(key, 'stored\0', name),
  serverKey: hmacSha256(key, 'server\0', name),
});

const refused = (error: string, why: string): ScramStep => ({
  type: 'refused',
  why,
  data: Buffer.from(`e=${error}`),
});

const base64 = (bytes: Uint8Array): string => Buffer.from(bytes).toString('base64');

/** Returns null if a = is not part of an escaped character. Source: RFC 5802 §5.1, saslname. */
function nameFrom(text: string): string | null {
  if (/=(?!2C|3D)/.test(text)) return null;
  return text.replace(/=2C|=3D/g, (sign) => (sign === '=2C' ? ',' : '='));
}
