/** The secrets that a server accepts. It has two while `pair.secret` changes. Source: PROTOCOL.md §2 Secret. */

/** A server proves `secret`, and accepts both. `otherSecret`: empty if there is none. */
export type PairSecrets = Readonly<{ secret: string; otherSecret: string }>;

/** A command has one secret. A server asks for the current ones at each use. */
export type SecretSource = string | (() => PairSecrets);

export function secretsOf(source: SecretSource): PairSecrets {
  const { secret, otherSecret } = typeof source === 'string' ? { secret: source, otherSecret: '' } : source();
  return { secret, otherSecret };
}

export function acceptedSecrets(source: SecretSource): string[] {
  const { secret, otherSecret } = secretsOf(source);
  return otherSecret === '' ? [secret] : [secret, otherSecret];
}
