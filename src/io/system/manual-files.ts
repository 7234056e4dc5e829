/** Reads the Markdown files of the manual, which every package has beside dist/. */
import { join } from 'node:path';

type Files = Readonly<{
  readdir: (path: string) => Promise<string[]>;
  readFile: (path: string) => Promise<Buffer>;
}>;

/** Returns the text of each page, by its path below `root`. */
export async function readManual(root: string, files: Files): Promise<Record<string, string>> {
  const pagesIn = async (directory: string): Promise<string[]> => {
    const paths: string[] = [];
    for (const name of (await files.readdir(join(root, directory))).sort())
      if (name.endsWith('.md')) paths.push(`${directory}/${name}`);
      else if (!name.includes('.')) paths.push(...(await pagesIn(`${directory}/${name}`)));
    return paths;
  };
  const pages: Record<string, string> = {};
  for (const path of [...(await pagesIn('docs')), 'CHANGELOG.md', 'SECURITY.md'])
    pages[path] = (await files.readFile(join(root, path))).toString();
  return pages;
}
