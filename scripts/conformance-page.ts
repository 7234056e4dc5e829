/**
 * Generates the tables of docs/reference/conformance.md, which show how each statement of the
 * specifications is covered. The rest of the page is written by hand.
 */
import { join } from 'node:path';
import { coverage, specifications } from '../test/conformance/coverage.ts';
import { citationOf, type Version } from '../test/conformance/statement.ts';
import { CITATION, citationsIn, type Citation } from './tidy/citations.ts';
import { filesBelow, openSource } from './tidy/project.ts';

/** Returns the page with new tables. It stays unchanged if it has no place for them. */
export function conformancePage(root: string, page: string): string {
  const tests = testsByCitation(root);
  return (['3.1.1', '5.0', 'AMQP'] as const).reduce((text, version) => {
    const section = new RegExp(`(<!-- statements ${version} -->\n)[^]*?(<!-- end -->)`);
    const table = tableOf(version, tests);
    return text.replace(section, (_, begin: string, end: string) => `${begin}${table}${end}`);
  }, page);
}

function testsByCitation(root: string): ReadonlyMap<string, readonly Citation[]> {
  const sources = filesBelow(join(root, 'test'), '.ts').map((file) => openSource(root, file));
  const tests = new Map<string, Citation[]>();
  for (const found of citationsIn(sources)) {
    const others = tests.get(found.citation);
    if (others === undefined) tests.set(found.citation, [found]);
    else others.push(found);
  }
  return tests;
}

function tableOf(version: Version, tests: ReadonlyMap<string, readonly Citation[]>): string {
  const statements = specifications[version];
  const counts = { tested: 0, apart: 0, open: 0, differing: 0 };
  const rows = statements.map((statement) => {
    const citation = citationOf(version, statement);
    const citing = tests.get(citation) ?? [];
    const apart = coverage.notApplicable[citation];
    const { differs } = statement;
    if (differs !== undefined) counts.differing += 1;
    if (citing.length > 0) counts.tested += 1;
    else if (apart !== undefined) counts.apart += 1;
    else counts.open += 1;
    const where =
      citing.length > 0
        ? testsText(citing)
        : apart !== undefined
          ? // Each table covers one specification, so statements have the names that they have there.
            `Not applicable: ${apart.replaceAll('MQTT5-', 'MQTT-')}`
          : '**Open**: no test cites it';
    const says =
      differs === undefined ? statement.says : `${statement.says} **Lockstep differs**: ${differs}`;
    return `| ${statement.id} | ${statement.binds} | ${says} | ${where} |`;
  });
  const { tested, apart, open, differing } = counts;
  return `
${statements.length} statements: ${tested} tested, ${apart} not applicable, ${open} open.${differing > 0 ? ` Lockstep differs from ${differing} of those tested.` : ''}

| number | binds | says | tested by |
|---|---|---|---|
${rows.join('\n')}

`;
}

/** Returns the title of one test, preferably from test/conformance, and the files of the others. */
function testsText(citing: readonly Citation[]): string {
  const ordered = [...citing].sort((a, b) => Number(isConformance(b)) - Number(isConformance(a)));
  const [first, ...rest] = ordered;
  if (first === undefined) return '';
  const others = [...new Set(rest.map(({ file }) => file))].filter((file) => file !== first.file);
  return [`${plainTitle(first.title)} (${link(first.file)})`, ...others.map(link)].join(', ');
}

const isConformance = ({ file }: Citation): boolean => file.startsWith('test/conformance/');

const link = (file: string): string => `[${file.replace(/^test\/|\.test\.ts$/g, '')}](../../${file})`;

/** Removes the citations, writes `…` for the values that a table inserts, and escapes Markdown. */
const plainTitle = (title: string): string =>
  title
    .replace(/%[sdij]/g, '…')
    .replace(/\s*[[(](?:[^\])]*\b(?:MQTT5?|AMQP)-\d[^\])]*|…)[\])]/g, '')
    .replace(CITATION, '')
    .replace(/[|<>*_`]/g, (mark) => `\\${mark}`)
    .trim();
