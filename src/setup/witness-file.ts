/** The file that adds a pair to its witness. It contains a separate key, never the pair's secret. */
import { stringify } from 'yaml';
import * as z from 'zod';
import { witnessKey } from '../io/witness-client/index.ts';
import { parseYaml, type Profile } from '../profile/index.ts';
import { setupErrors, SetupError } from './errors.ts';
import type { PlannedFile } from './plan.ts';

export const WITNESS_FILE = 'for-witness.yaml';

export function witnessFile(
  path: string,
  { name, secret }: Pick<Profile['pair'], 'name' | 'secret'>,
): PlannedFile {
  const head = [
    '# For the witness. On its machine, run: lockstep witness add <this file>',
    "# Then delete the file. Its key can take the pair's lock, but gives no access to either server.",
  ];
  const values = stringify({ pair: name, key: witnessKey(secret) }, { lineWidth: 0 });
  return { path, text: `${head.join('\n')}\n${values}`, mode: 0o600 };
}

/** A later release may add keys. */
const form = z.object({ pair: z.string().min(1), key: z.string().regex(/^[0-9a-f]{64}$/) });

/** Parses a file with one key in each line. E-mails and chats indent lines, and replace spaces. */
export function parsePasted(text: string): unknown {
  const lines = text.replaceAll(/[\u200b\ufeff]/g, '').split('\n');
  const plain = lines.map((line) => line.replaceAll('\u00a0', ' ').trim()).join('\n');
  return parseYaml(plain, '`pair: plant-a`').tree;
}

/** Throws a `SetupError` that never quotes the text. */
export function witnessPairIn(file: string, text: string): Readonly<{ name: string; key: string }> {
  const found = form.safeParse(parsePasted(text));
  if (found.success) return { name: found.data.pair, key: found.data.key };
  const why = /^\s*secret:/m.test(text)
    ? `is for a server, and contains the pair's secret, which the witness must not have. Delete it here, and use ${WITNESS_FILE}`
    : `is not a complete ${WITNESS_FILE}, which has the lines "pair:" and "key:". To get it again, run lockstep witness file on a server of the pair`;
  throw new SetupError('LS_SETUP_FILE', setupErrors.LS_SETUP_FILE(file, why));
}
