/** Classifies TLS errors by the texts of Node and OpenSSL, which show what kind of server has responded. */

const tlsErrorText = (error: unknown): string =>
  error instanceof Error ? `${String(Reflect.get(error, 'code'))} ${error.message}` : '';

/**
 * Returns true if the server does not know the secret. The handshake then fails, or the server sends a certificate
 * instead.
 */
export const isWrongSecret = (error: unknown): boolean =>
  /illegal.parameter|decrypt.error|secret of this pair|SELF_SIGNED|VERIFY_LEAF|ISSUER_CERT/i.test(
    tlsErrorText(error),
  );

/** Returns true if the server answers in plain HTTP. */
export const isPlainHttp = (error: unknown): boolean =>
  /wrong.version.number|packet.length|http.request/i.test(tlsErrorText(error));

/**
 * Returns what is wrong with the server's certificate, for a client that must trust it. Null if something else is
 * wrong.
 */
export function whyUntrusted(error: unknown): string | null {
  const text = tlsErrorText(error);
  if (/handshake.failure|no.shared.cipher/i.test(text)) return 'it has none';
  return /CERT|SELF_SIGNED|VERIFY_LEAF/.test(text) ? String(Reflect.get(Object(error), 'message')) : null;
}
