/**
 * Generates the tables of docs/reference/conformance.md, which show how each statement of the
 * specifications is covered. The rest of the page is written by hand.
 */
import { join } from 'node:path';
import { coverage, specifications } from '../test/conformance/coverage.ts';
import { citationOf, type Statement, type Version } from '../test/conformance/statement.ts';
import { citationsIn } from './tidy/citations.ts';
import { filesBelow, openSource } from './tidy/project.ts';

/** Returns the page with new tables. It stays unchanged if it has no place for them. */
export function conformancePage(root: string, page: string): string {
  const sources = filesBelow(join(root, 'test'), '.ts').map((file) => openSource(root, file));
  const tests = Map.groupBy(citationsIn(sources), ({ citation }) => citation);
  const filesOf = (citation: string): string[] => [...new Set(tests.get(citation)?.map(({ file }) => file))];
  return (['3.1.1', '5.0', 'AMQP'] as const).reduce((text, version) => {
    const section = new RegExp(`(<!-- statements ${version} -->\n)[^]*?(<!-- end -->)`);
    const tables = tablesOf(version, filesOf);
    return text.replace(section, (_, begin: string, end: string) => `${begin}${tables}${end}`);
  }, page);
}

function tablesOf(version: Version, filesOf: (citation: string) => readonly string[]): string {
  const statements = specifications[version];
  const name = version === 'AMQP' ? 'AMQP 1.0' : `MQTT ${version}`;
  const tested = statements.filter((statement) => filesOf(citationOf(version, statement)).length > 0).length;
  const deviations = statements.flatMap(({ id, says, differs }) =>
    differs === undefined ? [] : [`| ${id} | ${says} | ${differs.behaviour} | ${differs.reason} |`],
  );
  const rowOf = (statement: Statement): string => {
    const { id, binds, says, differs } = statement;
    const citation = citationOf(version, statement);
    const mark = differs === undefined ? '' : ` **[Lockstep deviates](#${anchorOf(name)}).**`;
    return `| ${id} | ${binds} | ${says}${mark} | ${testsText(citation, filesOf(citation))} |`;
  };
  return `
${statements.length} statements: ${tested} with a test, ${statements.length - tested} without.

### Deviations from ${name}

| number | requirement | what Lockstep does | reason |
|---|---|---|---|
${deviations.join('\n')}

### Statements of ${name}

| number | applies to | requirement | tested in |
|---|---|---|---|
${statements.map(rowOf).join('\n')}

`;
}

const anchorOf = (name: string): string =>
  `deviations-from-${name.toLowerCase().replace(' ', '-').replaceAll('.', '')}`;

/** Returns links to the test files, those in test/conformance first, or the reason why there is no test. */
function testsText(citation: string, files: readonly string[]): string {
  if (files.length > 0)
    return files
      .toSorted((a, b) => Number(isConformance(b)) - Number(isConformance(a)))
      .map(link)
      .join(', ');
  // Each table covers one specification, so statements have the names that they have there.
  const reason = coverage.notApplicable[citation]?.replaceAll('MQTT5-', 'MQTT-');
  return `**No test.** ${reason ?? 'No reason is recorded.'}`;
}

const isConformance = (file: string): boolean => file.startsWith('test/conformance/');

const link = (file: string): string => `[${file.replace(/^test\/|\.test\.ts$/g, '')}](../../${file})`;
