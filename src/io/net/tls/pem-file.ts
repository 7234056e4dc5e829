/**
 * Reads files with certificates and keys as authorities deliver them: text in any encoding, or binary (DER).
 * It does not judge the content. If a file can't be used, the error names the command that converts it.
 * Source: RFC 7468, RFC 5280.
 */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { decodeText, whyUnreadable } from '../../../base/index.ts';
import { readFile, stat } from '../../side-process/index.ts';
import type { CertificateList } from './chain.ts';

/** Reads the file as PEM. Rejects with an error whose message is meant to follow the file's name. */
export async function pemFile(file: string, passphrase: string): Promise<Buffer> {
  const why = whyUnreadable(await stat(file));
  if (why !== null) throw new Error(why);
  const bytes = await readFile(file);
  // Binary files start with a sequence whose length takes more than one byte. No text starts like that.
  return Buffer.from(
    bytes[0] === 0x30 && (bytes[1] ?? 0) > 0x80 ? fromBinary(bytes, passphrase) : inLines(decodeText(bytes)),
  );
}

/**
 * Removes indentation and puts each block on a line of its own. OpenSSL does not find a block that is
 * indented or joined to the previous one.
 */
const inLines = (text: string): string =>
  text.replace(/^[ \t]+/gm, '').replace(/(-----END [A-Z0-9 ]+-----)(?=-----BEGIN )/g, '$1\n');

function fromBinary(bytes: Buffer, passphrase: string): string {
  const keyAs = (type: 'pkcs8' | 'pkcs1' | 'sec1') => (): string =>
    createPrivateKey({ key: bytes, format: 'der', type, passphrase }).export({
      type: 'pkcs8',
      format: 'pem',
    });
  for (const read of [
    () => new X509Certificate(bytes).toString(),
    keyAs('pkcs8'),
    keyAs('pkcs1'),
    keyAs('sec1'),
  ])
    try {
      return read();
    } catch {
      // The file is of another type.
    }
  if (isEncryptedBinary(bytes)) throw new Error(WRONG_PASSPHRASE);
  throw new Error(
    'it is a binary file, but neither a certificate nor a key. To convert a .p12 or .pfx file: openssl pkcs12 -nodes -in FILE -out FILE.pem',
  );
}

export const WRONG_PASSPHRASE = 'the passphrase is missing or wrong';

/** An encrypted key begins with the ID of an algorithm of PKCS #5 or #12. Source: RFC 5958 §3. */
const isEncryptedBinary = (bytes: Buffer): boolean =>
  /2a864886f70d01(?:05|0c)/.test(bytes.toString('hex', 0, 20));

/** OpenSSL's error does not show this: for one of 256 wrong passphrases, it reports a file without a key. */
export function isWrongPassphrase(key: Buffer, passphrase: string | undefined): boolean {
  try {
    createPrivateKey({ key, passphrase });
    return false;
  } catch {
    return /-BEGIN ENCRYPTED PRIVATE KEY-|^Proc-Type: 4,ENCRYPTED/m.test(key.toString('latin1'));
  }
}

const BLOCK = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;

/**
 * Returns at least one certificate. Throws an error whose message is meant to follow the file's name. TLS
 * itself would accept a file without any certificate.
 */
export function certificatesIn(pem: Buffer): CertificateList {
  const text = pem.toString('latin1');
  const [first, ...others] = (text.match(BLOCK) ?? []).map((block, before) => {
    try {
      return new X509Certificate(block);
    } catch {
      throw new Error(damaged(before));
    }
  });
  if (first !== undefined) return [first, ...others];
  throw new Error(whyDamaged(pem) ?? `it contains no certificate (PEM)${insteadIn(text)}`);
}

const damaged = (before: number): string => `certificate ${before + 1} in it is corrupt`;

/** The first or last line of a certificate, even with damaged dashes; or binary content. */
const REMAINS = /^[^\w\s#][^\w\n#]*(?:BEGIN|END) CERTIFICATE(?! REQUEST)|[\0-\x08]/m;

/** Finds a certificate of which a part is missing, because OpenSSL silently skips it. Null if there is none. */
export function whyDamaged(pem: Buffer): string | null {
  const text = pem.toString('latin1');
  const at = text.replaceAll(BLOCK, (block) => ' '.repeat(block.length)).search(REMAINS);
  return at === -1 ? null : damaged([...text.matchAll(BLOCK)].filter(({ index }) => index < at).length);
}

function insteadIn(text: string): string {
  if (/-BEGIN [A-Z ]*PRIVATE KEY-/.test(text))
    return ', but a private key. Check that certificate and key are not swapped';
  if (text.includes('CERTIFICATE REQUEST-'))
    return ', but a certificate request. Use the certificate that the authority issued for it';
  if (text.includes('-BEGIN PKCS7-'))
    return ', but PKCS #7. To convert it: openssl pkcs7 -print_certs -in FILE -out FILE.pem';
  return '';
}
