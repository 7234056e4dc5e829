/**
 * What a server knew about entries when it set them aside. The note is a line or two of a text file beside them, which
 * earlier releases neither write nor need. Source: PROTOCOL.md §2 Tail.
 */

/**
 * - `acknowledged`: at least the first entry was committed.
 * - `possible`: no commit is recorded, but the pair continued without the checks of rule Claim, or after a bad tail.
 * - `unrecorded`: no commit is recorded, as with entries that were in flight at a crash.
 * - `never`: none was committed.
 */
const EVIDENCE = ['acknowledged', 'possible', 'unrecorded', 'never'] as const;
export type TailEvidence = (typeof EVIDENCE)[number];

export type TailNote = Readonly<{
  evidence: TailEvidence;
  /** The pair is missing the entries after this one. */
  after: number;
  /** Those through this one are known to be both committed and missing. */
  committed: number;
  /** The operation that a server could not apply (rule Halt): its entry, and its position there. */
  failed?: Readonly<{ seq: number; position: number }> | undefined;
}>;

/** Appended to a note when there is nothing left for an operator to decide. */
export const DECIDED_LINE = 'decided\n';

export const tailNoteLine = ({ evidence, after, committed, failed }: TailNote): string =>
  `evidence=${evidence} after=${after} committed=${committed}${failed === undefined ? '' : `\nfailed=${failed.seq}/${failed.position}`}`;

export function parseTailNote(text: string): TailNote | null {
  const [, word, after, committed] = /^evidence=(\w+) after=(\d+) committed=(\d+)$/m.exec(text) ?? [];
  const evidence = EVIDENCE.find((one) => one === word);
  if (evidence === undefined) return null;
  const [, seq, position] = /^failed=(\d+)\/(\d+)$/m.exec(text) ?? [];
  const failed = seq === undefined ? {} : { failed: { seq: Number(seq), position: Number(position) } };
  return { evidence, after: Number(after), committed: Number(committed), ...failed };
}

export const mayBeLoss = (note: TailNote | null): boolean =>
  note?.evidence === 'acknowledged' || note?.evidence === 'possible';

/** `text`: the whole file. */
export const awaitsDecision = (text: string): boolean =>
  mayBeLoss(parseTailNote(text)) && !text.endsWith(DECIDED_LINE);
