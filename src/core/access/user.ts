/**
 * A user, and what is stored instead of the password: two salted records, created when the password is set.
 *
 * Two, because neither can replace the other. A plain password (MQTT 3.1.1, MQTT 5 without enhanced
 * authentication) is checked with scrypt, which costs an attacker with stolen records memory as well as time.
 * SCRAM-SHA-256 is defined with PBKDF2, so it needs a record of its own. Its number of iterations is high
 * enough that it is not the weaker of the two. A user without records is identified by a certificate. Source:
 * RFC 7914 (scrypt), RFC 5802 §3, RFC 7677 §4.
 */
import { LIMITS, type ByteReader, type ByteWriter, ownCopy, required } from '../../base/index.ts';

/**
 * The parameters of scrypt. N is 2 to the power of `logN`. It takes 128 × N × r bytes of memory, and p
 * multiplies the time.
 */
export type ScryptCost = Readonly<{ logN: number; r: number; p: number }>;

/** A password's hash and its parameters. `hash` has 32 bytes. */
export type ScryptRecord = Readonly<{ cost: ScryptCost; salt: Uint8Array; hash: Uint8Array }>;

/**
 * A password hashed by Mosquitto, which is checked in the same way. Either PBKDF2 with HMAC-SHA-512 (`$7$`),
 * or one SHA-512 over password and salt (`$6$`), with `iterations` 0. Guessing either is faster than with the
 * hashes made here. Source: Mosquitto's mosquitto_passwd(1); RFC 8018 §5.2.
 */
export type MosquittoRecord = Readonly<{ iterations: number; salt: Uint8Array; hash: Uint8Array }>;

/** In the order of their numbers in a stored credential, with the bytes of a hash. */
export const RABBITMQ_HASHES = { sha256: 32, sha512: 64, md5: 16 } as const;
export type RabbitMqAlgorithm = keyof typeof RABBITMQ_HASHES;
export const RABBITMQ_ALGORITHMS = Object.keys(RABBITMQ_HASHES) as [
  RabbitMqAlgorithm,
  ...RabbitMqAlgorithm[],
]; // Its own keys.
export const RABBITMQ_SALT_BYTES = 4;

/** A password hashed by RabbitMQ: one hash over salt and password. Since format 8. */
export type RabbitMqRecord = Readonly<{ algorithm: RabbitMqAlgorithm; salt: Uint8Array; hash: Uint8Array }>;

export type PasswordRecord = ScryptRecord | MosquittoRecord | RabbitMqRecord;

const isScrypt = (record: PasswordRecord | null): record is ScryptRecord =>
  record !== null && 'cost' in record;

export const isMosquitto = (record: PasswordRecord | null): record is MosquittoRecord =>
  record !== null && 'iterations' in record;

export const isRabbitMq = (record: PasswordRecord | null): record is RabbitMqRecord =>
  record !== null && 'algorithm' in record;

/** `storedKey` and `serverKey` have 32 bytes each. Source: RFC 5802 §3. */
export type ScramRecord = Readonly<{
  iterations: number;
  salt: Uint8Array;
  storedKey: Uint8Array;
  serverKey: Uint8Array;
}>;

export type Credential = Readonly<{
  /** Null if this user can't log in with a password. */
  password: PasswordRecord | null;
  /** Null if this user can't use SCRAM. */
  scram: ScramRecord | null;
}>;

/** A user. Setting a new password creates a new object, so holders of the old one can detect it. */
export type User = Readonly<{ name: string; credential: Credential }>;

export const HASH_BYTES = 32;
const MOSQUITTO_HASH_BYTES = 64;
/** Takes one CPU about a second for each check. */
const MOSQUITTO_ITERATIONS_MAX = 1_000_000;
const SALT_BYTES = { min: 8, max: 64 };

/**
 * Takes 32 MiB and tens of milliseconds for each check, which a server with one or two cores can afford while
 * it handles messages.
 */
export const DEFAULT_SCRYPT_COST: ScryptCost = { logN: 15, r: 8, p: 1 };
/**
 * For passwords with at least 128 random bits, which can't be guessed. So a fleet that reconnects after a
 * failover is accepted without delay.
 */
export const GENERATED_SCRYPT_COST: ScryptCost = { logN: 1, r: 1, p: 1 };
/** Takes about as long as `DEFAULT_SCRYPT_COST`. The client has to do the same work. */
export const DEFAULT_SCRAM_ITERATIONS = 600_000;
/** Source: RFC 7677 §4. */
export const ITERATIONS_MIN = 4096;
const ITERATIONS_MAX = 10_000_000;
/** Memory limit for one check, so that a record's parameters can't stop a server. */
const COST_BYTES_MAX = 64 * 1024 * 1024;

export const scryptBytes = ({ logN, r }: ScryptCost): number => 128 * 2 ** logN * r;

/** Returns true if there are control characters, which would garble the log. */
export const hasControlCharacters = (text: string): boolean => /[\u0000-\u001f\u007f-\u009f]/.test(text);

