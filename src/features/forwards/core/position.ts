/**
 * The position of a forwarded message in the pair's journal. It is the same on both servers, and increases in the
 * order of the queue. Only positions of one history can be compared: see runtime/forward-marks.ts.
 */
export type ForwardPosition = Readonly<{ epoch: number; seq: number; index: number }>;

/** Negative if `a` is before `b`. */
export const comparePositions = (a: ForwardPosition, b: ForwardPosition): number =>
  a.epoch - b.epoch || a.seq - b.seq || a.index - b.index;

export const positionText = ({ epoch, seq, index }: ForwardPosition): string => `${epoch}.${seq}.${index}`;

/** Null if the text has another form. */
export function parsePosition(text: string): ForwardPosition | null {
  const found = /^(\d{1,15})\.(\d{1,15})\.(\d{1,15})$/.exec(text);
  if (found === null) return null;
  const [, epoch, seq, index] = found.map(Number);
  return { epoch: epoch ?? 0, seq: seq ?? 0, index: index ?? 0 };
}
