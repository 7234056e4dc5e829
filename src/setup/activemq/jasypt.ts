/** Decrypts Jasypt's values: a salt, an initialisation vector if the encryptor makes one, and the text. Source: RFC 8018 §6. */
import { createDecipheriv, createHash, pbkdf2Sync, type Decipher } from 'node:crypto';
import { isUtf8 } from '../../base/index.ts';

export type Encryptor = Readonly<{ password: string; algorithm: string; rounds: number; hasIv: boolean }>;

export const DEFAULT_ENCRYPTOR: Encryptor = {
  password: '',
  algorithm: 'PBEWithMD5AndDES',
  rounds: 1_000,
  hasIv: false,
};

export const ALGORITHMS_TEXT = 'PBEWithMD5AndDES, PBEWithMD5AndTripleDES or PBEWithHmacSHA…AndAES_…';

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
function open(bytes: Buffer, encryptor: Encryptor): Readonly<{ cipher: Decipher; start: number }> | null {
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
  if (/^PBEWithMD5AndTripleDES$/i.test(algorithm))
    return Buffer.concat([hashed(salt.subarray(0, 4), password), hashed(salt.subarray(4), password)]);
  if (!/^PBEWithMD5AndDES$/i.test(algorithm)) return null;
  const digest = hashed(Buffer.concat([Buffer.from(password), salt]), '');
  // OpenSSL 3 has no DES, but Triple DES with three equal keys is the same.
  const key = digest.subarray(0, DES_BLOCK);
  return Buffer.concat([key, key, digest]);
}
