/**
 * Writes certificates with P-256 or RSA keys, signed with SHA-256. Node makes the keys and signatures. This module writes
 * only the envelope, and never reads one.
 * Source: RFC 5280 §4, RFC 5480, RFC 4055 §5, X.690.
 */
import { createPrivateKey, generateKeyPairSync, randomBytes, sign, X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { addressBytes } from './address.ts';

const DAY_MS = 86_400_000;

export const der = (tag: number, ...parts: readonly (Buffer | readonly number[])[]): Buffer => {
  const content = Buffer.concat(parts.map((part) => Buffer.from(part)));
  const { length } = content;
  const size = length < 128 ? [length] : length < 256 ? [0x81, length] : [0x82, length >> 8, length & 255];
  return Buffer.concat([Buffer.from([tag, ...size]), content]);
};
export const sequence = (...parts: readonly Buffer[]): Buffer => der(0x30, ...parts);
export const octets = (content: Buffer): Buffer => der(0x04, content);
export const TRUE = der(0x01, [0xff]);

/** Object identifiers in their DER encoding. */
const OID = {
  ecdsaWithSha256: [0x2a, 0x86, 0x48, 0xce, 0x3d, 0x04, 0x03, 0x02],
  rsaWithSha256: [0x2a, 0x86, 0x48, 0x86, 0xf7, 0x0d, 0x01, 0x01, 0x0b],
  comment: [0x60, 0x86, 0x48, 0x01, 0x86, 0xf8, 0x42, 0x01, 0x0d],
  commonName: [0x55, 0x04, 0x03],
  subjectKey: [0x55, 0x1d, 0x0e],
  keyUsage: [0x55, 0x1d, 0x0f],
  subjectNames: [0x55, 0x1d, 0x11],
  basicConstraints: [0x55, 0x1d, 0x13],
  authorityKey: [0x55, 0x1d, 0x23],
  extendedUsage: [0x55, 0x1d, 0x25],
  serverAuthentication: [0x2b, 0x06, 0x01, 0x05, 0x05, 0x07, 0x03, 0x01],
} as const;
export const oid = (name: keyof typeof OID): Buffer => der(0x06, OID[name]);

export const KEY_TYPES = ['ec', 'rsa'] as const;
export type KeyType = (typeof KEY_TYPES)[number];

const ALGORITHMS = { ec: sequence(oid('ecdsaWithSha256')), rsa: sequence(oid('rsaWithSha256'), der(0x05)) };
const nameOf = (...common: readonly string[]): Buffer =>
  sequence(...common.map((name) => der(0x31, sequence(oid('commonName'), der(0x0c, Buffer.from(name))))));
export const extension = (name: keyof typeof OID, value: Buffer, isCritical = false): Buffer =>
  sequence(oid(name), ...(isCritical ? [TRUE] : []), octets(value));

/** `hosts`: names and addresses. */
export const subjectNames = (hosts: readonly string[]): Buffer =>
  extension(
    'subjectNames',
    sequence(
      ...hosts.map((host) =>
        isIP(host) === 0 ? der(0x82, Buffer.from(host)) : der(0x87, addressBytes(host)),
      ),
    ),
  );

/** Until 2049 the year has two digits, later four. */
function timeOf(ms: number): Buffer {
  const digits = new Date(ms).toISOString().replace(/\.\d+|[-:T]/g, '');
  return digits < '2050' ? der(0x17, Buffer.from(digits.slice(2))) : der(0x18, Buffer.from(digits));
}

type Content = Readonly<{
  /** The common names. */
  subject: readonly string[];
  issuer: string;
  days: number;
  extensions: readonly Buffer[];
  publicKey: Buffer;
  /** Private key of the issuer, PEM. */
  signer: string;
}>;

export function signCertificate({ subject, issuer, days, extensions, publicKey, signer }: Content): string {
  const now = Date.now();
  const algorithm = ALGORITHMS[createPrivateKey(signer).asymmetricKeyType === 'rsa' ? 'rsa' : 'ec'];
  const content = sequence(
    der(0xa0, der(0x02, [2])),
    // The serial number is positive and has no leading zero.
    der(0x02, [0x40 | (randomBytes(1).readUInt8() & 0x3f)], randomBytes(15)),
    algorithm,
    nameOf(issuer),
    // Valid from yesterday, because the clocks of some devices are slow.
    sequence(timeOf(now - DAY_MS), timeOf(now + days * DAY_MS)),
    nameOf(...subject),
    publicKey,
    der(0xa3, sequence(...extensions)),
  );
  const signature = sign('sha256', content, signer);
  return new X509Certificate(sequence(content, algorithm, der(0x03, [0], signature))).toString();
}

export function newKey(type: KeyType = 'ec'): { key: string; publicKey: Buffer } {
  const { privateKey, publicKey } =
    type === 'rsa'
      ? generateKeyPairSync('rsa', { modulusLength: 2048 })
      : generateKeyPairSync('ec', { namedCurve: 'P-256' });
  return {
    key: privateKey.export({ type: 'pkcs8', format: 'pem' }),
    publicKey: publicKey.export({ type: 'spki', format: 'der' }),
  };
}
