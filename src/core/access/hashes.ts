/**
 * The hash functions for passwords and authentication. They have no side effects. Source: FIPS 180-4, RFC
 * 2104.
 */
import { createHash, createHmac, timingSafeEqual } from 'node:crypto';

export const digest = (algorithm: 'sha256' | 'sha512' | 'md5', ...parts: readonly Uint8Array[]): Buffer => {
  const hash = createHash(algorithm);
  for (const part of parts) hash.update(part);
  return hash.digest();
};

export const sha256 = (...parts: readonly Uint8Array[]): Buffer => digest('sha256', ...parts);

export const sha512 = (...parts: readonly Uint8Array[]): Buffer => digest('sha512', ...parts);

export const hmacSha256 = (key: Uint8Array, ...parts: readonly (Uint8Array | string)[]): Buffer => {
  const hmac = createHmac('sha256', key);
  for (const part of parts) hmac.update(part);
  return hmac.digest();
};

/** Compares in constant time, so that the duration doesn't show how much of a guess was right. */
export const isSameDigest = (a: Uint8Array, b: Uint8Array): boolean =>
  a.length === b.length && timingSafeEqual(a, b);
