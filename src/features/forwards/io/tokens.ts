/**
 * Tokens with which a server proves that it has a key, without sending the key. Source: RFC 7515, RFC 7518 §3, RFC
 * 7519; "Control access to IoT Hub using shared access signatures" in the manual of Azure IoT Hub.
 */
import { createHmac, createPrivateKey, sign, type KeyObject } from 'node:crypto';

/** `expiresAt` (s since 1970). */
export function sasToken(resource: string, key: string, expiresAt: number): string {
  const encoded = encodeURIComponent(resource);
  const signature = createHmac('sha256', Buffer.from(key, 'base64'))
    .update(`${encoded}\n${expiresAt}`)
    .digest('base64');
  return `SharedAccessSignature sr=${encoded}&sig=${encodeURIComponent(signature)}&se=${expiresAt}`;
}

/** `key`: a private key (PEM) for RS256 or ES256, or any other text for HS256. */
export function jwt(claims: Readonly<Record<string, string | number>>, key: string): string {
  const signing = key.includes('PRIVATE KEY-') ? withPrivateKey(createPrivateKey(key)) : withSecret(key);
  const content = [{ alg: signing.algorithm, typ: 'JWT' }, claims]
    .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
    .join('.');
  return `${content}.${signing.sign(Buffer.from(content)).toString('base64url')}`;
}

type Signing = Readonly<{ algorithm: string; sign: (bytes: Buffer) => Buffer }>;

const withSecret = (secret: string): Signing => ({
  algorithm: 'HS256',
  sign: (bytes) => createHmac('sha256', secret).update(bytes).digest(),
});

function withPrivateKey(key: KeyObject): Signing {
  const { asymmetricKeyType: type, asymmetricKeyDetails: details } = key;
  if (type === 'rsa') return { algorithm: 'RS256', sign: (bytes) => sign('sha256', bytes, key) };
  if (type === 'ec' && details?.namedCurve === 'prime256v1')
    return { algorithm: 'ES256', sign: (bytes) => sign('sha256', bytes, { key, dsaEncoding: 'ieee-p1363' }) };
  throw new Error('the key is neither an RSA key nor an EC key on the curve P-256');
}
