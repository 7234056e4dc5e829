/** The part of a backup from which the machines of a pair can be rebuilt. A later release may add keys. */
import * as z from 'zod';
import { SERVERS } from '../base/index.ts';

const absolutePath = z.string().startsWith('/');

const fileSchema = z.object({
  path: absolutePath,
  /** In base64. */
  content: z.string(),
  /** Every user may read it. */
  isPublic: z.boolean(),
  /** For a profile: the keys that have an absolute path as their value. */
  paths: z.array(z.object({ key: z.string(), value: z.string() })).default([]),
});

const machineSchema = z.object({
  files: z.array(fileSchema),
  /** Files that its profile names, and that the backup does not have. */
  missing: z.array(z.string()),
});

export const machineFilesSchema = z.object({
  /** The directories of the profiles and of the data, on the machine that made the backup. */
  directory: absolutePath,
  home: absolutePath,
  kind: z.string(),
  /** Null if the pair uses a witness. */
  lockFile: z.string().nullable(),
  machines: z.partialRecord(z.enum(SERVERS), machineSchema),
});

export type MachineFiles = Readonly<z.infer<typeof machineFilesSchema>>;
export type SavedMachine = Readonly<z.infer<typeof machineSchema>>;
export type SavedFile = Readonly<z.infer<typeof fileSchema>>;
