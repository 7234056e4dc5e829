/**
 * The handshake in which the two servers prove that they know the pair's secret, without sending it. Pure except
 * for HMAC; no sockets.
 *
 *     listener → dialer   { lockstep, nonce }
 *     dialer → listener   { lockstep, pair, server, incarnation, nonce, proof }
 *     listener → dialer   { proof }
 *
 *     proof = HMAC(secret, 'dialer' or 'listener', all of it)
 *
 * The dialer authenticates first, so that a stranger who connects gets no data to test guessed secrets against.
 * Both nonces are in both proofs, so no proof can be replayed. The roles differ and each server's name is
 * included, so no proof can be sent back.
 */
import { createHmac } from 'node:crypto';
import { otherServer, SERVERS, type ServerName } from '../../base/index.ts';
import type { Incarnation } from '../../core/pair/index.ts';
import { tlsIn } from './encryption.ts';
import { generationIn } from './generation.ts';
import { isSameSecret, acceptedSecrets, secretsOf, type SecretSource } from '../tls-port/index.ts';
import { is, isObject, isString, isUnsignedInteger, shape } from './validate.ts';

/** The version of these messages and of everything that follows them. Both servers must have the same. */
const VERSION = 1;

/** Reasons to refuse a connection, each with the code that closes the WebSocket. */
export const REFUSALS = {
  /** Not an error: both servers dialled at the same time, and the other connection is kept. */
  crossed: 4000,
  nonsense: 4001,
  version: 4002,
  pairName: 4003,
  self: 4004,
  sameServer: 4005,
  secret: 4006,
  /** One server requires TLS, and the other has it turned off. */
  tls: 4007,
  /** The machine that gets this code has been replaced. */
  replaced: 4008,
} as const;
export type HandshakeRefusal = keyof typeof REFUSALS;

/** The refusal that belongs to a close code; null for every other code. */
export function refusalOfCloseCode(code: number): HandshakeRefusal | null {
  const found = Object.entries(REFUSALS).find(([, each]) => each === code);
  // The cast is safe, because the keys of the table are the refusals.
  return found === undefined ? null : (found[0] as HandshakeRefusal);
}

/** Identifies this server, and holds the secret that it shares with its peer. */
export type PairCredentials = Readonly<{
  server: ServerName;
  incarnation: Incarnation;
  pairName: string;
  secret: SecretSource;
}>;

type Challenge = Readonly<{ lockstep: typeof VERSION; nonce: string }>;
type DialerProof = Readonly<{
  lockstep: typeof VERSION;
  pair: string;
  server: ServerName;
  incarnation: string;
  nonce: string;
  proof: string;
}>;
type Welcome = Readonly<{ proof: string }>;

const isChallenge = shape<Challenge>({ lockstep: is(VERSION), nonce: isString });
const isDialerProof = shape<DialerProof>({
  lockstep: is(VERSION),
  pair: isString,
  server: is(...SERVERS),
  incarnation: isString,
  nonce: isString,
  proof: isString,
});
const isWelcome = shape<Welcome>({ proof: isString });

/** The listener's first message. `nonce` must be fresh for each connection. */
export const challengeText = (nonce: string): string =>
  JSON.stringify({ lockstep: VERSION, nonce } satisfies Challenge);

/** The nonce of a challenge; empty if it has none. */
export function nonceIn(challenge: string): string {
  const read = parsed(challenge);
  return isChallenge(read) ? read.nonce : '';
}

export type ChallengeResponse =
  | { kind: 'answer'; text: string; isWelcomedBy: (text: string) => boolean }
  | { kind: 'refused'; refusal: HandshakeRefusal };

/** The dialer's answer to a challenge, with a function that checks the listener's welcome. */
export function respondToChallenge(
  challenge: string,
  self: PairCredentials,
  nonce: string,
): ChallengeResponse {
  const read = parsed(challenge);
  if (isOtherVersion(read)) return { kind: 'refused', refusal: 'version' };
  if (!isChallenge(read)) return { kind: 'refused', refusal: 'nonsense' };
  const { server, incarnation, pairName: pair } = self;
  const fields = { server, incarnation, pair, listenerNonce: read.nonce, dialerNonce: nonce };
  const { secret } = secretsOf(self.secret);
  const proof = proofOf('dialer', fields, secret);
  return {
    kind: 'answer',
    text: JSON.stringify({
      lockstep: VERSION,
      pair,
      server,
      incarnation,
      nonce,
      proof,
    } satisfies DialerProof),
    isWelcomedBy: (text) => {
      const welcome = parsed(text);
      return isWelcome(welcome) && isSameSecret(welcome.proof, proofOf('listener', fields, secret));
    },
  };
}

export type HandshakeResult =
  | { kind: 'proven'; welcome: string; generation: number }
  | { kind: 'refused'; refusal: HandshakeRefusal };

/** Checks the dialer's answer to the challenge with `nonce`, for the listener. */
export function verifyResponse(response: string, self: PairCredentials, nonce: string): HandshakeResult {
  const read = parsed(response);
  if (isOtherVersion(read)) return { kind: 'refused', refusal: 'version' };
  if (!isDialerProof(read)) return { kind: 'refused', refusal: 'nonsense' };
  if (read.pair !== self.pairName) return { kind: 'refused', refusal: 'pairName' };
  if (read.incarnation === self.incarnation) return { kind: 'refused', refusal: 'self' };
  if (read.server === self.server) return { kind: 'refused', refusal: 'sameServer' };
  const fields = { ...read, listenerNonce: nonce, dialerNonce: read.nonce };
  const secret = acceptedSecrets(self.secret).find((one) =>
    isSameSecret(read.proof, proofOf('dialer', fields, one)),
  );
  if (secret === undefined) return { kind: 'refused', refusal: 'secret' };
  if (tlsIn(read.nonce) === null) return { kind: 'refused', refusal: 'version' };
  const welcome: Welcome = { proof: proofOf('listener', fields, secret) };
  return { kind: 'proven', welcome: JSON.stringify(welcome), generation: generationIn(read.nonce) };
}

/** The values that both proofs cover. `server` and `incarnation` are the dialer's; the listener is the other server. */
type SignedFields = Readonly<{
  server: ServerName;
  incarnation: string;
  pair: string;
  listenerNonce: string;
  dialerNonce: string;
}>;

function proofOf(role: 'dialer' | 'listener', fields: SignedFields, secret: string): string {
  const { server, incarnation, pair, listenerNonce, dialerNonce } = fields;
  // JSON, so that no two lists of values give the same text.
  const signed = JSON.stringify([
    `lockstep backchannel ${VERSION}`,
    role,
    pair,
    server,
    otherServer(server),
    incarnation,
    listenerNonce,
    dialerNonce,
  ]);
  return createHmac('sha256', secret).update(signed).digest('hex');
}

/** Null if the text is not JSON. */
function parsed(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return null;
  }
}

/** Every later release states its version too, whatever else its messages contain. */
const isOtherVersion = (value: unknown): boolean =>
  isObject(value) && isUnsignedInteger(value['lockstep']) && value['lockstep'] !== VERSION;
