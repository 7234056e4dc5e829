/** The file beside the stores that keeps a server retired through its restarts. Source: PROTOCOL.md §2 Retire. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod';
import { errorCode, errorText } from '../../base/index.ts';
import { writeDurably } from '../../io/side-process/index.ts';
import { retirementOrderSchema } from '../../reports/index.ts';

const markerSchema = z.object({
  pairId: z.string().nullable(),
  /** The orders in force, oldest first. The server is retired if there is one. */
  orders: z.array(retirementOrderSchema),
  /** The IDs of orders that were ended. An archive or the other server may still repeat them. */
  ended: z.array(z.string()),
});
export type Marker = Readonly<z.infer<typeof markerSchema>>;

const pathIn = (root: string): string => join(root, 'retired.json');

export const writeMarker = (root: string, marker: Marker): Promise<void> =>
  writeDurably(pathIn(root), JSON.stringify(marker));

/** A marker of another pair is from before a clear or a restore. One that can't be read retires the server. */
export function readMarker(root: string, pairId: string | null, now: number): Marker {
  const none = { pairId, orders: [], ended: [] };
  try {
    const marker = markerSchema.parse(JSON.parse(readFileSync(pathIn(root), 'utf8')));
    return marker.pairId === pairId ? marker : none;
  } catch (error) {
    if (errorCode(error) === 'ENOENT') return none;
    const why = `${pathIn(root)} ${errorCode(error) ? `can't be read: ${errorText(error)}` : 'is damaged'}`;
    // It names no pair, so the other server does not take it.
    return { ...none, orders: [{ id: 'damaged', pairId: '', at: now, by: 'lockstep', why }] };
  }
}
