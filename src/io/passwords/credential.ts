/**
 * Turns a password into the credential that is stored. `lockstep` does this where the password is typed, and
 * the server does it for browsers.
 * Source: RFC 5802 §3 (SaltedPassword), RFC 4013 (SASLprep), RFC 7914.
 */
import { randomBytes } from 'node:crypto';
import saslprep from '@mongodb-js/saslprep';
import { typedTextIssue } from '../../base/index.ts';
import {
  GENERATED_SCRYPT_COST,
  HASH_BYTES,
  ITERATIONS_MIN,
  scramRecord,
  DEFAULT_SCRYPT_COST,
  DEFAULT_SCRAM_ITERATIONS,
  type Credential,
  type ScryptCost,
} from '../../core/access/index.ts';
import { pbkdf2 } from '../side-process/index.ts';
import { NodeScrypt } from './scrypt.ts';

const PASSWORD_BYTES_MAX = 1024;
const SALT_BYTES = 16;
/**
 * Each character stands for 5 bits, and none looks like another. The result has 160 bits; 128 are already
 * impossible to guess.
 */
const GENERATED_CHARACTERS = 32;
const ALPHABET = 'abcdefghijkmnpqrstuvwxyz23456789';

export type CredentialRequest = Readonly<{
  password: string;
  /** True for a password from `generatedPassword`. It can't be guessed, so a fast check is safe. */
  isGenerated: boolean;
  /** Iterations of SCRAM's hash. Null for the number that suits the password. */
  scramIterations: number | null;
}>;

/** Returns why this password is not allowed; null if it is. */
export function passwordIssue(password: string): string | null {
  if (password === '') return 'the password is empty';
  if (/[\r\n\0]/.test(password)) return 'a password must be a single line';
  if (Buffer.byteLength(password) > PASSWORD_BYTES_MAX)
    return `a password can have at most ${PASSWORD_BYTES_MAX} bytes`;
  // The user's client would send another one that looks the same.
  return typedTextIssue(password);
}

/** The record without SCRAM, for clients that send the password itself. */
export async function passwordRecord(
  password: string,
  isGenerated: boolean,
): Promise<Readonly<{ cost: ScryptCost; salt: Buffer; hash: Buffer }>> {
  const cost = isGenerated ? GENERATED_SCRYPT_COST : DEFAULT_SCRYPT_COST;
  const salt = randomBytes(SALT_BYTES);
  return { cost, salt, hash: Buffer.from(await new NodeScrypt().scrypt(Buffer.from(password), salt, cost)) };
}

/** Each call uses new salts, so the same password gives a different credential each time. */
export async function credentialFrom(request: CredentialRequest): Promise<Credential> {
  const { password, isGenerated, scramIterations } = request;
  const iterations = scramIterations ?? (isGenerated ? ITERATIONS_MIN : DEFAULT_SCRAM_ITERATIONS);
  const scramSalt = randomBytes(SALT_BYTES);
  const salted = await pbkdf2(prepared(password), scramSalt, iterations, HASH_BYTES, 'sha256');
  return {
    password: await passwordRecord(password, isGenerated),
    scram: scramRecord(salted, { iterations, salt: scramSalt }),
  };
}

export const generatedPassword = (): string =>
  [...randomBytes(GENERATED_CHARACTERS)].map((byte) => ALPHABET.charAt(byte % ALPHABET.length)).join('');

/**
 * Prepares the password as clients' libraries do. If SASLprep refuses it, it is used unchanged; PostgreSQL
 * and its clients do the same.
 */
function prepared(password: string): string {
  try {
    const text = saslprep(password, { allowUnassigned: true });
    return text === '' ? password : text;
  } catch {
    return password;
  }
}
