/**
 * Determines which files a repository ignores: temporary files of editors and copying programs, and those that the
 * profile names.
 */

const TEMPORARY_FILES = [
  '*~',
  '.*.sw?',
  '4913',
  '.#*',
  '#*#',
  '~$*',
  '.~lock.*',
  '*.tmp',
  '*.part',
  '*.crdownload',
  '.nfs*',
];

export const ignoreMatcher = (patterns: readonly string[]): ((path: string) => boolean) =>
  pathMatcher([...TEMPORARY_FILES, ...patterns]);

/**
 * A pattern without a slash matches every file and directory of that name. One with a slash matches a path
 * from the top. `*` stands for any characters within one name, `?` for one character.
 */
export function pathMatcher(given: readonly string[]): (path: string) => boolean {
  const patterns = given.flatMap(separate);
  const plain = (pattern: string): string => pattern.replace(/^\/|\/$/g, '');
  const names = patterns.filter((pattern) => !isAnchored(pattern)).map(plain);
  const anchored = patterns.filter(isAnchored).map((pattern) => plain(pattern).split('/'));
  return (path) => {
    const parts = path.split('/');
    return (
      parts.some((part) => names.some((name) => matchesGlob(part, name))) ||
      anchored.some(
        (segments) =>
          segments.length <= parts.length && segments.every((name, at) => matchesGlob(parts[at] ?? '', name)),
      )
    );
  };
}

/**
 * Splits a text that contains several patterns, on separate lines or separated by commas. A comma may also
 * belong to a name, as in `*,v`.
 */
const separate = (text: string): string[] =>
  text
    .split(/\n|,(?=[\s*])/)
    .map((pattern) => pattern.trim())
    .filter((pattern) => pattern !== '');

/** A slash at the end only means that the pattern is for a directory. */
const isAnchored = (pattern: string): boolean => pattern.replace(/\/$/, '').includes('/');

/** Goes back only to the last `*`, so that no pattern takes long. */
function matchesGlob(text: string, pattern: string): boolean {
  let [at, of, star, from] = [0, 0, -1, 0];
  while (at < text.length) {
    const wanted = pattern[of];
    if (wanted === '*') [star, from, of] = [of, at, of + 1];
    else if (wanted !== undefined && (wanted === '?' || wanted === text[at])) [at, of] = [at + 1, of + 1];
    else if (star === -1) return false;
    else [from, at, of] = [from + 1, from + 1, star + 1];
  }
  return /^\**$/.test(pattern.slice(of));
}
