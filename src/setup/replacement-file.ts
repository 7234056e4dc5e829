/** The file that `lockstep replace` writes for the new machine, and that `lockstep init --from` reads there. */
import { gunzipSync, gzipSync } from 'node:zlib';
import * as z from 'zod';
import { SERVERS } from '../base/index.ts';
import { setupErrors, SetupError } from './errors.ts';

/** `path`: below the pair's directory. */
const carriedFile = z.object({
  path: z.string().refine((path) => path.split('/').every((name) => !['', '.', '..'].includes(name))),
  text: z.string(),
  isPublic: z.boolean(),
});

/** A later release may add keys. */
const schema = z.object({
  server: z.enum(SERVERS),
  kind: z.enum(['peer', 'enterprise']),
  generation: z.int().positive(),
  /** The directories of the pair and of its data on the survivor, to which the profiles' paths refer. */
  directory: z.string(),
  home: z.string(),
  profiles: z.record(z.enum(SERVERS), z.string()),
  files: z.array(carriedFile),
});

export type Replacement = z.infer<typeof schema>;

/** The checksum of gzip detects a copy that was cut off or changed. */
export function replacementFileText(replacement: Replacement, pair: string): string {
  const lines = gzipSync(JSON.stringify(replacement))
    .toString('base64')
    .replaceAll(/.{1,100}/g, '  $&\n');
  return `# For the new ${replacement.server} of the pair ${pair}. This file contains the pair's secret, unencrypted. On that machine, run lockstep init --from <this file>, then delete the file.\nreplacement: |\n${lines}`;
}

/** Returns null for another kind of file. Throws a `SetupError` that never quotes the text. */
export function parseReplacementFile(file: string, text: string): Replacement | null {
  // E-mails and chats indent and wrap lines.
  const [, encoded] = text.split(/^\s*replacement:\s*\|/m);
  if (encoded === undefined) return null;
  try {
    const bytes = Buffer.from(encoded.replaceAll(/[^\w+/=]/g, ''), 'base64');
    return schema.parse(JSON.parse(gunzipSync(bytes).toString('utf8')));
  } catch {
    const why = 'is not the complete file that `lockstep replace` wrote. Copy it again';
    throw new SetupError('LS_SETUP_FILE', setupErrors.LS_SETUP_FILE(file, why));
  }
}