/**
 * Returns the error in a user's name, in words that follow "the name"; null if it is valid. `*` stands for
 * everybody in rules.
 */
export function userNameIssue(name: string): string | null {
  if (name === '') return 'is empty';
  if (name === '*') return 'is *, which stands for everybody';
  if (hasControlCharacters(name)) return 'has control characters';
  if (Buffer.byteLength(name) > LIMITS.userNameBytes) return `has more than ${LIMITS.userNameBytes} bytes`;
  return null;
}

/** Returns the error in a credential that came from outside; null if it is valid. */
export function credentialIssue({ password, scram }: Credential): string | null {
  if (isMosquitto(password)) {
    const { iterations, salt, hash } = password;
    if (!Number.isInteger(iterations) || iterations < 0 || iterations > MOSQUITTO_ITERATIONS_MAX)
      return `an iteration count outside the range 0 to ${MOSQUITTO_ITERATIONS_MAX}`;
    if (salt.length === 0 || salt.length > SALT_BYTES.max || hash.length !== MOSQUITTO_HASH_BYTES)
      return 'a salt or hash of the wrong length';
  } else if (isRabbitMq(password)) {
    const { algorithm, salt, hash } = password;
    if (salt.length !== RABBITMQ_SALT_BYTES || hash.length !== RABBITMQ_HASHES[algorithm])
      return 'a salt or hash of the wrong length';
  } else if (password !== null) {
    const { cost, salt, hash } = password;
    const { logN, r, p } = cost;
    if (![logN, r, p].every((value) => Number.isInteger(value) && value >= 1 && value <= 20))
      return 'scrypt parameters out of range';
    if (scryptBytes(cost) > COST_BYTES_MAX)
      return `scrypt parameters that take more than ${COST_BYTES_MAX} bytes`;
    if (!isSalt(salt) || hash.length !== HASH_BYTES) return 'a salt or hash of the wrong length';
  }
  if (scram !== null) {
    const { iterations, salt, storedKey, serverKey } = scram;
    if (!Number.isInteger(iterations) || iterations < ITERATIONS_MIN || iterations > ITERATIONS_MAX)
      return `an iteration count outside the range ${ITERATIONS_MIN} to ${ITERATIONS_MAX}`;
    if (!isSalt(salt) || storedKey.length !== HASH_BYTES || serverKey.length !== HASH_BYTES)
      return 'a salt or key of the wrong length';
  }
  return null;
}

const isSalt = ({ length }: Uint8Array): boolean => length >= SALT_BYTES.min && length <= SALT_BYTES.max;

/**
 * Writes u8 flags (1: password, 2: SCRAM, 4: password hashed by Mosquitto, 8: by RabbitMQ); u8 logN, u8 r, u8 p, salt, hash;
 * u32 iterations, salt, storedKey, serverKey; u32 iterations, salt, hash; u8 algorithm, salt, hash. Flag 4
 * belongs to format 2 of journal and store, and flag 8 to format 8.
 */
export function encodeCredential(writer: ByteWriter, { password, scram }: Credential): void {
  const kind = password === null ? 0 : isMosquitto(password) ? 4 : isRabbitMq(password) ? 8 : 1;
  writer.u8(kind + (scram === null ? 0 : 2));
  if (isScrypt(password)) {
    const { cost, salt, hash } = password;
    writer.u8(cost.logN).u8(cost.r).u8(cost.p).bytes(salt).bytes(hash);
  }
  if (scram !== null)
    writer.u32(scram.iterations).bytes(scram.salt).bytes(scram.storedKey).bytes(scram.serverKey);
  if (isMosquitto(password)) writer.u32(password.iterations).bytes(password.salt).bytes(password.hash);
  if (isRabbitMq(password))
    writer.u8(RABBITMQ_ALGORITHMS.indexOf(password.algorithm)).bytes(password.salt).bytes(password.hash);
}

/** Copies the bytes, because a user outlives the entry or page that it was read from. */
export function decodeCredential(reader: ByteReader): Credential {
  const copy = (): Buffer => ownCopy(reader.bytes());
  const flags = reader.u8();
  const password =
    (flags & 1) === 0
      ? null
      : { cost: { logN: reader.u8(), r: reader.u8(), p: reader.u8() }, salt: copy(), hash: copy() };
  const scram =
    (flags & 2) === 0
      ? null
      : { iterations: reader.u32(), salt: copy(), storedKey: copy(), serverKey: copy() };
  if ((flags & 8) !== 0) {
    const algorithm = required(RABBITMQ_ALGORITHMS[reader.u8()], 'a known hash of RabbitMQ');
    return { password: { algorithm, salt: copy(), hash: copy() }, scram };
  }
  if ((flags & 4) === 0) return { password, scram };
  return { password: { iterations: reader.u32(), salt: copy(), hash: copy() }, scram };
}
