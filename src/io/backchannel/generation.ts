/**
 * Tells a replaced machine from its replacement, which has the same name and secret. Each server states its generation
 * in its nonce, which both proofs cover. A server that states none has generation 0.
 * Source: PROTOCOL.md §2 Replace.
 */

export type Generations = Readonly<{
  own: number;
  /** The lowest generation that this server accepts of the other one. */
  peer: number;
  /** Called with the generation of a peer that has proven itself. */
  met: (generation: number) => void;
  /** Called when the peer refuses this machine as an old one. */
  refused?: () => void;
}>;

export const NO_REPLACEMENTS: Generations = { own: 0, peer: 0, met: () => undefined };

export const withGeneration = (id: string, { own }: Generations): string =>
  own === 0 ? id : `${id} generation:${own}`;

export const generationIn = (nonce: string): number => Number(/ generation:(\d{1,9}) /.exec(nonce)?.[1] ?? 0);
