/**
 * Checks that links lead to files and headings that exist: those in Markdown pages, and the pages that the
 * program, its tests and scripts, the profiles and the systemd units name.
 */
import { existsSync } from 'node:fs';
import { basename, dirname, join, relative } from 'node:path';
import { filesBelow, lineOf, type Finding, type Project } from './project.ts';

const LINK = /\]\((?![a-z]+:)([^)\s#]*)(?:#([^)\s]*))?(?: "[^"]*")?\)/g;
/** Matches `docs/A.md`, `A.md#anchor`, `"Heading" in A.md`, `A.md, "Heading"` and `A.md ("Heading")`. */
const MENTION =
  /(?:"(?<before>[A-Z][^"\n]*)" in )?(?<page>\bdocs\/[\w/-]+\.md|\b[A-Z][A-Z-]+\.md)(?:#(?<anchor>[\w-]+)|(?:, | \()"(?<after>[^"\n]+)")?/g;
/** These files name pages that don't exist, as examples. */
const WITH_EXAMPLES = ['scripts/tidy/links.ts', 'test/cli/help.test.ts', 'test/scripts/tidy.test.ts'];

export function brokenLinks(project: Project): Finding[] {
  const below = (directory: string, ending: string): string[] =>
    filesBelow(join(project.root, directory), ending).map((file) => relative(project.root, file));
  const pages = [
    'README.md',
    'CHANGELOG.md',
    'CONTRIBUTING.md',
    'SECURITY.md',
    ...['docs', 'examples', 'src', 'test'].flatMap((one) => below(one, '.md')),
  ];
  const others = [
    ...project.sources.map(({ path }) => path).filter((path) => !WITH_EXAMPLES.includes(path)),
    ...below('profiles', '.yaml'),
    ...below('docs', '.yaml'),
    ...below('scripts', '.service'),
    ...below('scripts', '.sh'),
  ];
  return [
    ...pages.flatMap((file) => linkFaults(project, file)),
    ...others.flatMap((file) => mentionFaults(project, file, pages)),
  ];
}

function linkFaults(project: Project, file: string): Finding[] {
  const text = withoutFences(project.read(file) ?? '').replace(/`[^`\n]*`/g, '');
  return [...text.matchAll(LINK)].flatMap(({ 1: path = '', 2: anchor, index }) => {
    const fault = faultOf(project, path === '' ? file : join(dirname(file), path), anchor);
    return fault === null ? [] : [{ file, line: lineOf(text, index), text: fault }];
  });
}

/** A name without a directory stands for the page of that name, wherever it is. */
function mentionFaults(project: Project, file: string, pages: readonly string[]): Finding[] {
  const text = project.read(file) ?? '';
  return [...text.matchAll(MENTION)].flatMap(({ groups, index }) => {
    const { before, page = '', anchor, after } = groups ?? {};
    const heading = after ?? before;
    const target = pages.find((one) => basename(one) === page) ?? page;
    const fault = faultOf(project, target, heading === undefined ? anchor : anchorOf(heading));
    return fault === null ? [] : [{ file, line: lineOf(text, index), text: fault }];
  });
}

function faultOf({ root, read }: Project, target: string, anchor: string | undefined): string | null {
  if (!existsSync(join(root, target))) return `${target} does not exist; link to a file that does`;
  if (anchor === undefined || !target.endsWith('.md')) return null;
  return anchorsIn(read(target) ?? '').has(anchor)
    ? null
    : `${target} has no heading #${anchor}; link to one that it has`;
}

/** As on GitHub, a repeated heading gets a number. */
function anchorsIn(page: string): Set<string> {
  const anchors = new Set<string>();
  for (const [, heading = ''] of withoutFences(page).matchAll(/^#{1,6} (.+)$/gm)) {
    const first = anchorOf(heading);
    let anchor = first;
    for (let count = 1; anchors.has(anchor); count++) anchor = `${first}-${count}`;
    anchors.add(anchor);
  }
  return anchors;
}

const anchorOf = (heading: string): string =>
  heading
    .toLowerCase()
    .replace(/\]\([^)]*\)|[^\p{L}\p{N} _-]/gu, '')
    .replaceAll(' ', '-');

/** Empties fenced blocks of code, and keeps the line numbers. */
const withoutFences = (page: string): string =>
  page.replace(/^ *```[^]*?^ *```/gm, (block) => block.replace(/[^\n]/g, ''));
