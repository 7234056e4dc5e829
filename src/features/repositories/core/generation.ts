/** A generation: the replicated metadata that tells both servers which manifest is valid. */
export type Generation = Readonly<{
  number: number;
  /** SHA-256 of the list's text, in hexadecimal. */
  hash: string;
  /** The server that published it. */
  by: string;
}>;

export const generationKey = (repository: string): string => `repository/${repository}`;
export const generationText = (generation: Generation): string => JSON.stringify(generation);

/** Returns null if there is none yet. */
export function generationFrom(text: string | null): Generation | null {
  if (text === null) return null;
  const found = JSON.parse(text) as Partial<Generation>; // Only servers write it; each field is checked below.
  const { number, hash, by } = found;
  return typeof number === 'number' && typeof hash === 'string' && typeof by === 'string'
    ? { number, hash, by }
    : null;
}
