/**
 * Checks that the code and the manual agree on error codes, options and profiles, and where packages come
 * from.
 */
import { readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { loadProfile, InvalidProfileError } from '../../src/profile/index.ts';
import { generatedFiles } from '../docs.ts';
import { at, filesBelow, lineOf, type Finding, type Project } from './project.ts';

const ERRORS = 'docs/reference/errors.md';
const CODE = /\bLS_[A-Z0-9]+(?:_[A-Z0-9]+)*\b/g;

export function errorCodes({ sources, read }: Project): Finding[] {
  const page = read(ERRORS) ?? '';
  const explained = new Set(page.match(CODE));
  const used = new Map<string, Finding>();
  for (const source of sources.filter(({ path }) => path.startsWith('src/')))
    for (const match of source.text.matchAll(CODE)) {
      const text = `${match[0]} is not in ${ERRORS}; add what it means and what to do`;
      if (!used.has(match[0])) used.set(match[0], at(source, match.index, text));
    }
  const stale = [...page.matchAll(CODE)]
    .filter(([code]) => !used.has(code))
    .map(([code, ...rest]) => ({ code, rest }))
    .map(({ code }) => ({
      file: ERRORS,
      line: lineOf(page, page.indexOf(code)),
      text: `${code} is used nowhere in src/; take it out`,
    }));
  return [...[...used].filter(([code]) => !explained.has(code)).map(([, finding]) => finding), ...stale];
}

const ABOUT_RELEASES = ['docs/operate/upgrade.md', 'docs/internals/formats.md'];
/** It has the value of `store.keepCompatibleWith`. */
const OPTIONS_PAGE = 'docs/reference/options.md';

/** The manual describes the present release, which is the first one in the changelog. */
export function earlierReleases({ root, read }: Project): Finding[] {
  const earlier: readonly string[] = (read('CHANGELOG.md')?.match(/(?<=^## )[\d.]+/gm) ?? []).slice(1);
  const pages = filesBelow(join(root, 'docs'), '.md').map((file) => relative(root, file));
  return ['README.md', ...pages.filter((page) => ![...ABOUT_RELEASES, OPTIONS_PAGE].includes(page))].flatMap(
    (file) => {
      const page = read(file) ?? '';
      return [...page.matchAll(/\d+(?:\.\d+)+/g)]
        .filter(([number]) => earlier.includes(number))
        .map(({ 0: number, index }) => ({
          file,
          line: lineOf(page, index),
          text: `names release ${number}; say that in ${ABOUT_RELEASES.join(' or ')}, and link to it`,
        }));
    },
  );
}

/** Checks the generated parts of the manual. */
export const madeTexts = ({ root }: Project): Finding[] =>
  [...generatedFiles(root)]
    .filter(([file, text]) => contentOf(file) !== text)
    .map(([file]) => ({
      file: relative(root, file),
      line: 1,
      text: 'out of date; run npx tsx scripts/docs.ts',
    }));

/**
 * Checks that all profiles can be loaded, except for the directory of the lock file, which is on the
 * operator's share.
 */
export async function profilesLoad({ root }: Project): Promise<Finding[]> {
  const findings: Finding[] = [];
  for (const file of filesBelow(join(root, 'profiles'), '.yaml')) {
    const path = relative(root, file);
    const server = path.split('/').at(-2);
    if (server !== 'primary' && server !== 'secondary') {
      findings.push({
        file: path,
        line: 1,
        text: 'is not the profile of a server; use profiles/<name>/<primary|secondary>/<kind>.yaml',
      });
      continue;
    }
    try {
      await loadProfile({ file, server, home: join(root, 'run'), sets: [], purpose: 'look' });
    } catch (error) {
      if (!(error instanceof InvalidProfileError)) throw error;
      for (const { where, text } of error.issues)
        findings.push({ file: path, line: Number(where.split(':').at(-2)) || 1, text });
    }
  }
  return findings;
}

/** Each machine must download packages from the registry in its own settings. */
export function lockfileAddresses({ read }: Project): Finding[] {
  const text = read('package-lock.json') ?? '';
  return [...text.matchAll(/"resolved":\s*"(?:https?|git)/g)].map(({ index }) => ({
    file: 'package-lock.json',
    line: lineOf(text, index),
    text: 'names an address to download from; run npm install with the settings of .npmrc',
  }));
}

function contentOf(file: string): string | null {
  try {
    return readFileSync(file, 'utf8');
  } catch {
    return null;
  }
}
