/** Gives a line of bundled code the path of its source file, below /dist, by which profiles group it. */
import { sourceAt } from '../../../src/io/system/index.ts';

export function unbundled(url: string, line: number): string {
  const source = sourceAt(url, line);
  return source === null ? url : `/${source.replace(/^src/, 'dist')}`;
}
