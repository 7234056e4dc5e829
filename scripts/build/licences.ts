/** Collects the licences of the libraries that are bundled into dist/. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

type Manifest = Readonly<{ name: string; version: string; license?: string }>;

export const licences = (directories: readonly string[]): string => directories.map(licenceOf).join('\n\n');

function licenceOf(directory: string): string {
  const read = (file: string): string => readFileSync(join(directory, file), 'utf8');
  const { name, version, license = 'see below' } = JSON.parse(read('package.json')) as Manifest;
  const texts = readdirSync(directory).filter((file) => /^(licen[cs]e|notice)/i.test(file));
  return [`==== ${name} ${version} (${license}) ====`, ...texts.map(read)].join('\n\n');
}
