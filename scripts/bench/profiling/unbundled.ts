/** Gives profiles of bundled code the paths that earlier releases have, whose dist/ mirrors src/. */
import { sourceAt } from '../../../src/io/system/index.ts';

export function unbundled(url: string, line: number): string {
  const source = sourceAt(url, line);
  return source === null ? url : `/${source.replace(/^src/, 'dist')}`;
}
