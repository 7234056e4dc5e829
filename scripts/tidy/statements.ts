/**
 * Checks that each statement of the specifications is either cited by a test, or listed with a reason in
 * test/conformance/not-applicable.ts.
 * Tests must cite only statements that exist.
 */
import type { StatementCoverage } from '../../test/conformance/coverage.ts';
import { CITATION, citationsIn } from './citations.ts';
import { at, lineOf, type Finding, type Project } from './project.ts';

const NOT_APPLICABLE = 'test/conformance/not-applicable.ts';

export function statementLedger({ sources, read }: Project, ledger: StatementCoverage): Finding[] {
  const tests = new Map(citationsIn(sources).map(({ citation, file }) => [citation, file]));
  const list = read(NOT_APPLICABLE) ?? '';
  const finding = (citation: string, text: string): Finding => ({
    file: NOT_APPLICABLE,
    line: lineOf(list, Math.max(0, list.indexOf(`'${citation}'`))),
    text: `${citation} ${text}`,
  });
  const unknown = Object.keys(ledger.notApplicable)
    .filter((citation) => !ledger.statements.has(citation))
    .map((citation) => finding(citation, 'is not a statement; take it out'));
  const misplaced = [...ledger.statements.keys()].flatMap((citation) => {
    const test = tests.get(citation);
    const isListed = Object.hasOwn(ledger.notApplicable, citation);
    if (test !== undefined && isListed) return [finding(citation, `is tested by ${test}; take it out`)];
    if (test !== undefined || isListed) return [];
    return [finding(citation, 'is cited by no test; cite it in the title of one, or say why not here')];
  });
  return [...unknown, ...misplaced, ...wrongCitations(sources, ledger)];
}

/** This includes comments of tests, so that readers can find every statement. */
function wrongCitations(sources: Project['sources'], { statements }: StatementCoverage): Finding[] {
  return sources
    .filter(({ path }) => path.startsWith('test/') && path !== 'test/scripts/tidy.test.ts')
    .filter(({ path }) => !/^test\/conformance\/statements-/.test(path))
    .flatMap((source) =>
      [...source.text.matchAll(CITATION)]
        .filter(([citation]) => !statements.has(citation))
        .map(({ 0: citation, index }) => at(source, index, `${citation} ${remedyFor(citation, statements)}`)),
    );
}

function remedyFor(citation: string, statements: StatementCoverage['statements']): string {
  const other = citation.startsWith('MQTT5-')
    ? citation.replace('MQTT5-', 'MQTT-')
    : citation.replace('MQTT-', 'MQTT5-');
  if (statements.has(other))
    return `is not a statement, but ${other} is; MQTT- means 3.1.1, MQTT5- means 5.0`;
  return 'is not a statement; cite one that test/conformance/statements-….ts has';
}
