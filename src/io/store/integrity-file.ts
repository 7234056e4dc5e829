/** `integrity.json` has the result of the last check of a store. Source: PROTOCOL.md §2 Repair. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import * as z from 'zod';
import { errorCode } from '../../base/index.ts';
import { ACCURACIES } from '../../core/broker/index.ts';
import { epoch, seq } from '../../core/pair/index.ts';
import { UNCHECKED, type IntegrityRecord } from '../../ports/index.ts';
import { writeFileDurably } from '../platform/index.ts';

const NAME = 'integrity.json';

const whole = z.int().min(0);
const schema = z.object({
  wholeAt: z.number().nullable(),
  damage: z.array(
    z.object({ key: z.string().nullable(), why: z.string(), isOutsideState: z.literal(true).optional() }),
  ),
  accuracy: z.enum(ACCURACIES),
  isKept: z.boolean(),
  repairs: z.array(z.number()),
  failedEntry: z
    .object({
      seq: whole.transform(seq),
      position: whole,
      committed: z.object({ epoch: whole.transform(epoch), seq: whole.transform(seq) }),
      operation: z.string().nullable(),
      client: z.string().nullable(),
      why: z.string(),
    })
    .optional(),
});

export const writeIntegrity = (directory: string, record: IntegrityRecord): Promise<void> =>
  writeFileDurably(join(directory, NAME), `${JSON.stringify(record, null, 2)}\n`);

/** A file that can't be read counts as damage. */
export async function readIntegrity(directory: string): Promise<IntegrityRecord> {
  try {
    return schema.parse(JSON.parse(await readFile(join(directory, NAME), 'utf8')));
  } catch (error) {
    return errorCode(error) === 'ENOENT'
      ? UNCHECKED
      : { ...UNCHECKED, damage: [{ key: null, isOutsideState: true, why: `${NAME} can't be read` }] };
  }
}
