/** The project for the checks: its TypeScript files, parsed once, with paths relative to the root. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import type { SourceFile } from 'typescript/ast';
import { API } from 'typescript/sync';

export type Source = Readonly<{ path: string; text: string; tree: SourceFile }>;
export type Finding = Readonly<{ file: string; line: number; text: string }>;
export type Project = Readonly<{
  root: string;
  /** Files in `src/`, `test/` and `scripts/`. */
  sources: readonly Source[];
  /** Returns the text of any file; null if it is missing. */
  read: (path: string) => string | null;
}>;

/** A child process, which starts with the first parse and ends with this process. */
let compiler: API | undefined;

export function openProject(root: string): Project {
  const files = ['src', 'test', 'scripts'].flatMap((folder) => [
    ...filesBelow(join(root, folder), '.ts').filter((file) => !file.endsWith('.d.ts')),
    ...filesBelow(join(root, folder), '.tsx'),
  ]);
  return {
    root,
    sources: files.map((file) => openSource(root, file)),
    read: (path) => (existsSync(join(root, path)) ? readFileSync(join(root, path), 'utf8') : null),
  };
}

/** The file is parsed when its tree is first read. */
export function openSource(root: string, file: string): Source {
  const text = readFileSync(file, 'utf8');
  let tree: SourceFile | undefined;
  return {
    path: relative(root, file),
    text,
    get tree() {
      return (tree ??= (compiler ??= new API()).createSourceFile(file, text).sourceFile);
    },
  };
}

/** Returns absolute paths, sorted. Empty if the directory is missing. */
export function filesBelow(folder: string, ending: string): string[] {
  if (!existsSync(folder)) return [];
  return readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith(ending))
    .sort()
    .map((name) => join(folder, name));
}

/** Returns a finding at an offset of a source file. */
export const at = (source: Source, offset: number, text: string): Finding => ({
  file: source.path,
  line: source.tree.getLineAndCharacterOfPosition(offset).line + 1,
  text,
});

/** Returns the line of an offset, starting at 1. */
export const lineOf = (text: string, offset: number): number => text.slice(0, offset).split('\n').length;
