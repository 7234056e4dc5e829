/** Decrypts Jasypt's values: a salt, an initialisation vector if the encryptor makes one, and the text. Source: RFC 8018 §6; RFC 7292 §B.2. */
import { createDecipheriv, createHash, pbkdf2Sync, type Decipheriv } from 'node:crypto';
import { isUtf8 } from '../../base/index.ts';

export type Encryptor = Readonly<{ password: string; algorithm: string; rounds: number; hasIv: boolean }>;

export const DEFAULT_ENCRYPTOR: Encryptor = {
  password: '',
  algorithm: 'PBEWithMD5AndDES',
  rounds: 1_000,
  hasIv: false,
};

export const ALGORITHMS_TEXT =
  'PBEWithMD5AndDES, PBEWithMD5AndTripleDES, PBEWithSHA1AndDESede or PBEWithHmacSHA…AndAES_…';

const ROUNDS_MAX = 1_000_000;
const [DES_BLOCK, AES_BLOCK] = [8, 16] as const;

/** Returns undefined if the algorithm is unknown, or the password is wrong. */
export function jasyptText(bytes: Buffer, encryptor: Encryptor): string | undefined {
  try {
    const opened = encryptor.rounds > ROUNDS_MAX ? null : open(bytes, encryptor);
    if (opened === null) return undefined;
    const plain = Buffer.concat([opened.cipher.update(bytes.subarray(opened.start)), opened.cipher.final()]);
    return isUtf8(plain) ? plain.toString() : undefined;
  } catch {
    return undefined;
  }
}

/** `start`: where the text begins. */
function open(bytes: Buffer, encryptor: Encryptor): Readonly<{ cipher: Decipheriv; start: number }> | null {
  const { password, algorithm, rounds, hasIv } = encryptor;
  const [, hash, bits] = /^PBEWithHmac(SHA\d+)AndAES_(128|256)$/i.exec(algorithm) ?? [];
  if (hash !== undefined) {
    const [salt, iv] = [bytes.subarray(0, AES_BLOCK), bytes.subarray(AES_BLOCK, 2 * AES_BLOCK)];
    const key = pbkdf2Sync(password, salt, rounds, Number(bits) / 8, hash);
    return { cipher: createDecipheriv(`aes-${bits}-cbc`, key, iv), start: 2 * AES_BLOCK };
  }
  const secret = desSecret(bytes.subarray(0, DES_BLOCK), encryptor);
  // These algorithms derive their own vector, and ignore the stored one.
  const start = hasIv ? 2 * DES_BLOCK : DES_BLOCK;
  return (
    secret && { cipher: createDecipheriv('des-ede3-cbc', secret.subarray(0, 24), secret.subarray(24)), start }
  );
}

/** Returns three keys and the vector. */
function desSecret(salt: Buffer, { password, algorithm, rounds }: Encryptor): Buffer | null {
  const hashed = (first: Buffer, eachRound: string): Buffer => {
    let digest = first;
    for (let round = 0; round < rounds; round += 1)
      digest = createHash('md5').update(digest).update(eachRound).digest();
    return digest;
  };
  if (/^PBEWithSHA1AndDESede$/i.test(algorithm))
    return Buffer.concat([
      pkcs12Bytes('key', 24, salt, password, rounds),
      pkcs12Bytes('vector', DES_BLOCK, salt, password, rounds),
    ]);
  if (/^PBEWithMD5AndTripleDES$/i.test(algorithm))
    return Buffer.concat([hashed(salt.subarray(0, 4), password), hashed(salt.subarray(4), password)]);
  if (!/^PBEWithMD5AndDES$/i.test(algorithm)) return null;
  const digest = hashed(Buffer.concat([Buffer.from(password), salt]), '');
  // OpenSSL 3 has no DES, but Triple DES with three equal keys is the same.
  const key = digest.subarray(0, DES_BLOCK);
  return Buffer.concat([key, key, digest]);
}

const SHA1_BLOCK = 64;
const PURPOSES = { key: 1, vector: 2 } as const;

/** Repeats the bytes until they fill whole blocks. */
const inBlocks = (bytes: Buffer): Buffer =>
  Buffer.alloc(Math.ceil(bytes.length / SHA1_BLOCK) * SHA1_BLOCK, bytes);

/** The key derivation of PKCS #12, with SHA-1. */
function pkcs12Bytes(
  purpose: keyof typeof PURPOSES,
  length: number,
  salt: Buffer,
  password: string,
  rounds: number,
): Buffer {
  const input = Buffer.concat([inBlocks(salt), inBlocks(Buffer.from(`${password}\0`, 'utf16le').swap16())]);
  let found = Buffer.alloc(0);
  while (found.length < length) {
    let digest: Buffer = Buffer.concat([Buffer.alloc(SHA1_BLOCK, PURPOSES[purpose]), input]);
    for (let round = 0; round < rounds; round += 1) digest = createHash('sha1').update(digest).digest();
    found = Buffer.concat([found, digest]);
    // Each block of the input is a big-endian number, to which the repeated digest and 1 are added.
    const addend = inBlocks(digest);
    for (let start = 0; start < input.length; start += SHA1_BLOCK)
      for (let at = SHA1_BLOCK - 1, carry = 1; at >= 0; at -= 1, carry >>= 8) {
        carry += input.readUInt8(start + at) + addend.readUInt8(at);
        input.writeUInt8(carry & 0xff, start + at);
      }
  }
  return found.subarray(0, length);
}
